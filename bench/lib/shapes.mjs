// Bursts of work from real deployments. Each shape sets up its znodes and sessions under `root`,
// and returns the `work` to measure and a `cleanUp` for what closing the sessions does not remove.
import { Fields, Flag, OpCode } from '../../test/lib/wire.mjs';
import { requestFrame, writeFrame } from './fleet.mjs';

const GET_CHILDREN = 8;
const WRITES_PER_MULTI = 500;
const CHANGES = 10;
const PROVIDERS = 500;
const PROVIDER_NAME_BYTES = 400;
const WATCHING_SESSIONS = 100;
const LISTINGS = 20;

const readFrame = (type, path, watch) =>
  requestFrame(type, new Fields().text(path).flag(watch).done());

export const create = (path) => ({ kind: 'create', path, data: '', flags: Flag.persistent });
const createEphemeral = (path) => ({ ...create(path), flags: Flag.ephemeral });
const remove = (path) => ({ kind: 'delete', path, version: -1 });

function childPaths(root, length, nameBytes) {
  return Array.from({ length }, (_, i) => `${root}/${String(i).padStart(nameBytes, '0')}`);
}

async function writeAll(client, writes) {
  for (let i = 0; i < writes.length; i += WRITES_PER_MULTI)
    await client.call(writeFrame({ kind: 'multi', parts: writes.slice(i, i + WRITES_PER_MULTI) }));
}

async function fanout({ fleet, admin, root, size }) {
  const watchers = await fleet.open(size);
  const read = readFrame(OpCode.getData, root, true);
  const update = writeFrame({ kind: 'set', path: root, data: '1', version: -1 });
  async function work() {
    for (let change = 0; change < CHANGES; change++) {
      await Promise.all(watchers.map((watcher) => watcher.call(read)));
      const notified = watchers.map((watcher) => watcher.nextEvent());
      await admin.call(update);
      await Promise.all(notified);
    }
  }
  return { work };
}

async function registry({ fleet, admin, root, size }) {
  const providers = childPaths(root, PROVIDERS + CHANGES, PROVIDER_NAME_BYTES).map(createEphemeral);
  await writeAll(admin, providers.slice(0, PROVIDERS));
  const consumers = await fleet.open(size);
  const list = readFrame(GET_CHILDREN, root, true);
  await Promise.all(consumers.map((consumer) => consumer.call(list)));
  async function refresh(consumer) {
    await consumer.nextEvent();
    await consumer.call(list);
  }
  async function work() {
    for (const provider of providers.slice(PROVIDERS)) {
      const refreshed = consumers.map(refresh);
      await admin.call(writeFrame(provider));
      await Promise.all(refreshed);
    }
  }
  return { work };
}

function sessions({ fleet, size }) {
  return { work: () => fleet.open(size) };
}

async function watches({ fleet, admin, root, size }) {
  const paths = childPaths(root, Math.ceil(size / WATCHING_SESSIONS), 21);
  await writeAll(admin, paths.map(create));
  const watchers = await fleet.open(WATCHING_SESSIONS);
  const reads = Buffer.concat(paths.map((path) => readFrame(OpCode.getData, path, true)));
  async function work() {
    for (const watcher of watchers) await watcher.call(reads, paths.length);
  }
  async function cleanUp() {
    for (const watcher of watchers) await watcher.close();
    await writeAll(admin, paths.map(remove));
  }
  return { work, cleanUp };
}

async function wide({ admin, root, size }) {
  const paths = childPaths(root, size, 13);
  await writeAll(admin, paths.map(create));
  const lists = Buffer.concat(new Array(LISTINGS).fill(readFrame(GET_CHILDREN, root, false)));
  return {
    work: () => admin.call(lists, LISTINGS),
    cleanUp: () => writeAll(admin, paths.map(remove)),
  };
}

async function ephemerals({ fleet, root, size }) {
  const [owner] = await fleet.open(1);
  await writeAll(owner, childPaths(root, size, 5).map(createEphemeral));
  return { work: () => owner.close() };
}

export const SHAPES = { fanout, registry, sessions, watches, wide, ephemerals };
