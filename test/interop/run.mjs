// Drives one server with real ZooKeeper clients. See README.md for what is checked.
//   node test/interop/run.mjs [--peer quoll|zookeeper | --server HOST:PORT] [--binary FILE]
//        [--servers 3 [--through observer]] [--only NAME,NAME] [--except NAME,NAME] [--match TEXT]
//        [--time-limit-seconds N]
import { join } from 'node:path';
import { after, describe } from 'node:test';
import { parseArgs } from 'node:util';
import { scratchDirectory } from '../lib/builds.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { testWithReport } from '../lib/report.mjs';
import {
  fourLetterWord,
  freePort,
  reapIntervalMs,
  startServer,
  writeConfig,
} from '../lib/servers.mjs';
import { removeOnSuccess } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection } from '../lib/wire.mjs';
import { startProxy } from './lib/proxy.mjs';
import { runSuite } from './lib/suite.mjs';
import { suites, zookeeperNeeds } from './lib/suites.mjs';

const { values: options } = parseArgs({
  options: {
    peer: { type: 'string', default: 'quoll' },
    server: { type: 'string' },
    /** More than one: an ensemble of Quoll, driven through a follower. */
    servers: { type: 'string', default: '1' },
    /** observer: not through a follower, but through an observer that joins them. */
    through: { type: 'string', default: 'follower' },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    only: { type: 'string' },
    except: { type: 'string' },
    match: { type: 'string', default: '' },
    'time-limit-seconds': { type: 'string', default: '900' },
  },
});

/**
 * Suites wait most of the time, for sessions that expire above all, so two run at once. Each has a
 * server, or an ensemble, to itself while it runs: some kill it.
 */
const LANES = 2;

/** Targets whose suite has passed. The next suite takes one, because a cold server is expensive. */
const idle = [];

function isComplete(report, needs) {
  const absent = needs.filter((need) => !need.there());
  for (const { what, get } of absent) report.miss(what, `get it with: ${get}`);
  return absent.length === 0;
}

function chosenSuites() {
  const { only, except } = options;
  const left = except === undefined ? [] : named(except);
  return (only === undefined ? suites : named(only)).filter((suite) => !left.includes(suite));
}

function named(text) {
  const names = text.split(',');
  const unknown = names.filter((name) => !suites.some((suite) => suite.name === name));
  if (unknown.length > 0) {
    const known = suites.map((suite) => suite.name).join(', ');
    throw new Error(`no suite named ${unknown.join(', ')}; there are ${known}`);
  }
  return suites.filter((suite) => names.includes(suite.name));
}

/** The server to drive; `restart` is there only if it is ours to kill. */
async function target(name, workDirectory) {
  if (options.server !== undefined) {
    const colon = options.server.lastIndexOf(':');
    const [host, port] = [options.server.slice(0, colon), options.server.slice(colon + 1)];
    const summary = () =>
      'checks that restart the server are not run on one that was not started here';
    return { host, port: Number(port), restart: null, summary, stop: async () => {} };
  }
  if (options.servers !== '1') return followerTarget(name);
  const port = await freePort();
  const config = writeConfig(join(workDirectory, name), port);
  const start = () => startServer(options.peer, config, port, { binary: options.binary });
  let server = await start();
  const restart = async () => {
    server.kill('SIGKILL');
    await server.exited;
    server = await start();
  };
  return { host: '127.0.0.1', port, restart, stop: () => server.stop() };
}

/** One that does not lead, of an ensemble; when it is restarted the others go on. */
async function followerTarget(name) {
  const { binary } = options;
  const size = Number(options.servers);
  const joined = options.through === 'observer' ? 1 : 0;
  const ensemble = await Ensemble.create(name, { size, joined, binary });
  await ensemble.startAll();
  const [id] = joined > 0 ? [size + 1] : await ensemble.followers();
  const restart = async () => {
    await ensemble.kill(id);
    await ensemble.start(id);
  };
  const summary = async () => {
    const leader = await ensemble.leader().catch(() => null);
    return `driven through server ${id}; server ${leader} leads at the end`;
  };
  const stop = async () => {
    await ensemble.stopAll();
    ensemble.removeFiles();
  };
  return { host: '127.0.0.1', port: ensemble.port(id), restart, summary, stop };
}

/** The one that is left of three and serves reads only; `restart` brings the others back. */
async function minorityTarget(name) {
  const { binary } = options;
  const settings = { 'readonlymode.enabled': true };
  const ensemble = await Ensemble.create(name, { size: 3, binary, settings });
  await ensemble.startAll();
  const [left] = await ensemble.followers();
  const others = ensemble.ids.filter((id) => id !== left);
  const port = ensemble.port(left);
  const setup = await Connection.open(port);
  await setup.create('/read-only', { data: 'written before' });
  await setup.closeSession();
  for (const id of others) await ensemble.kill(id);
  await eventually('it serves reads', async () => (await fourLetterWord(port, 'isro')) === 'ro');
  const restart = () => ensemble.startAll(others);
  const stop = async () => {
    await ensemble.stopAll();
    ensemble.removeFiles();
  };
  return { host: '127.0.0.1', port, restart, stop };
}

/** What a suite takes from a registry may be out of reach; it is then reported as missing. */
async function fetch(report, suite) {
  try {
    await suite.fetch?.();
    return true;
  } catch (error) {
    const [reason] = error.message.split('\n');
    report.miss('its library', `(${reason}); get it with: ${suite.fetchedBy}`);
    return false;
  }
}

async function drive(report, suite, server, workDirectory) {
  const proxy = await startProxy(server.host, server.port, server.restart);
  // A server that was started by somebody else removes containers at its own pace.
  const reapMs = options.server === undefined ? 20 * reapIntervalMs : 130_000;
  await runSuite(suite.command(workDirectory, `${server.host}:${server.port}`), {
    environment: {
      INTEROP_PROXY: proxy.address,
      INTEROP_PROXY_CONTROL: proxy.control,
      INTEROP_CAN_RESTART: server.restart === null ? 'no' : 'yes',
      INTEROP_REAP_MS: String(reapMs),
      INTEROP_MATCH: options.match,
      INTEROP_PEER: options.server === undefined ? options.peer : 'unknown',
    },
    logPath: join(workDirectory, `${suite.name}.log`),
    timeLimitMs: Number(options['time-limit-seconds']) * 1000,
    report: ({ name, passed, reason }) => report.check(name, passed ? [] : [reason]),
  });
  proxy.close();
}

async function runOne(report, suite, workDirectory) {
  const startsZookeeper = options.peer === 'zookeeper' && options.server === undefined;
  const needs = [...suite.needs, ...(startsZookeeper ? zookeeperNeeds : [])];
  if (!isComplete(report, needs) || !(await fetch(report, suite))) return;
  await suite.prepare?.(workDirectory);
  const isMinority = suite.target === 'minority';
  const server = await (isMinority
    ? minorityTarget(suite.name)
    : (idle.pop() ?? target(suite.name, workDirectory)));
  let isReusable = false;
  try {
    await drive(report, suite, server, workDirectory);
    if (server.summary) report.note(await server.summary());
    isReusable = !isMinority && report.failed === 0;
  } finally {
    if (isReusable) idle.push(server);
    else await server.stop();
  }
}

function main() {
  if (options.peer !== 'quoll' && options.peer !== 'zookeeper') {
    throw new Error(`--peer is quoll or zookeeper, not ${options.peer}`);
  }
  if (options.servers !== '1' && (options.peer !== 'quoll' || options.server !== undefined)) {
    throw new Error('--servers is for an ensemble of Quoll that is started here');
  }
  if (options.through !== 'follower' && options.through !== 'observer') {
    throw new Error(`--through is follower or observer, not ${options.through}`);
  }
  const chosen = chosenSuites();
  if (chosen.length === 0) throw new Error('no suite is left to run');
  const workDirectory = scratchDirectory('interop');
  removeOnSuccess(workDirectory);
  const isOurs = options.peer === 'quoll' && options.server === undefined;
  describe('clients', { concurrency: options.server === undefined ? LANES : 1 }, () => {
    after(() => Promise.all(idle.map((server) => server.stop())));
    for (const suite of chosen) {
      const skip = suite.target === 'minority' && !isOurs && 'needs its own ensemble of Quoll';
      testWithReport(suite.name, { skip }, (report) => runOne(report, suite, workDirectory));
    }
  });
}

main();
