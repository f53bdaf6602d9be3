// Puts real servers into each situation in which they refuse to start, and does what the message
// says, with the commands and paths that it prints. Usage: node test/health/advice.mjs
import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { connect } from '../../dist/client.js';
import { end, launch, quoll, quollBinary, runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const scratch = mkdtempSync(join(tmpdir(), 'quoll-advice-'));
removeOnSuccess(scratch);

const FAULTY_MEMORY = new URL('../lib/faults/memory.mjs', import.meta.url);
const MOVE_BOTH = /move the directory quoll out of dataDir and dataLogDir/;

const at = (port) => ['--server', `127.0.0.1:${port}`];
const read = async (port, path) => (await quoll(['get', path, ...at(port)])).trim();

/** The message with which a command fails. */
async function refusal(args) {
  const { code, stderr } = await runQuoll(args, { timeout: 60_000 });
  assert.ok(code > 0, `it ended with ${code}: ${stderr}`);
  return messageOf(stderr);
}

/** A server may still log after its fatal error. */
function messageOf(log) {
  const lines = log.trim().split('\n');
  const line = lines.findLast((one) => one.startsWith('error: ')) ?? lines.at(-1);
  return line.startsWith('{') ? JSON.parse(line).msg : line;
}

function advised(message, pattern) {
  assert.match(message, pattern);
  return pattern.exec(message)[1];
}

/** The arguments of the quoted command with this name. */
function commandIn(message, name) {
  return advised(message, new RegExp(`"quoll (${name} [^"]*)"`)).split(' ');
}

function moveAway(directories) {
  for (const directory of directories.filter(existsSync))
    renameSync(directory, join(mkdtempSync(join(scratch, 'away-')), 'quoll'));
}

const directoriesIn = (message) => advised(message, /move (.*?) away/).split(' and ');

function filesIn(directory, pattern) {
  const names = readdirSync(directory, { recursive: true }).filter((name) => pattern.test(name));
  return names.sort().map((name) => join(directory, name));
}

async function restoreAsAdvised(message, data) {
  const snapshot = join(scratch, 'newest.qsnap');
  cpSync(filesIn(data, /\.qsnap$/).at(-1), snapshot);
  moveAway(directoriesIn(message));
  await quoll(commandIn(message, 'restore').map((word) => (word === 'FILE' ? snapshot : word)));
}

async function occupy(port, t) {
  const server = createServer();
  await new Promise((done) => server.listen(port, '127.0.0.1', done));
  t.after(() => server.close());
}

/** A stopped standalone server that has /first and /second. */
async function standalone(name, { signal = 'SIGTERM', ...settings } = {}) {
  const [directory, port] = [join(scratch, name), await freePort()];
  const config = writeConfig(directory, port, settings);
  const start = (args) => startServer('quoll', config, port, { args });
  const server = await start();
  for (const path of ['/first', '/second'])
    await quoll(['create', path, `data of ${path}`, ...at(port)]);
  server.kill(signal);
  await server.exited;
  const hasFirst = async (args) => {
    const again = await start(args);
    assert.equal(await read(port, '/first'), 'data of /first');
    await again.stop();
  };
  return { directory, data: join(directory, 'data'), port, config, hasFirst };
}

test('quoll ensemble on a port that is taken', async (t) => {
  const taken = await freePort();
  await occupy(taken, t);
  const args = ['ensemble', '--size', '1', '--dir', join(scratch, 'ensemble')];
  const message = await refusal([...args, '--client-port-base', `${taken}`]);
  const flag = advised(message, /choose another (--[a-z-]+)$/);
  const logPath = join(scratch, 'ensemble.log');
  const child = launch([process.execPath, quollBinary, ...args, flag, `${await freePort()}`], {
    logPath,
  });
  await eventually(
    'it serves',
    () => readFileSync(logPath, 'utf8').includes('One server serves'),
    60_000,
  );
  await end(child);
});

test('quoll serve on a port that is taken', async (t) => {
  const [taken, other] = [await freePort(), await freePort()];
  await occupy(taken, t);
  const config = writeConfig(join(scratch, 'taken'), taken);
  const flag = advised(await refusal(['serve', config]), /another clientPort \((--[a-z-]+)/);
  await (await startServer('quoll', config, other, { args: [flag, `${other}`] })).stop();
});

test('a standalone server without its superblock', async () => {
  const { data, config, hasFirst } = await standalone('superblock');
  for (const file of filesIn(data, /superblock/)) rmSync(file);
  await restoreAsAdvised(await refusal(['serve', config]), data);
  await hasFirst();
});

test('a standalone server with a corrupt log', async () => {
  const dataLogDir = join(scratch, 'corrupt-log');
  const { config, hasFirst } = await standalone('corrupt', { signal: 'SIGKILL', dataLogDir });
  const segment = filesIn(dataLogDir, /\.qlog$/).find((file) =>
    readFileSync(file).includes('data of /second'),
  );
  const bytes = readFileSync(segment);
  bytes[bytes.indexOf('data of /second')] ^= 1;
  writeFileSync(segment, bytes);
  await quoll(commandIn(await refusal(['serve', config]), 'check'));
  await hasFirst();
});

test('a standalone server whose dataLogDir has changed', async () => {
  const { directory, port, config, hasFirst } = await standalone('moved', {
    dataLogDir: join(scratch, 'old-log'),
  });
  writeConfig(directory, port, { dataLogDir: join(scratch, 'new-log') });
  const message = await refusal(['serve', config]);
  await hasFirst([advised(message, /Set dataLogDir \((.*?)\)/), advised(message, /\) to (.*?),/)]);
  const [from, to] = [
    advised(message, /last in (\S+)\./),
    advised(message, /move those files to (\S+)\./),
  ];
  cpSync(from, to, { recursive: true });
  rmSync(from, { recursive: true });
  await hasFirst();
});

test("a standalone server with another server's files", async (t) => {
  const [dataLogDir, foreignLogDir] = [join(scratch, 'own-log'), join(scratch, 'foreign-log')];
  const [own, foreign] = await Promise.all([
    standalone('own', { signal: 'SIGKILL', dataLogDir }),
    standalone('other', { signal: 'SIGKILL', dataLogDir: foreignLogDir }),
  ]);
  const refuse = () => refusal(['serve', own.config]);
  const fileIn = (message) => advised(message, /^error: (\/[^\s,:]+)/);
  const copySuperblock = (copy) =>
    cpSync(...[foreign, own].map(({ data }) => join(data, `quoll/superblock.${copy}`)));

  await step(t, 'its log volume', async () => {
    renameSync(dataLogDir, `${dataLogDir}.unmounted`);
    renameSync(foreignLogDir, dataLogDir);
    assert.match(await refuse(), /another cluster\. Do not delete it.* the right volumes/);
    renameSync(dataLogDir, foreignLogDir);
    renameSync(`${dataLogDir}.unmounted`, dataLogDir);
    await Promise.all([own.hasFirst(), foreign.hasFirst()]);
  });

  await step(t, 'one more segment', async () => {
    const last = filesIn(dataLogDir, /\.qlog$/).at(-1);
    const name = (Number.parseInt(basename(last), 16) + 1).toString(16).padStart(16, '0');
    const stray = join(last, '..', `${name}.qlog`);
    cpSync(filesIn(foreignLogDir, /\.qlog$/).at(-1), stray);
    moveAway([fileIn(await refuse())]);
    await own.hasFirst();
  });

  await step(t, 'a segment in place of one with acknowledged writes', async () => {
    const { data, config } = await standalone('overwritten', { signal: 'SIGKILL' });
    cpSync(filesIn(foreignLogDir, /\.qlog$/)[0], filesIn(data, /\.qlog$/)[0]);
    moveAway([fileIn(await refusal(['serve', config]))]);
    assert.match(await refusal(['serve', config]), /backup|Missing log/);
  });

  await step(t, 'one superblock', async () => {
    copySuperblock(1);
    const message = await refuse();
    assert.match(message, /superblock\.1: .* Move away the copies/);
    moveAway([fileIn(message)]);
    await own.hasFirst();
  });

  await step(t, 'two superblocks, of which the operator cannot tell', async () => {
    for (const copy of [0, 2]) copySuperblock(copy);
    assert.match(await refuse(), /move all copies away, and follow the advice of the next start/);
    moveAway(filesIn(own.data, /superblock/));
    await restoreAsAdvised(await refuse(), own.data);
    await own.hasFirst();
  });
});

/** Three members that are not running. Each has a dataLogDir. */
async function members(name, t) {
  const ensemble = await Ensemble.create(name, { size: 3 });
  t.after(() => ensemble.stopAll());
  const logDirOf = (id) => join(ensemble.member(id).directory, 'log');
  const configure = (id, ids, more = '') => {
    ensemble.configure(ensemble.member(id), ids);
    const lines = `dataLogDir=${logDirOf(id)}\n${more}`;
    writeFileSync(ensemble.member(id).configPath, lines, { flag: 'a' });
  };
  for (const id of ensemble.ids) configure(id);
  const directoriesOf = (id) =>
    [ensemble.member(id).dataDirectory, logDirOf(id)].map((one) => join(one, 'quoll'));
  /** Runs a member alone, and then gives it all server lines. */
  const giveStandaloneData = async (id) => {
    configure(id, []);
    await ensemble.start(id);
    await quoll(['create', '/first', 'standalone', ...at(ensemble.port(id))]);
    await ensemble.kill(id);
    configure(id);
  };
  const expectEverywhere = async (data) => {
    await ensemble.startAll(ensemble.ids.filter((id) => !ensemble.member(id).isRunning));
    for (const id of ensemble.ids) assert.equal(await read(ensemble.port(id), '/first'), data);
    await ensemble.stopAll();
    ensemble.removeFiles();
  };
  return { ensemble, directoriesOf, giveStandaloneData, expectEverywhere };
}

for (const kept of ['ensemble', 'standalone']) {
  test(`standalone data among the members of an ensemble, keeping the ${kept}'s`, async (t) => {
    const { ensemble, directoriesOf, ...site } = await members(`keep-${kept}`, t);
    await ensemble.startAll();
    await quoll(['create', '/first', 'ensemble', ...at(ensemble.port(2))]);
    await ensemble.kill(1, 'SIGTERM');
    moveAway(directoriesOf(1));
    await site.giveStandaloneData(1);
    const message = await refusal(['serve', ensemble.member(1).configPath]);
    assert.match(message, MOVE_BOTH);
    assert.match(message, /To keep this data, stop all the other servers, and do so on each/);
    if (kept === 'standalone') await ensemble.stopAll();
    moveAway((kept === 'standalone' ? [2, 3] : [1]).flatMap(directoriesOf));
    await site.expectEverywhere(kept);
  });
}

test('standalone data on a voter that is not the first', async (t) => {
  const site = await members('second', t);
  await site.giveStandaloneData(2);
  await site.expectEverywhere('standalone');
});

test('members of an ensemble', async (t) => {
  const settings = { 'quoll.autoReplace': false };
  const ensemble = await Ensemble.create('advice', { size: 3, joined: 1, settings });
  t.after(() => ensemble.stopAll());
  const [first, second, third, observer] = ensemble.ids.map((id) => ensemble.member(id));
  const logDir = join(third.directory, 'log');
  writeFileSync(third.configPath, `dataLogDir=${logDir}\n`, { flag: 'a' });
  await ensemble.startAll([1, 2, 3]);
  await quoll(['create', '/first', 'kept', ...at(first.port)]);

  /** Follows each refusal of server 3 in turn, and returns what they asked for. */
  const startThird = async () => {
    const steps = [];
    while (steps.length < 4) {
      await ensemble.start(3, { wait: false });
      await eventually(
        'it serves or exits',
        async () => !third.isRunning || ensemble.roleOf(3),
        60_000,
      );
      if (third.isRunning) break;
      const message = messageOf(third.log);
      steps.push(message.includes('"quoll replace') ? 'replace' : 'move');
      if (steps.at(-1) === 'move') moveAway(directoriesIn(message));
      else await quoll([...commandIn(message, 'replace'), '--data-dir', first.dataDirectory]);
    }
    assert.equal(await read(third.port, '/first'), 'kept');
    return steps;
  };

  await step(t, 'one that lost its dataDir and kept its dataLogDir', async () => {
    await ensemble.kill(3, 'SIGTERM');
    ensemble.wipe(3);
    assert.ok((await startThird()).includes('move'));
  });

  await step(t, 'one whose state has diverged', async () => {
    await ensemble.kill(3, 'SIGTERM');
    const wrapper = ['env', `NODE_OPTIONS=--import=${FAULTY_MEMORY}`];
    third.process = await startServer('quoll', third.configPath, third.port, { wrapper });
    const zk = await connect(`127.0.0.1:${first.port}`);
    t.after(() => zk.close());
    await zk.create('/flip-this-name');
    await eventually('server 3 has the znode', async () => {
      return (await runQuoll(['get', '/flip-this-name', ...at(third.port)])).code === 0;
    });
    third.process.kill('SIGUSR2');
    await eventually('its memory is corrupt', () => third.log.includes('flipped'));
    await zk.delete('/flip-this-name');
    // Digests are compared every 128 slots.
    await eventually(
      'it exits',
      () => zk.setData('/first', 'kept').then(() => !third.isRunning),
      60_000,
      0,
    );
    await zk.close();
    assert.equal(third.process.exit, 'code 20');
    const message = messageOf(third.log);
    assert.match(message, MOVE_BOTH);
    moveAway([third.dataDirectory, logDir].map((directory) => join(directory, 'quoll')));
    await refusal(['serve', third.configPath]);
    await quoll([...commandIn(message, 'replace'), '--data-dir', first.dataDirectory]);
    await ensemble.start(3);
    assert.equal(await read(third.port, '/first'), 'kept');
  });

  await step(t, "one that has another server's identity file", async () => {
    await ensemble.kill(3, 'SIGTERM');
    cpSync(
      filesIn(second.dataDirectory, /identity$/)[0],
      filesIn(third.dataDirectory, /identity$/)[0],
    );
    const message = await refusal(['serve', third.configPath]);
    assert.match(message, MOVE_BOTH);
    moveAway([third.dataDirectory, logDir].map((directory) => join(directory, 'quoll')));
    assert.deepEqual(await startThird(), ['replace']);
  });

  await step(t, "an observer with another ensemble's data", async () => {
    const { data } = await standalone('foreign');
    cpSync(data, observer.dataDirectory, { recursive: true });
    assert.match(await refusal(['serve', observer.configPath]), /needs an empty directory/);
    ensemble.wipe(4);
    await ensemble.start(4);
    assert.equal(await read(observer.port, '/first'), 'kept');
    await ensemble.kill(4);
  });

  await step(t, 'a survivor without a quorum', async () => {
    await Promise.all([2, 3].map((id) => ensemble.kill(id)));
    const advice = await eventually(
      'status has the diagnosis',
      async () => {
        const { findings } = JSON.parse(
          (await runQuoll(['status', '--json', ...at(first.port)])).stdout,
        );
        return findings.find(({ reason }) => reason === 'no-quorum')?.advice;
      },
      60_000,
      2_000,
    );
    assert.match(advice, /"quoll recover DIR --into NEW" on a stopped one/);
    await ensemble.kill(1, 'SIGTERM');
    const [directory, port] = [join(scratch, 'rescued'), await freePort()];
    await quoll(['recover', first.dataDirectory, '--into', join(directory, 'data')]);
    const server = await startServer('quoll', writeConfig(directory, port), port);
    assert.equal(await read(port, '/first'), 'kept');
    await server.stop();
  });
  ensemble.removeFiles();
});
