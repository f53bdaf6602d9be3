import fc from 'fast-check';
import { expect, it } from 'vitest';
import { OUTPUT_ALLOWANCE_BYTES, OUTPUT_HIGH_WATER_BYTES } from '../../../common/base/limits.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { encoded } from '../keeper/keeper.test-helper.ts';
import { replies } from '../server.test-helper.ts';
import type { TestServer } from '../test-server.test-helper.ts';
import {
  create,
  family,
  get,
  limitReplies,
  list,
  serverAfter,
  set,
  times,
} from './large-replies.test-helper.ts';

const MIB = 2 ** 20;
const LIMIT = 3 * MIB;
const SHARED_LIST_BYTES_MIN = 16_384;
const THRESHOLDS = [
  SHARED_LIST_BYTES_MIN,
  OUTPUT_ALLOWANCE_BYTES,
  LIMIT / 4,
  OUTPUT_HIGH_WATER_BYTES,
  LIMIT / 2,
  (3 * LIMIT) / 4,
  LIMIT,
];
const SIZES = [100, ...THRESHOLDS.flatMap((bytes) => [0.95 * bytes, 1.05 * bytes])];
const PARTS = 40;
const WRITE = set('/');

/** Each kind of reply: the writes that give it a size, and its request. */
const KINDS = {
  copied: {
    grow: (bytes: number) => [set('/n', 'x'.repeat(bytes / PARTS))],
    read: encoded(
      Op.multiRead,
      times(PARTS, () => ({ type: Op.getData, request: { path: '/n', watch: false } })),
    ),
  },
  value: {
    grow: (bytes: number) => [set('/n', 'x'.repeat(Math.min(bytes, 1_000_000)))],
    read: get('/n'),
  },
  list: {
    grow: (bytes: number) => family('/n', PARTS, Math.ceil(bytes / PARTS)).slice(1),
    read: list('/n'),
  },
};

/** What only the connections' batches refer to, found without the server's own accounts. */
function heldBytes({ context, state }: TestServer): { buffers: number; orphans: number } {
  const owned = new Set([
    ...state.tree.arena.chunks.map(({ buffer }) => buffer),
    ...[...context.childLists.lists.values()].map(({ names }) => names.buffer),
  ]);
  const orphans = new Set<Uint8Array>();
  let buffers = 0;
  for (const { replies } of context.connections) {
    const { gathering, leaving, joined } = replies.output;
    let copied = joined?.at ?? 0;
    for (const batch of [gathering, leaving]) {
      copied += batch.writer?.at ?? 0;
      for (const { bytes, value } of batch.shared ?? []) {
        if (value === undefined) copied += bytes.length;
        else if (!owned.has(bytes.buffer)) orphans.add(bytes);
      }
    }
    buffers += Math.max(copied - OUTPUT_ALLOWANCE_BYTES, 0);
  }
  return { buffers, orphans: [...orphans].reduce((sum, body) => sum + body.length, 0) };
}

const scenario = fc.record({
  kind: fc.constantFrom(...Object.keys(KINDS)),
  bytes: fc.constantFrom(...SIZES),
  /** The replies get their size only after their requests have arrived. */
  grows: fc.boolean(),
  /** Each client reads another version. */
  changes: fc.boolean(),
  arrivesTogether: fc.boolean(),
  clients: fc.array(
    fc.record({
      reading: fc.constantFrom('promptly', 'slowly', 'never'),
      requests: fc.array(fc.constantFrom('read', 'write'), { minLength: 1, maxLength: 5 }),
    }),
    { minLength: 8, maxLength: 20 },
  ),
});

/** Random clients are rarely alike enough to fill the memory all in one way. */
const bursts = SIZES.map((bytes) => [
  {
    kind: 'copied',
    bytes,
    grows: false,
    changes: false,
    arrivesTogether: true,
    clients: times(16, () => ({ reading: 'promptly', requests: ['write', 'read', 'write'] })),
  },
]);

/** The newest child has a short name, so its length says little about the size of the list. */
const unevenNames = [
  {
    kind: 'list',
    bytes: 0.95 * LIMIT,
    grows: false,
    changes: true,
    arrivesTogether: false,
    clients: times(8, () => ({ reading: 'slowly', requests: ['read'] })),
  },
];

it('replies of any size stay within their memory, and clients that read get them all', () => {
  const property = fc.property(scenario, (given) => {
    const { bytes, grows, changes, arrivesTogether, clients } = given;
    const { grow, read } = KINDS[given.kind];
    const server = serverAfter(
      ...['/n', '/n/a', '/n/a/b'].map((path) => create(path)),
      ...(grows ? [] : grow(bytes)),
    );
    const memory = limitReplies(server, LIMIT);
    // These clients send no pings, and no expiry may free the memory of a stalled one.
    Object.assign(server.context.limits, { maxSessionTimeoutMs: 600_000 });
    const writer = server.client(600_000);
    const peers = clients.map(() => server.client(600_000));

    let peakBytes = 0;
    for (const { replies } of server.context.connections) {
      const { finishFrame } = replies;
      replies.finishFrame = (...args) => {
        finishFrame.apply(replies, args);
        peakBytes = Math.max(peakBytes, heldBytes(server).buffers);
      };
    }
    // A write makes orphans at once, and their readers are closed at the end of its turn.
    const settle = () => {
      server.clock.settle();
      const { buffers, orphans } = heldBytes(server);
      expect(memory.bytes).toBeGreaterThanOrEqual(orphans);
      peakBytes = Math.max(peakBytes, buffers + orphans);
    };

    server.log.automatic = !arrivesTogether && !grows;
    if (grows) server.exchange(writer, ...grow(bytes));
    for (const [i, { reading, requests }] of clients.entries()) {
      if (changes && given.kind === 'list')
        writer.send(create(`/n/${`${i}`.padEnd(bytes / PARTS / 2, '_')}`));
      else if (changes) writer.send(grow(bytes)[0]);
      peers[i].reading = reading === 'promptly';
      peers[i].send(Buffer.concat(requests.map((kind) => (kind === 'read' ? read : WRITE))));
      if (!arrivesTogether) settle();
    }
    settle();
    server.log.automatic = true;
    server.log.finish();

    const readers = peers.filter((_, i) => clients[i].reading !== 'never');
    const connections = [...server.context.connections];
    const owesReaders = () =>
      connections.some(
        (one) =>
          readers.some((peer) => peer.handler === one && !peer.closed) &&
          (one.outstanding > 0 || one.unsentBytes > 0 || one.wait !== null),
      );
    for (let ms = 0; ms === 0 || (ms < 590_000 && owesReaders()); ms += 50) {
      server.clock.advance(50);
      for (const peer of readers.filter(({ reading, closed }) => !reading && !closed)) {
        peer.resumeReading();
        peer.reading = false;
      }
      settle();
    }

    const largestBytes = 1.3 * bytes + 10_000;
    expect(peakBytes).toBeLessThanOrEqual(2 * LIMIT + largestBytes);
    for (const [i, { reading, requests }] of clients.entries()) {
      if (reading === 'never' || (grows && peers[i].closed)) continue;
      expect(replies(peers[i]).map(({ err }) => err)).toEqual(requests.map(() => Err.ok));
    }
    for (const peer of peers) peer.hangUp();
    settle();
    expect([memory.bytes, memory.promisedBytes, memory.isScarce]).toEqual([0, 0, false]);
  });
  fc.assert(property, { numRuns: 70, examples: [...bursts, unevenNames] });
});
