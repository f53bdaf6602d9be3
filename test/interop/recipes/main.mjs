// Quoll's recipes and those of Curator and kazoo on the same paths: main.mjs HOST:PORT CLASS-PATH.
// Both sides contend as processes; whoever is inside does what a second one inside would notice.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { quollBinary } from '../../lib/commands.mjs';
import { projectRoot } from '../../lib/servers.mjs';
import { check, eventually, runAll } from '../lib/checks.mjs';

const quoll = await import(`${projectRoot}/dist/client.js`);
const [server, classes] = process.argv.slice(2);
const rounds = 20;

const programs = {
  kazoo: ['/usr/bin/python3', join(projectRoot, 'test/interop/kazoo/worker.py'), server],
  curator: ['java', '-Xmx128m', '-cp', classes, 'interop.CuratorWorker', server],
};

/** As the workers of the other side have it. */
async function critical(zk, root) {
  try {
    await zk.create(`${root}/inside`, '', { mode: 'ephemeral' });
  } catch (error) {
    if (!(error instanceof quoll.NodeExistsError)) throw error;
    await violation(zk, root);
    return;
  }
  const { data } = await zk.getData(`${root}/number`, { as: 'string' });
  await zk.sync();
  await zk.setData(`${root}/number`, String(Number(data) + 1));
  await zk.delete(`${root}/inside`);
}

function violation(zk, root) {
  return zk.create(`${root}/violation-`, '', { sequential: true });
}

async function work(body) {
  const zk = await quoll.connect(server);
  try {
    for (let round = 0; round < rounds; round += 1) await body(zk);
  } finally {
    await zk.close();
  }
}

async function numberOf(zk, root) {
  return Number((await zk.getData(`${root}/number`, { as: 'string' })).data);
}

/** Workers of the other side, one for each kind, and as many of ours, all of them at once. */
async function together(root, library, kinds, bodies, result = numberOf) {
  const zk = await quoll.connect(server);
  await zk.create(root);
  for (const name of ['ready', 'holders']) await zk.create(`${root}/${name}`);
  await zk.create(`${root}/number`, '0');
  const [program, ...words] = programs[library];
  const workers = kinds.map((kind) =>
    spawn(program, [...words, kind, root, String(rounds)], { stdio: 'inherit' }),
  );
  try {
    const ended = workers.map((worker) => once(worker, 'exit'));
    const areReady = async () => (await zk.getChildren(`${root}/ready`)).length === kinds.length;
    await eventually('the workers are ready', areReady, 120_000, 100);
    await zk.create(`${root}/start`);
    await Promise.all(bodies.map((body) => work((own) => body(own, root))));
    const codes = (await Promise.all(ended)).map(([code]) => code);
    if (codes.some((code) => code !== 0)) throw new Error(`the workers end with ${codes}`);
    const names = await zk.getChildren(root);
    const violations = names.filter((name) => name.startsWith('violation-'));
    if (violations.length > 0) throw new Error(`${violations.length} violations`);
    return await result(zk, root);
  } finally {
    for (const worker of workers) worker.kill('SIGKILL');
    await zk.deleteRecursive(root);
    await zk.close();
  }
}

/** Theirs and ours exclude each other. `writers`: how many count, each `rounds` times. */
function excludes(name, library, kinds, bodies, writers = kinds.length + bodies.length) {
  check(name, async (root) => {
    const number = await together(root, library, kinds, bodies);
    const expected = writers * rounds;
    if (number !== expected) throw new Error(`the number is ${number}, should be ${expected}`);
  });
}

const mutex = (names) => (zk, root) =>
  new quoll.Mutex(zk, `${root}/lock`, { names }).run(() => critical(zk, root));
const writing = (names) => (zk, root) =>
  new quoll.ReadWriteLock(zk, `${root}/lock`, { names }).write.run(() => critical(zk, root));
const downgrading = (names) => (zk, root) =>
  new quoll.ReadWriteLock(zk, `${root}/lock`, { names }).write.run(async (writer) => {
    await critical(zk, root);
    const reader = await writer.downgrade();
    await expectNoWriter(zk, root);
    await reader.release();
  });
const reading = (names) => (zk, root) =>
  new quoll.ReadWriteLock(zk, `${root}/lock`, { names }).read.run(() => expectNoWriter(zk, root));

async function expectNoWriter(zk, root) {
  for (let look = 0; look < 3; look += 1) {
    if ((await zk.exists(`${root}/inside`)) !== null) await violation(zk, root);
  }
}

const latching = async (zk, root) => {
  const latch = await new quoll.LeaderLatch(zk, `${root}/lock`, { data: 'quoll' }).start();
  await latch.leading();
  await critical(zk, root);
  await latch.close();
};

/** Leads once, and stands down. */
const selecting = (path, names) => async (zk, root) => {
  let selector = null;
  await new Promise((led, failed) => {
    let isOver = false;
    const task = async () => {
      if (isOver) return;
      isOver = true;
      await critical(zk, root).then(led, failed);
    };
    selector = new quoll.LeaderSelector(zk, root + path, task, { names });
    selector.start().catch(failed);
  });
  await selector.close();
};

const leasing = (zk, root) =>
  new quoll.Semaphore(zk, `${root}/lock`, 2).run(async () => {
    const mine = await zk.create(`${root}/holders/h-`, '', { mode: 'ephemeral', sequential: true });
    if ((await zk.getChildren(`${root}/holders`)).length > 2) await violation(zk, root);
    await zk.delete(mine);
  });

/** Three meet in each round; who gets in sees that all three have come. */
const meeting = () => {
  let round = 0;
  return async (zk, root) => {
    const barrier = new quoll.DoubleBarrier(zk, `${root}/barrier-${round}`, 3);
    const name = `round-${round}-`;
    round += 1;
    await zk.create(`${root}/holders/${name}`, '', { sequential: true });
    await barrier.enter();
    await zk.sync();
    const names = await zk.getChildren(`${root}/holders`);
    if (names.filter((one) => one.startsWith(name)).length !== 3) await violation(zk, root);
    await barrier.leave();
  };
};

excludes('Mutex and InterProcessMutex', 'curator', ['lock', 'lock'], [mutex(), mutex()]);
check('Mutex and InterProcessMutex while find --delete prunes their directory', async (parent) => {
  const zk = await quoll.connect(server);
  await zk.createRecursive(`${parent}/lock`);
  const stdio = ['pipe', 'pipe', 'ignore'];
  const shell = spawn(process.execPath, [quollBinary, 'shell', '--server', server], { stdio });
  // With a new marker for each run, the directory counts as unused whenever it is empty.
  const marker = await zk.create(`${parent}/marker`);
  const find = `find ${parent} -d 2 --name lock --older-than 0 --unused-since ${marker} --delete --yes --json`;
  const prune = () => shell.stdin.write(`rm ${marker}\ncreate ${marker}\n${find}\n`);
  let runs = 0;
  const results = createInterface({ input: shell.stdout }).on('line', (line) => {
    if (!line.includes('"deleted"')) return;
    runs += 1;
    prune();
  });
  // A lock's directory is empty only between its holders, so this contender lets a whole run pass.
  const pausing = async (own, root) => {
    const before = runs;
    await eventually('a run of find', () => runs > before + 1, 60_000, 1);
    await mutex()(own, root);
  };
  try {
    prune();
    await eventually(
      'the first deletion',
      async () => !(await zk.exists(`${parent}/lock`)),
      60_000,
    );
    const number = await together(`${parent}/app`, 'curator', ['lock'], [pausing, pausing]);
    if (number !== 3 * rounds) throw new Error(`the number is ${number}`);
  } finally {
    results.close();
    shell.stdin.end();
    await zk.close();
  }
});
excludes('Mutex and kazoo’s Lock', 'kazoo', ['lock', 'lock'], [mutex('kazoo'), mutex('kazoo')]);
excludes(
  'Mutex with its own names and a kazoo Lock that looks for them',
  'kazoo',
  ['patterns', 'patterns'],
  [mutex(), mutex()],
);
excludes(
  'ReadWriteLock and InterProcessReadWriteLock',
  'curator',
  ['write-lock', 'read-lock'],
  [writing(), downgrading(), reading(), reading()],
  3,
);
excludes(
  'ReadWriteLock and kazoo’s WriteLock',
  'kazoo',
  ['write-lock'],
  [writing('kazoo'), downgrading('kazoo'), reading('kazoo'), reading('kazoo')],
  3,
);
excludes(
  'Semaphore and InterProcessSemaphoreV2',
  'curator',
  ['semaphore', 'semaphore'],
  [leasing, leasing],
  0,
);
excludes('DoubleBarrier and Curator’s', 'curator', ['barrier'], [meeting(), meeting()], 0);
excludes('LeaderLatch and Curator’s', 'curator', ['latch'], [latching, latching]);
excludes(
  'LeaderSelector and Curator’s',
  'curator',
  ['selector'],
  [selecting('/lock'), selecting('/lock')],
);
excludes(
  'LeaderSelector and kazoo’s Election',
  'kazoo',
  ['election'],
  [selecting('/election', 'kazoo'), selecting('/election', 'kazoo')],
);

/** Both count the same znode, and no count is lost; the worker adds `each` in a round. */
function counts(name, library, kind, each, counterOf) {
  check(name, async (root) => {
    const counter = (zk) => counterOf(zk, `${root}/counter`);
    const body = (zk) => counter(zk).update((value) => value + 1);
    const final = async (zk) => (await counter(zk).get()).value;
    const number = await together(root, library, [kind], [body, body], final);
    const expected = rounds * (each + 2);
    if (number !== expected) throw new Error(`the count is ${number}, should be ${expected}`);
  });
}

const counter = (format) => (zk, path) => new quoll.Counter(zk, path, { format });
counts('Counter and DistributedAtomicLong', 'curator', 'counter', 1, counter('long'));
counts('Counter and kazoo’s', 'kazoo', 'counter', 2, counter('text'));
counts(
  'SharedCount and Curator’s',
  'curator',
  'shared-count',
  1,
  (zk, path) => new quoll.SharedCount(zk, path),
);

await runAll();
