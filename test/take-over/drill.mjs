// Takes over three ZooKeeper servers and goes back, by the commands of the manual. The sessions
// that return to ZooKeeper were opened on Quoll. `kafka` adds a Kafka broker and a Curator lock.
// Usage: node test/take-over/drill.mjs [plain] [kafka]
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { outputOf, quollBinary } from '../lib/commands.mjs';
import { assignments } from '../lib/java-peer.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { freePort } from '../lib/servers.mjs';
import { ephemeralsBelow, keepWriting, startWorkload, TakeOver } from '../lib/take-over.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';

const PAGE = 'docs/migrating/from-zookeeper.md';
const [KEY] = blocksOf(PAGE, 'Prepare', 'properties');
const [PREFLIGHT] = blocksOf(PAGE, 'Prepare');
const [SERVE] = blocksOf(PAGE, 'Take over');
const [EXPORT, INSTALL] = blocksOf(PAGE, 'Go back');

/** The command line that runs a block on one machine. All machines share this file system. */
function onMachine({ configPath, dataDirectory, directory }, block, chosen) {
  const script = block
    .replace('/etc/zookeeper/conf/zoo.cfg', configPath)
    .replace('log=$data', `log=${directory}/log`)
    .replace('scp -r USER@zk1:/var/lib/zookeeper', `cp -r ${chosen?.dataDirectory}`)
    .replaceAll('/var/lib/zookeeper', dataDirectory)
    .replace('quoll ', `exec ${process.execPath} ${quollBinary} `);
  return ['bash', '-ec', script];
}

function run(machine, block, chosen) {
  const [shell, ...args] = onMachine(machine, block, chosen);
  return outputOf(shell, args);
}

async function timed(steps) {
  const startedMs = performance.now();
  await steps();
  return Math.round(performance.now() - startedMs);
}

/** This and `goBack` return when all servers accept sessions again. */
async function takeOver(site) {
  await site.each(({ zooKeeper }) => zooKeeper.stop());
  await site.each(async (machine) => {
    const options = { kind: 'quoll', wrapper: onMachine(machine, SERVE) };
    machine.quoll = await site.ensemble.start(machine.id, options);
  });
}

async function goBack(site, sessions) {
  await site.each(({ quoll }) => quoll.stop());
  const exports = await site.each(async (machine) => {
    const report = await run(machine, EXPORT);
    assert.match(report, new RegExp(`will accept: ${sessions} of ${sessions}\\.`));
    const [, ...parts] = /configuration (\d+), ballot (\d+)\.(\d+), slot (\d+)/.exec(report);
    return { machine, position: parts.map((part) => part.padStart(20)).join() };
  });
  const { machine: chosen } = exports.reduce((a, b) => (b.position > a.position ? b : a));
  await site.each((machine) => run(machine, INSTALL, chosen));
  await site.each((machine) => site.startZooKeeper(machine));
}

/** A client that owns an ephemeral and keeps writing, and with `broker` the Java workload. */
async function startApplications(site, directory, broker, firstMessage) {
  mkdirSync(directory);
  const java = broker && (await startWorkload(directory, {}));
  await java?.do('start', ...assignments({ ...broker, firstMessage }));
  const options = { sessionTimeoutMs: 40_000, requestTimeoutMs: 120_000 };
  const client = await connect(site.servers(), options);
  await client.create('/locks/node', '', { ephemeral: true });
  const { sessionId } = client;
  const roots = broker ? ['/kafka', '/locks'] : ['/locks'];
  const owned = await ephemeralsBelow(client, roots);
  assert.equal(Object.keys(owned).length, broker ? 4 : 1);
  const writer = keepWriting(client, '/writes');
  await writer.progress();
  return {
    /** Checks that they have their sessions and ephemerals, and stops them. */
    async verifyAndStop() {
      await writer.progress();
      const names = await writer.stop();
      const messages = Number((await java?.do('verify')) ?? 0);
      assert.equal(client.sessionId, sessionId);
      assert.deepEqual(await ephemeralsBelow(client, roots), owned);
      await java?.do('stop');
      await Promise.all([java?.end(), client.close()]);
      return { names, messages };
    },
  };
}

async function withClient(servers, use) {
  const client = await connect(servers, { connectTimeoutMs: 60_000 });
  return use(client).finally(() => client.close());
}

async function drill(t, hasKafka) {
  const directory = scratchDirectory('drill');
  removeOnSuccess(directory);
  const settings = (machine) => ({ dataLogDir: `${machine.directory}/log` });
  const site = await TakeOver.create(directory, { settings, jvm: ['-Xmx256m'] });
  const listeners = `PLAINTEXT://127.0.0.1:${await freePort()}`;
  const kafka = { servers: site.servers(), listeners, 'log.dirs': `${directory}/kafka` };
  const broker = hasKafka ? kafka : undefined;
  await withClient(site.servers(), async (client) => {
    for (const path of ['/locks', '/writes']) await client.create(path);
  });
  const old = await startApplications(site, `${directory}/old`, broker, 0);

  await site.each(async (machine) => {
    appendFileSync(machine.configPath, `${KEY.trim()}\n`);
    assert.match(await run(machine, PREFLIGHT), /sessions survive a return(.|\n)*is ready/);
  });
  const takeOverMs = await timed(() => takeOver(site));
  const before = await old.verifyAndStop();

  const restarted = await startApplications(site, `${directory}/new`, broker, before.messages);
  const returnMs = await timed(() => goBack(site, hasKafka ? 3 : 1));
  const after = await restarted.verifyAndStop();

  const acknowledged = [...before.names, ...after.names];
  assert.equal(new Set(acknowledged).size, acknowledged.length, 'no sequence number repeats');
  for (const { port } of site.machines) {
    const list = (client) => client.sync('/').then(() => client.getChildren('/writes'));
    const names = new Set(await withClient(`127.0.0.1:${port}`, list));
    assert.deepEqual(
      acknowledged.filter((name) => !names.has(name)),
      [],
    );
  }
  await site.stop();
  const load = `${acknowledged.length} writes, ${after.messages} messages`;
  t.diagnostic(`${load}; pauses: take-over ${takeOverMs} ms, return ${returnMs} ms`);
}

/** Ends the step that installs the export before each of its commands, and then repeats it. */
async function interruptInstall(logName) {
  const scratch = scratchDirectory('install');
  removeOnSuccess(scratch);
  const bash = (script) => outputOf('bash', ['-ec', script]);
  for (let count = 1, isFinished = false; !isFinished; count++) {
    const data = `${scratch}/${count}`;
    const log = data + logName;
    const fence = `${log}/version-2/log.7fffffffffffffff`;
    await bash(`mkdir -p {${data},${log},${data}/export}/version-2; cd ${data}
      touch ${fence} ${log}/version-2/log.1 version-2/{snapshot.1,currentEpoch}
      touch export/version-2/{snapshot.2,currentEpoch}`);
    const script = INSTALL.replace('log=$data', `log=${log}`)
      .replace(/scp -r \S*zk1:/, 'cp -r ')
      .replaceAll('/var/lib/zookeeper', data);
    const assertInstalled = () => {
      assert.deepEqual(readdirSync(`${data}/version-2`), ['currentEpoch', 'snapshot.2']);
      assert(!existsSync(fence) && !existsSync(`${log}/version-2/log.1`));
    };
    const stop = `trap '((++n < ${count})) || exit 0' DEBUG`;
    isFinished = /finished/.test(await bash(`${stop}\n${script}\necho finished`));
    if (existsSync(fence)) await bash(script);
    assertInstalled();
    await assert.rejects(bash(script));
    assertInstalled();
  }
}

for (const name of chosenByArguments(['plain', 'kafka'])) {
  if (name === 'plain') {
    test('the fence stays until the export is installed, and the step can be repeated', async () => {
      for (const logName of ['', '/log']) await interruptInstall(logName);
    });
  }
  test(`${name}: no session, ephemeral or write is lost`, { timeout: 900_000 }, (t) =>
    drill(t, name === 'kafka'),
  );
}
