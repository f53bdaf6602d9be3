// Takes over three ZooKeeper servers and goes back, twice, by the scripts of the manual. The
// sessions that return to ZooKeeper were opened on Quoll. `kafka` adds a Kafka broker and a Curator
// lock, and `plain` a third round that goes back from stopped servers.
// Usage: node test/take-over/drill.mjs [plain] [kafka]
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { outputOf, quollBinary } from '../lib/commands.mjs';
import { assignments } from '../lib/java-peer.mjs';
import { blocksOf } from '../lib/manual.mjs';
import { freePort, waitUntilServing } from '../lib/servers.mjs';
import { ephemeralsBelow, keepWriting, startWorkload, TakeOver } from '../lib/take-over.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';

const PAGE = 'docs/migrating/from-zookeeper.md';
const BACK = 'docs/migrating/go-back.md';
const [KEY] = blocksOf(PAGE, 'Prepare', 'properties');
const [PREFLIGHT] = blocksOf(PAGE, 'Prepare');
const [, SERVE] = /ExecStart=\S+ (.*)/.exec(blocksOf(PAGE, 'Prepare', 'ini')[0]);
const [TAKE_OVER] = blocksOf(PAGE, 'Take over');
const [MOVE_AWAY] = blocksOf(PAGE, 'Take over again');
const [DRY_RUN] = blocksOf(BACK, 'Check');
const [GO_BACK] = blocksOf(BACK, 'Hand back');
const [, EXPORT, INSTALL] = blocksOf(BACK, 'Go back from stopped servers');

/** Stands in for ssh. The drill runs the command, and answers with its exit code and output. */
const SSH = `#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/$DRILL_PORT
printf '%s\\n' "$*" >&3
read -r code <&3
cat <&3
exit "$code"
`;

/** The command line that runs a block on one machine. All share this file system and this user. */
function onMachine({ configPath, dataDirectory }, block, chosen) {
  const script = block
    .replace('runuser -u zookeeper -- ', '')
    .replace('/etc/zookeeper/conf/zoo.cfg', configPath)
    .replace('scp -r USER@zk1:/var/lib/zookeeper', `cp -r ${chosen?.dataDirectory}`)
    .replaceAll('/var/lib/zookeeper', dataDirectory)
    .replace(/^ *quoll /m, `exec ${process.execPath} ${quollBinary} `);
  assert.doesNotMatch(script, /\b(scp|ssh|systemctl)\b/, 'the drill must stay in its directory');
  return ['bash', '-ec', script];
}

function run(machine, block, chosen) {
  const [shell, ...args] = onMachine(machine, block, chosen);
  return outputOf(shell, args);
}

/** The drill's servers in place of systemd's. As there, a start does not wait for the service. */
const SYSTEMCTL = {
  'daemon-reload': () => {},
  'is-active quoll': (_, { quoll }) => assert.equal(quoll.exit, null),
  'disable --now zookeeper': (_, { zooKeeper }) => zooKeeper.stop(),
  'disable --now quoll': (_, { quoll }) => quoll.stop(),
  'enable --now zookeeper': (site, machine) => site.startZooKeeper(machine, false),
  'enable --now quoll': async (site, machine) => {
    const options = { kind: 'quoll', wrapper: onMachine(machine, SERVE), wait: false };
    machine.quoll = await site.ensemble.start(machine.id, options);
  },
};

async function answerSsh(site, line) {
  const [, id, commands] = /^root@zk(\d) (.*)$/.exec(line);
  const machine = site.ensemble.member(Number(id));
  let output = '';
  for (const command of commands.split(' && ')) {
    if (command.startsWith('systemctl ')) await SYSTEMCTL[command.slice(10)](site, machine);
    else output += await run(machine, command);
  }
  return output;
}

/** Runs a script of the manual as it is printed, and waits until all servers accept sessions. */
async function runScript(site, script) {
  const bin = `${site.ensemble.directory}/bin`;
  mkdirSync(bin, { recursive: true });
  writeFileSync(`${bin}/ssh`, SSH, { mode: 0o755 });
  const server = createServer(async (socket) => {
    const [line] = await once(createInterface({ input: socket }), 'line');
    const reply = answerSsh(site, line).then((output) => `0\n${output}`);
    socket.end(await reply.catch((error) => `1\n${error.stack}\n`));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  const env = { ...process.env, PATH: `${bin}:${process.env.PATH}`, DRILL_PORT: port };
  // Otherwise the script would find the real one.
  assert.equal(await outputOf('bash', ['-c', 'command -v ssh'], { env }), `${bin}/ssh\n`);
  const hosts = site.machines.map(({ id }) => `zk${id}`);
  const startedMs = performance.now();
  await outputOf('bash', ['-c', script, 'script', ...hosts], { env }).finally(() => server.close());
  await site.each((machine) => waitUntilServing(machine.process, 120_000));
  return Math.round(performance.now() - startedMs);
}

/** `first` exports first. Returns how many exports it took until all machines accepted one. */
async function goBackByHand(site, first) {
  await site.each(({ quoll }) => quoll.stop());
  let count = 0;
  for (let chosen = first; chosen !== undefined; count++) {
    assert(count < site.machines.length, 'no machine has to export twice');
    await run(chosen, EXPORT);
    const refusing = await site.each((machine) =>
      run(machine, INSTALL, chosen).then(
        () => undefined,
        ({ code, stderr }) => {
          assert.equal(code, 3, stderr);
          assert.match(stderr, /the export is behind this machine/);
          return machine;
        },
      ),
    );
    chosen = refusing.find(Boolean);
  }
  await site.each((machine) => site.startZooKeeper(machine));
  return count;
}

function prepareAgain(site) {
  return site.each(async (machine) => {
    await assert.rejects(run(machine, PREFLIGHT), { stderr: /the data was exported to ZooKeeper/ });
    for (const dataDirectory of [machine.dataDirectory, `${machine.directory}/log`])
      await run({ dataDirectory }, MOVE_AWAY);
    await run(machine, PREFLIGHT);
  });
}

/** Takes over once more, and goes back past the rehearsal's export, from a server that lags. */
async function repeatByHand(site) {
  const [lagging, other] = site.machines;
  const rehearsal = `${lagging.dataDirectory}/quoll/hand-back`;
  cpSync(rehearsal, `${lagging.dataDirectory}/export`, { recursive: true });
  await assert.rejects(run(other, INSTALL, lagging), { stderr: /ZooKeeper is running/ });
  await prepareAgain(site);
  await runScript(site, TAKE_OVER);
  await lagging.quoll.stop();
  await assert.rejects(run(lagging, INSTALL, lagging), { code: 3, stderr: /another ensemble/ });
  await withClient(`127.0.0.1:${other.port}`, (client) => client.create('/writes/again'));
  assert((await goBackByHand(site, lagging)) > 1);
  return 'again';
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
    progress: writer.progress,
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
  const pauses = [await runScript(site, TAKE_OVER)];
  const before = await old.verifyAndStop();

  const restarted = await startApplications(site, `${directory}/new`, broker, before.messages);
  const sessions = hasKafka ? 3 : 1;
  assert.match(await run(site.machines[0], DRY_RUN), new RegExp(`be lost: +0 of ${sessions}\\n`));
  pauses.push(await runScript(site, GO_BACK));
  await restarted.progress();
  await prepareAgain(site);
  for (const script of [TAKE_OVER, GO_BACK]) {
    pauses.push(await runScript(site, script));
    await restarted.progress();
  }
  const after = await restarted.verifyAndStop();

  const acknowledged = [...before.names, ...after.names];
  if (!hasKafka) acknowledged.push(await repeatByHand(site));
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
  t.diagnostic(`${load}; take-over, return, take-over, return: ${pauses.join(', ')} ms`);
}

for (const name of chosenByArguments(['plain', 'kafka'])) {
  test(`${name}: no session, ephemeral or write is lost`, { timeout: 900_000 }, (t) =>
    drill(t, name === 'kafka'),
  );
}
