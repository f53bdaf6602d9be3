// A follower that lags takes reads of small values, each followed by a write. The values have grown
// when the reads run, and the write keeps them from pausing. With a 256 MB heap, the follower must
// keep serving, and log why if it disconnects clients or rejects their reads.
// Usage: node test/platform/grown-reads.mjs [CASE...]
import assert from 'node:assert/strict';
import { Ensemble } from '../lib/ensemble.mjs';
import { emulatedLimit, statusMib } from '../lib/memory-limit.mjs';
import { chosenByArguments, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { Connection, Fields, OpCode } from '../lib/wire.mjs';

/** The container in which V8 picks this heap. It is emulated, and compared with the peak RSS. */
const CONTAINER_MIB = 512;
/**
 * A cut-off follower takes requests only until its sessions' leases end, within half a tick.
 * `srvr` reports them only until the election timeout. A busy machine must reach neither limit.
 */
const TIMEOUTS = { tickTime: 120_000, 'quoll.electionTimeoutMs': 60_000 };
const DISCONNECTED = 'output buffer limit exceeded by replies to reads that a write follows';
const REJECTED = 'read rejected: the reply exceeds its size limit';
/** A value up to 32 KiB is copied into each reply, and a larger one is shared. */
const [COPIED, LARGE] = [30_000, 1_000_000].map((bytes) => 'x'.repeat(bytes));

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const PATHS = times(80, (i) => `/v${i}`);
const read = (type, path) => [type, new Fields().text(path).flag(false).done()];

function multiRead(reads) {
  const body = new Fields();
  for (const [type, part] of reads) body.int(type).flag(false).int(-1).raw(part);
  return [OpCode.multiRead, body.int(-1).flag(true).int(-1).done()];
}

const growValue = (zk) => zk.set('/v0', LARGE);
/** A list of so few children is not cached, so each reply is a copy. */
const growList = (zk) => Promise.all(times(10, (i) => zk.create(`/v0/${i}${LARGE}`)));

const cases = {
  // Its replies share the tree's values, so they add no memory.
  'one-client': {
    clients: 1,
    logs: null,
    reads: PATHS.map((path) => read(OpCode.getData, path)),
    grow: (zk) => Promise.all(PATHS.map((path) => zk.set(path, LARGE))),
  },
  values: {
    clients: 60,
    reads: times(1_000, () => read(OpCode.getData, '/v0')),
    grow: (zk) => zk.set('/v0', COPIED),
  },
  'multi-read': {
    clients: 100,
    reads: [multiRead(times(15, () => read(OpCode.getData, '/v0')))],
    grow: growValue,
  },
  'keeper-multi-read': {
    clients: 100,
    isKeeper: true,
    logs: REJECTED,
    reads: [multiRead(times(60, () => read(OpCode.getData, '/v0')))],
    grow: growValue,
  },
  listing: { clients: 100, reads: [read(OpCode.getChildren, '/v0')], grow: growList },
  listings: {
    clients: 100,
    reads: times(50, () => read(OpCode.getChildren2, '/v0')),
    grow: growList,
  },
};

async function open(port, isKeeper) {
  const zk = await Connection.open(port);
  if (isKeeper) await zk.getData('/keeper/feature_flags');
  await zk.sync();
  return zk;
}

async function outgrow(ensemble, id, { clients, isKeeper, reads, grow }) {
  const writer = await open(ensemble.port(await ensemble.leader()));
  await Promise.all(PATHS.map((path) => writer.create(path)));
  const bystander = await open(ensemble.port(id));
  const readers = await Promise.all(times(clients, () => open(ensemble.port(id), isKeeper)));

  for (const other of ensemble.ids) ensemble.links.holdBoth(id, other);
  for (const zk of readers) {
    zk.socket.pause();
    // The sync makes the reads wait until the follower has caught up.
    zk.sync().catch(() => {});
    for (const [type, body] of reads) zk.send(type, body, () => {});
    zk.set('/', '').catch(() => {});
  }
  const outstanding = async () => /Outstanding: (\d+)/.exec(await ensemble.ask(id, 'srvr'))?.[1];
  const requests = clients * (reads.length + 2);
  await eventually('it has taken the writes', async () => (await outstanding()) === `${requests}`);
  await grow(writer);
  ensemble.links.heal();

  await eventually('it has run the reads', async () => (await outstanding()) === '0', 60_000);
  assert.equal((await bystander.set('/', '')).err, 0);
  for (const zk of [writer, bystander, ...readers]) zk.drop();
}

async function check(t, name) {
  const ensemble = await Ensemble.create(name, {
    size: 3,
    proxied: true,
    settings: { maxClientCnxns: 0, ...TIMEOUTS },
    wrapperOf: () => emulatedLimit(CONTAINER_MIB).wrapper,
  });
  try {
    await ensemble.startAll();
    const [id] = await ensemble.followers();
    await eventually('the follower serves', () => ensemble.roleOf(id));
    await outgrow(ensemble, id, cases[name]);
    const follower = ensemble.member(id);
    const peakMib = statusMib(follower.process.child.pid, 'VmHWM');
    t.diagnostic(`peak RSS ${peakMib} MiB`);
    assert.ok(peakMib < CONTAINER_MIB, `peak RSS is ${peakMib} MiB`);
    const { logs = DISCONNECTED } = cases[name];
    if (logs === null) assert.doesNotMatch(follower.log, /output buffer limit/);
    else await eventually('it logs the reason', () => follower.log.includes(logs));
  } finally {
    await ensemble.stopAll();
    ensemble.removeFiles();
  }
}

for (const name of chosenByArguments(Object.keys(cases))) {
  test(name, { timeout: 180_000 }, (t) => check(t, name));
}
