// The rows whose work grows with the tree. See `run-row.mjs` for a plan.
import { createWriteStream, rmSync, statSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { outputOf, runQuoll } from '../../test/lib/commands.mjs';
import { Connection } from '../../test/lib/wire.mjs';
import { cpuSeconds, environment, sleep } from '../lib/processes.mjs';
import { create } from '../lib/shapes.mjs';
import { formatNumber } from '../lib/stats.mjs';
import { BYSTANDER_PATH } from './bystanders.mjs';
import { purgeRegularly } from './purge.mjs';
import { SUPER_USER } from './site.mjs';
import { count, scaled } from './sizes.mjs';
import { expectZnodes, writeInMultis } from './znodes.mjs';

const CHILDREN = 1000;
const WRITERS = 16;
const WRITER_PAUSE_MS = 10;
/** The servers are idle if together they use less than this much of a core for a second. */
const IDLE_SHARE = 0.2;
const IDLE_WAIT_SECONDS_MAX = 120;
/** Both servers take a snapshot on request only through the AdminServer. */
export const SNAPSHOT_SETTINGS = {
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  // A snapshot can take longer than the default of 30 s, and nothing is sent meanwhile.
  'admin.idleTimeout': 0,
  'admin.snapshot.enabled': true,
  'admin.rateLimiterIntervalInMS': 0,
};

/** The path of a subtree's znode number `i`. Parents come before their children. */
function pathOf(root, i) {
  if (i === 0) return root;
  const [parent, child] = [Math.floor((i - 1) / CHILDREN), (i - 1) % CHILDREN];
  return child === 0 ? `${root}/parent-${parent}` : `${root}/parent-${parent}/child-${child}`;
}

async function requestSnapshot(site, member, isStreaming) {
  const url = `http://127.0.0.1:${member.httpPort}/commands/snapshot?streaming=${isStreaming}`;
  const options = { headers: { authorization: `digest ${SUPER_USER}` }, agent: false };
  const response = await new Promise((resolve, reject) => {
    const request = get(url, options, resolve).on('error', reject);
    site.onClose(() => request.destroy());
  });
  if (response.statusCode === 200 && response.headers.snapshot_size > 0) return response;
  throw new Error(`snapshot answered ${response.statusCode}: ${await readText(response)}`);
}

export async function takeSnapshot(site) {
  await readText(await requestSnapshot(site, site.leader, false));
}

async function command(site, member, args) {
  const env = { ...environment, QUOLL_SERVER: member.address, QUOLL_AUTH: `digest:${SUPER_USER}` };
  const { code, stderr } = await runQuoll(args, { env, signal: site.signal, timeout: 0 });
  if (code !== 0) throw new Error(`quoll ${args[0]} ended with ${code}: ${stderr.trim()}`);
}

/** Keeps the snapshots, collections and disk writes that earlier work has caused out of a step. */
export async function untilIdle(site) {
  const usedSeconds = () => site.ensemble.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  for (let seconds = 1; ; seconds++) {
    const before = usedSeconds();
    await sleep(1000);
    if (usedSeconds() - before < IDLE_SHARE) break;
    if (seconds < IDLE_WAIT_SECONDS_MAX) continue;
    console.error(`Warning: the servers are still busy after ${seconds} s`);
    break;
  }
  await outputOf('sync', ['--file-system', site.directory]);
}

async function expectData(member, path, expected) {
  const connection = await Connection.open(member.port);
  const found = await connection.getData(path);
  await connection.closeSession();
  if (found?.data !== expected) throw new Error(`server ${member.id} lacks the write to ${path}`);
}

/** The subtree /doomed is what `rm -r` deletes, and /kept is the rest. */
export class Tree {
  constructor(znodes, doomed, valueBytes) {
    this.sizes = { '/kept': znodes - doomed, '/doomed': doomed };
    this.valueBytes = valueBytes;
    this.dataBytes = znodes * valueBytes;
  }

  async write(site, root, writeOf) {
    const each = (i) => writeOf(pathOf(root, i));
    await (await writeInMultis(site, site.leader, this.sizes[root], each)).closeSession();
  }

  create(site, root) {
    const data = 'x'.repeat(this.valueBytes);
    const { kind, flags } = create(root);
    return this.write(site, root, (path) => ({ kind, path, data, flags }));
  }

  async fill(site) {
    if (site.name === 'zookeeper') purgeRegularly(site);
    const before = await site.figure(site.leader, 'srvr', 'Node count:');
    for (const root of Object.keys(this.sizes)) await this.create(site, root);
    this.nodeCount = before + this.sizes['/kept'] + this.sizes['/doomed'];
    await expectZnodes(site, this.nodeCount);
  }

  snapshot(site) {
    return { work: () => takeSnapshot(site) };
  }

  backup(site) {
    const { follower } = site;
    const file = join(site.directory, 'backup');
    site.onClose(() => rmSync(file, { force: true }));
    const work = async () => {
      if (site.name === 'quoll') await command(site, follower, ['backup', file, '--max-rate', '0']);
      else await pipeline(await requestSnapshot(site, follower, true), createWriteStream(file));
    };
    const verify = () => {
      const { size } = statSync(file);
      rmSync(file);
      if (size < this.dataBytes) throw new Error(`the backup has only ${size} bytes`);
    };
    return { work, verify };
  }

  restart(site) {
    const absent = site.follower;
    async function work() {
      await site.stopServer(absent, 'SIGTERM');
      await site.startServer(absent);
    }
    return { work, absent, verify: () => expectZnodes(site, this.nodeCount) };
  }

  remove(site) {
    return {
      work: () => command(site, site.follower, ['rm', '-r', '/doomed']),
      verify: () => expectZnodes(site, this.nodeCount - this.sizes['/doomed']),
    };
  }

  async catchUp(site) {
    // The follower has the whole tree when it stops, as in the other steps.
    await this.create(site, '/doomed');
    await expectZnodes(site, this.nodeCount);
    await site.ensemble.settled();
    const absent = site.follower;
    await site.stopServer(absent, 'SIGTERM');
    const data = 'y'.repeat(this.valueBytes);
    await this.write(site, '/kept', (path) => ({ kind: 'set', path, data, version: -1 }));
    const writers = await site.connect(WRITERS, () => [[site.leader.port]]);
    let isCaughtUp = false;
    async function write(writer) {
      for (; !isCaughtUp; await sleep(WRITER_PAUSE_MS)) await writer.set(BYSTANDER_PATH, data);
    }
    async function rejoin() {
      await site.startServer(absent);
      isCaughtUp = true;
    }
    const work = () => Promise.all([rejoin(), ...writers.map(write)]);
    const verify = async () => {
      // The missed writes add no znodes, so the count alone would not show them.
      await expectData(absent, pathOf('/kept', this.sizes['/kept'] - 1), data);
      await expectZnodes(site, this.nodeCount);
    };
    return { work, absent, verify };
  }
}

function treeRow(subject, znodes, doomed, valueBytes) {
  const tree = new Tree(znodes, doomed, valueBytes);
  const step = (title, method) => ({
    title: `${subject}: ${title}`,
    async prepare(site) {
      // An earlier step may have caused an election.
      await site.ensemble.settled();
      const prepared = await method.call(tree, site);
      await untilIdle(site);
      return prepared;
    },
  });
  // The catch-up is last because it is the most likely to fail, and a failure ends the row.
  const steps = {
    snapshot: step('snapshot', tree.snapshot),
    backup: step('backup', tree.backup),
    restart: step('restart of a follower', tree.restart),
    remove: step(`\`rm -r\` of ${count(doomed)}`, tree.remove),
    'catch-up': step('catch-up under writes', tree.catchUp),
  };
  return { settings: SNAPSHOT_SETTINGS, setUp: (site) => tree.fill(site), steps };
}

function znodes(scale) {
  const size = scaled(10_000_000, scale);
  return treeRow(`${count(size)} znodes`, size, scaled(1_000_000, scale), 100);
}

function data(scale) {
  const size = scaled(3_000_000, scale);
  return treeRow(`${formatNumber(size / 1000)} MB of data`, size, scaled(1_000_000, scale), 1000);
}

export const TREE_ROWS = { znodes, data };
