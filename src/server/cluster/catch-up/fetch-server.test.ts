import { expect, test, vi } from 'vitest';
import { OBSERVER_FETCHES_MAX } from '../../../common/base/limits.ts';
import { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import type { BallotRange } from '../../../core/paxos/ballot-ranges.ts';
import { testCrc } from '../../../core/paxos/chain.test-helper.ts';
import { type Entry, EntryKind } from '../../../core/paxos/entry.ts';
import { recordBytesOf } from '../../storage/log/log-size.ts';
import { takePeerHistory } from '../admission/history.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import type { Greeting } from '../transport/hello.ts';
import type { Acceptance, PeerListener } from '../transport/listener.ts';
import { type FetchSource, serveFetches } from './fetch-server.ts';

const HASH = new Uint8Array(32);

function entryAt(slot: number): Entry {
  const body = new Uint8Array(1);
  return {
    slot,
    round: 1,
    replica: 1,
    kind: EntryKind.batch,
    body,
    crc: testCrc(body),
    hash: HASH,
  };
}

function requestFor(slot: number): Reader {
  const request = new Writer();
  request.f64(slot);
  return new Reader(request.written());
}

/** A member with the given log and snapshot, and the types of the frames that it sends. */
class Bench {
  readonly frames: number[] = [];
  written = 0;
  /** Earlier entries are kept only as history. */
  firstRecentSlot = 0;
  hello: Partial<Greeting> = {};
  /** The last slot that the receiver may get. */
  lastSlot = Number.POSITIVE_INFINITY;
  opened = 0;
  /** The slots at which reads of the log began. */
  readonly reads: number[] = [];
  /** How often the whole snapshot was read for verification. */
  verified = 0;
  /** Slots that are decided as soon as the log is read. */
  decidesWhileReading = 0;
  decidedLate = 0;
  readonly clock: SimClock = new SimClock();
  /** Bytes that the receiver has not read yet. */
  bufferedBytes = 0;
  isEnded = false;
  anchor: { slot: number; hash: Uint8Array } | null = null;
  readonly ballots: BallotRange[] = [];
  /** The payload of the latest `entries` frame. */
  payload = new Writer();
  /** The payloads of the `backlog` frames. */
  readonly backlogs: Writer[] = [];
  readonly source: FetchSource;
  private accepts: Acceptance = () => '';
  private end: () => void = () => {};

  constructor(readable: readonly number[], snapshotSlot: number, decidedSlot: number) {
    const read = async (_: Uint8Array, at: number) => 10 - at;
    const bench = this;
    this.source = {
      clock: this.clock,
      idleMs: 120_000,
      beginning: { slot: 0, hash: HASH },
      get decidedSlot() {
        return decidedSlot + bench.decidedLate;
      },
      readLog: async (slot) => {
        bench.reads.push(slot);
        bench.decidedLate = bench.decidesWhileReading;
        const entries = readable.filter((each) => each >= slot).map(entryAt);
        return entries[0]?.slot === slot ? entries : null;
      },
      lastSlotFor: () => this.lastSlot,
      historyBytes: 0,
      logBytes: () => 0,
      bytesAppended: 0,
      newestSnapshotBytes: 10,
      newestSnapshotSlot: snapshotSlot,
      stateBytes: 10,
      isOld: (slot) => slot <= this.firstRecentSlot,
      isPinnedFor: () => false,
      isForeignTo: () => false,
      onSnapshot: () => {},
      pinLog: () => () => {},
      advancePin: () => {},
      baseAt: () => null,
      openNewestSnapshot: async () => {
        this.opened++;
        const close = async () => void this.opened--;
        const isIntact = async () => ++this.verified > 0;
        return { slot: snapshotSlot, hash: HASH, zxid: 1, bytes: 10, read, isIntact, close };
      },
      ensureSnapshot: (need) => {
        if (need === 'repair') this.written++;
      },
      anchorUpTo: () => this.anchor,
      notes: { ballots: this.ballots, openingUpTo: () => null },
    };
    const listener = {
      serve: (_: number, accepts: Acceptance) => {
        this.accepts = accepts;
      },
    };
    serveFetches(listener as unknown as PeerListener, this.source, silentLogger);
  }

  async fetch(slot: number): Promise<void> {
    const done = new Promise<void>((resolve) => {
      this.end = resolve;
    });
    this.accept().onFrame(FrameType.fetch, requestFor(slot));
    await done;
  }

  accept(): FrameHandler {
    const bench = this;
    const stream = {
      get bufferedBytes() {
        return bench.bufferedBytes;
      },
      begin: (type: number) => {
        this.frames.push(type);
        const writer = new Writer();
        if (type === FrameType.entries) this.payload = writer;
        if (type === FrameType.backlog) this.backlogs.push(writer);
        return writer;
      },
      end: () => {},
      finish: () => this.end(),
      drop: () => stream.destroy(),
      destroy: () => {
        this.isEnded = true;
        if (typeof handler === 'object') handler?.onClose();
        this.end();
      },
    };
    const handler = this.accepts(
      { serverId: 2, ...this.hello } as Greeting,
      stream as unknown as FrameStream,
    );
    if (handler === null || typeof handler === 'string') throw new Error(`${handler}`);
    return handler;
  }
}

test('a receiver that gets no entries gets an anchor to compare its history with', async () => {
  const [ahead, behind] = [new Bench([5], 4, 5), new Bench([5], 4, 5)];
  ahead.anchor = behind.anchor = entryAt(2);
  await ahead.fetch(9);
  await behind.fetch(3);
  expect(ahead.frames).toEqual([FrameType.entries, FrameType.fetchEnd]);
  expect(behind.frames.slice(0, 2)).toEqual([FrameType.entries, FrameType.snapshot]);
});

test('a receiver gets no snapshot from after the last slot that it may have', async () => {
  const bench = new Bench([], 9, 5);
  bench.lastSlot = 5;
  await bench.fetch(3);
  expect([bench.frames, bench.opened]).toEqual([[FrameType.fetchEnd], 0]);
  const level = new Bench([], 5, 5);
  level.lastSlot = 5;
  await level.fetch(3);
  expect(level.frames).toContain(FrameType.snapshotChunk);
});

test('a receiver gets no entry after the last slot that it may have', async () => {
  const sent = async (bench: Bench) => {
    await bench.fetch(3);
    return bench.payload.written();
  };
  const limited = new Bench([2, 3, 4, 5], 1, 5);
  limited.lastSlot = 4;
  expect(await sent(limited)).toEqual(await sent(new Bench([2, 3, 4], 1, 4)));
  expect(limited.reads).toContain(3);
});

test('a server that began with a snapshot and knows no anchor sends its ballot ranges', async () => {
  const bench = new Bench([5], 4, 5);
  bench.ballots.push({ first: 1, last: 5, round: 3, replica: 2 });
  await bench.fetch(3);
  expect(bench.frames.slice(0, 2)).toEqual([FrameType.entries, FrameType.snapshot]);
  expect(takePeerHistory(new Reader(bench.payload.written()))).toEqual({
    anchor: { slot: 0, hash: HASH },
    ballots: bench.ballots,
    opening: null,
  });
});

test('only the latest 128 ballot ranges of a peer are read', async () => {
  const bench = new Bench([5], 4, 5);
  for (let i = 1; i <= 1_000; i++) bench.ballots.push({ first: i, last: i, round: i, replica: 2 });
  await bench.fetch(3);
  const { ballots, opening } = takePeerHistory(new Reader(bench.payload.written()));
  expect([ballots, opening]).toEqual([bench.ballots.slice(-128), null]);
});

test('entries are sent as far as the log reaches back', async () => {
  const bench = new Bench([3, 4, 5], 2, 5);
  await bench.fetch(4);
  expect(bench.frames).toEqual([FrameType.entries, FrameType.fetchEnd]);
});

const { backlog, entries, snapshot, snapshotChunk, fetchEnd } = FrameType;
const SNAPSHOT = [snapshot, snapshotChunk, fetchEnd];

test.each([
  ['a comparison of histories', {}, 4, [entries, fetchEnd]],
  [
    'a server without clients',
    { readsBacklog: true, prefersSnapshot: true },
    3,
    [backlog, ...SNAPSHOT],
  ],
  ['a server without history', { readsBacklog: true }, 3, [backlog, ...SNAPSHOT]],
  ['an empty server', { readsBacklog: true }, 1, [backlog, ...SNAPSHOT]],
  [
    'a server with history',
    { readsBacklog: true, wantsHistory: true },
    2,
    [backlog, entries, fetchEnd],
  ],
])('what a sender with history sends to %s', async (_, hello, slot, frames) => {
  const bench = new Bench([1, 2, 3, 4, 5], 4, 5);
  Object.assign(bench, { hello, firstRecentSlot: 3 });
  await bench.fetch(slot);
  expect(bench.frames).toEqual(frames);
});

test('a receiver that asks for the log alone is only told of the snapshot', async () => {
  const bench = new Bench([5], 4, 5);
  bench.hello = { wantsHistory: true };
  await bench.fetch(3);
  expect([bench.frames, bench.opened]).toEqual([[snapshot, fetchEnd], 0]);
});

/** An undecided entry can still be replaced, so sending it could give a slot two values. */
test('what was read before it was decided is read again', async () => {
  const bench = new Bench([3, 4, 5], 2, 4);
  bench.decidesWhileReading = 1;
  await bench.fetch(4);
  expect(bench.frames).toEqual([FrameType.entries, FrameType.entries, FrameType.fetchEnd]);
});

/** The history has no index, so each such read would scan its segment from the start. */
test('only the first anchor of a transfer is read from the log', async () => {
  const bench = new Bench([3, 4, 5], 2, 4);
  bench.decidesWhileReading = 1;
  await bench.fetch(4);
  expect(bench.reads).toEqual([3, 4, 5]);
});

test('a snapshot is sent if the log does not reach back far enough', async () => {
  const bench = new Bench([5], 4, 5);
  await bench.fetch(3);
  expect(bench.frames).toEqual(SNAPSHOT);
  expect([bench.opened, bench.written]).toEqual([0, 0]);
});

/**
 * Slot 303 is corrupt and covered by the snapshot at 303, which all peers have reached already.
 * They cannot get slot 304, so the leader has no quorum, and no write would trigger a new snapshot.
 */
test('a snapshot is written when neither the log nor the newest one helps', async () => {
  const bench = new Bench([304], 303, 304);
  await bench.fetch(304);
  expect(bench.frames).toEqual([FrameType.fetchEnd]);
  expect([bench.opened, bench.written]).toEqual([0, 1]);
});

/** A member with a full disk asks ten times a second, and reading a snapshot takes seconds. */
test('a snapshot that is requested repeatedly is verified once', async () => {
  const bench = new Bench([5], 4, 5);
  await bench.fetch(3);
  expect(bench.verified).toBe(0);
  for (let i = 0; i < 5; i++) await bench.fetch(3);
  expect(bench.verified).toBe(1);
});

test('a receiver that reads nothing for two minutes is disconnected, and the snapshot released', async () => {
  const bench = new Bench([5], 4, 5);
  bench.bufferedBytes = 5_000_000;
  const done = bench.fetch(3);
  await expect.poll(() => bench.frames, { timeout: 30_000 }).toContain(FrameType.snapshotChunk);
  bench.clock.advance(119_000);
  expect([bench.isEnded, bench.opened]).toEqual([false, 1]);
  bench.clock.advance(1_000);
  await done;
  await expect.poll(() => bench.opened, { timeout: 30_000 }).toBe(0);
  expect(bench.isEnded).toBe(true);
});

test('a receiver that sends no request is disconnected too', () => {
  const bench = new Bench([5], 4, 5);
  bench.accept();
  bench.clock.advance(120_000);
  expect(bench.isEnded).toBe(true);
});

const MIB = 2 ** 20;
/** The log that a snapshot of 10 bytes is worth. */
const COST = 2 * MIB + 15;
const RECORD_BYTES = recordBytesOf([entryAt(1)]);
const upTo = (last: number) => Array.from({ length: last }, (_, i) => i + 1);
const turn = () => new Promise(setImmediate);

test('only so many dynamic observers fetch at once, which does not hinder a member', () => {
  const bench = new Bench([5], 4, 5);
  bench.hello = { serverId: 1_000, line: '' };
  const [first] = upTo(OBSERVER_FETCHES_MAX).map(() => bench.accept());
  expect(() => bench.accept()).toThrow('too many observers');
  first.onClose();
  bench.accept();
  bench.hello = {};
  expect(bench.accept()).toBeDefined();
});

test.each([[[FrameType.fetchEnd]], [[FrameType.fetch, FrameType.fetch]]])(
  'a receiver that sends the frames %j is disconnected',
  (types) => {
    const bench = new Bench([4, 5], 4, 5);
    const handler = bench.accept();
    for (const type of types) handler.onFrame(type, requestFor(5));
    expect(bench.isEnded).toBe(true);
  },
);

test.each([
  ['is ahead', 9, false, [5], [entries, fetchEnd]],
  ['is at other addresses than the volume was', 5, true, [4], [entries, fetchEnd]],
  ['needs a snapshot', 3, false, [2], [entries, ...SNAPSHOT]],
  ['gets entries', 5, false, [], [entries, fetchEnd]],
])('the anchor for a receiver that %s', async (_, slot, isForeign, anchors, frames) => {
  const bench = new Bench([4, 5], 4, 5);
  const anchorUpTo = vi.fn(entryAt);
  Object.assign(bench.source, { anchorUpTo, isForeignTo: () => isForeign });
  await bench.fetch(slot);
  expect([anchorUpTo.mock.calls.flat(), bench.frames]).toEqual([anchors, frames]);
});

test('an empty receiver gets the log from its beginning, or nothing to compare', async () => {
  const [full, empty] = [new Bench([1, 2], 0, 2), new Bench([], 0, 0)];
  for (const bench of [full, empty]) {
    bench.ballots.push({ first: 1, last: 2, round: 1, replica: 1 });
    await bench.fetch(1);
  }
  expect([full.frames, empty.frames]).toEqual([[entries, fetchEnd], [fetchEnd]]);
  // Entries are compared by their hashes, so they travel without the ballot ranges.
  expect(takePeerHistory(new Reader(full.payload.written())).ballots).toEqual([]);
});

const OPENING = { slot: 2, hash: HASH };

test.each([
  [{ ballots: [], openingUpTo: () => OPENING }, OPENING],
  [undefined, null],
])(
  "an anchor comes with its leader's first entry, if the sender has notes",
  async (notes, opening) => {
    const bench = new Bench([5], 4, 5);
    Object.assign(bench.source, { notes, anchorUpTo: entryAt });
    await bench.fetch(9);
    expect(bench.frames).toEqual([entries, fetchEnd]);
    expect(takePeerHistory(new Reader(bench.payload.written())).opening).toEqual(opening);
  },
);

test('a snapshot of the very slot that is asked for replaces an unreadable entry', async () => {
  const bench = new Bench([3], 4, 5);
  await bench.fetch(4);
  expect(bench.frames).toEqual(SNAPSHOT);
});

test('a read beyond the end of the log ends the transfer without an error', async () => {
  const bench = new Bench([], 4, 5);
  bench.source.readLog = async (slot) => (slot === 4 ? [entryAt(4)] : []);
  await bench.fetch(5);
  expect([bench.frames, bench.isEnded]).toEqual([[fetchEnd], false]);
});

test('history that a receiver may not have is not read', async () => {
  const bench = new Bench(upTo(5), 4, 5);
  bench.firstRecentSlot = 3;
  await bench.fetch(3);
  expect(bench.reads).toEqual([]);
});

test('a sender without a snapshot writes one', async () => {
  const bench = new Bench([5], 4, 5);
  bench.source.openNewestSnapshot = async () => null;
  await bench.fetch(3);
  expect([bench.frames, bench.written]).toEqual([[fetchEnd], 1]);
});

/** Changes every handle that the bench opens. */
function changeSnapshot(bench: Bench, change: object): void {
  const { openNewestSnapshot } = bench.source;
  bench.source.openNewestSnapshot = async () => Object.assign(await openNewestSnapshot(), change);
}

test.each([
  [true, 0],
  [false, 1],
])(
  'a snapshot that is requested again and is intact: %s, is replaced %i times',
  async (isIntact, count) => {
    const bench = new Bench([5], 4, 5);
    changeSnapshot(bench, { isIntact: async () => isIntact });
    for (let i = 0; i < 2; i++) await bench.fetch(3);
    expect(bench.written).toBe(count);
  },
);

test.each([
  ['would save more than it costs', 14, {}, true, 1],
  ['would save as much as it costs', 15, {}, true, 0],
  ['would save enough beside the newest one', 10, { newestSnapshotSlot: 13 }, true, 1],
  ['would save too little beside the newest one', 10, { newestSnapshotSlot: 14 }, true, 0],
  ['would empty a change buffer that the log fills', 14, { historyBytes: 6 * MIB }, true, 1],
  ['would empty a larger change buffer', 14, { historyBytes: 6 * MIB + 1 }, true, 0],
  ['would go to a foreign ensemble', 14, { isForeignTo: () => true }, true, 0],
  ['is not urgent', 14, {}, false, 0],
])('whether a snapshot is prepared that %s', async (_, slot, change, isUrgent, count) => {
  const bench = new Bench(upTo(20), 4, 20);
  const ensureSnapshot = vi.fn();
  const logBytes = (from: number, to: number) => (to - from) * MIB;
  Object.assign(bench.source, { ensureSnapshot, logBytes, stateBytes: 2 * MIB }, change);
  bench.hello = { isUrgent, wantsHistory: true };
  await bench.fetch(slot);
  expect(ensureSnapshot.mock.calls).toEqual(Array(count).fill(['saves-time']));
});

const LOG = [entries, fetchEnd];
const ANCHORED = [entries, ...SNAPSHOT];
const LONG_LOG = { slot: 5, bytes: COST, historyBytes: 0, prefersSnapshot: true };

test.each([
  ['lacks a log that is worth a snapshot', {}, ANCHORED],
  ['lacks one byte less', { bytes: COST - 1 }, LOG],
  ['has clients', { prefersSnapshot: false }, LOG],
  ['has missed a whole change buffer', { historyBytes: COST }, ANCHORED],
  ['has missed less', { historyBytes: COST + 1 }, LOG],
  ['is empty', { slot: 1, historyBytes: COST + 1 }, SNAPSHOT],
  ['has only joined', { slot: 2, historyBytes: COST + 1 }, ANCHORED],
  ['has two entries', { slot: 3, historyBytes: COST + 1 }, LOG],
])('the cheaper transfer for a receiver that %s', async (_, change, frames) => {
  const { slot, bytes, historyBytes, prefersSnapshot } = { ...LONG_LOG, ...change };
  const bench = new Bench(upTo(9), 8, 9);
  const logBytes = (from: number) => (from === slot ? bytes : 0);
  Object.assign(bench.source, { logBytes, historyBytes });
  bench.hello = { prefersSnapshot };
  await bench.fetch(slot);
  expect([bench.frames, bench.opened]).toEqual([frames, 0]);
});

test.each([
  ['is not opened for a short log', 2 * MIB - 1, 0],
  ['does not keep a long log from being sent', COST, 1],
])('an unreadable snapshot %s', async (_, bytes, opens) => {
  const bench = new Bench(upTo(9), 8, 9);
  const openNewestSnapshot = vi.fn(() => Promise.reject(new Error('EIO')));
  Object.assign(bench.source, { logBytes: () => bytes, openNewestSnapshot });
  bench.hello = { prefersSnapshot: true };
  await bench.fetch(5);
  expect([bench.frames, openNewestSnapshot.mock.calls.length]).toEqual([LOG, opens]);
});

/** Sends slots 1 to 3 one by one. While it reads a slot, the log grows by `growth[slot]` bytes. */
function slotBySlot(logBytes: (from: number) => number, growth: Record<number, number> = {}) {
  const bench = new Bench([], 3, 3);
  const source = Object.assign(bench.source, { logBytes, bytesAppended: 5_000 });
  source.readLog = async (slot) => {
    bench.reads.push(slot);
    source.bytesAppended += growth[slot] ?? 0;
    return [entryAt(slot)];
  };
  return bench;
}

test('a transfer that has begun with the log does not change to a cheaper snapshot', async () => {
  const bench = slotBySlot((from) => (from === 1 ? 0 : COST));
  bench.hello = { prefersSnapshot: true };
  await bench.fetch(1);
  expect(bench.frames).toEqual([entries, entries, ...LOG]);
});

test.each([
  [1_000, [1_000, 1_000 - RECORD_BYTES, 1_007 - 2 * RECORD_BYTES]],
  [0, [0, 0, 0]],
])(
  'a backlog that is estimated at %i bytes follows what is sent and written',
  async (bytes, expected) => {
    const bench = slotBySlot(() => bytes, { 2: 7 });
    bench.hello = { readsBacklog: true };
    await bench.fetch(1);
    expect(bench.backlogs.map((writer) => new Reader(writer.written()).f64())).toEqual(expected);
  },
);

test.each([
  [COST - 1, [entries, entries, ...LOG]],
  [COST, [entries, entries, ...SNAPSHOT]],
])('a pinned log for a receiver that falls %i bytes behind its best', async (lostBytes, frames) => {
  const bench = slotBySlot(() => 1_000, { 2: lostBytes + RECORD_BYTES });
  Object.assign(bench.source, { isOld: () => true, isPinnedFor: () => true });
  await bench.fetch(1);
  expect(bench.frames).toEqual(frames);
});

test.each([
  ['log', 0, entries],
  ['snapshot', 3, snapshotChunk],
])('no more of the %s is sent after the receiver has gone', async (_, firstRecentSlot, type) => {
  const bench = Object.assign(
    slotBySlot(() => 0),
    { firstRecentSlot, bufferedBytes: 5_000_000 },
  );
  changeSnapshot(bench, { read: async () => 1 });
  const handler = bench.accept();
  handler.onFrame(FrameType.fetch, requestFor(1));
  await turn();
  handler.onClose();
  await turn();
  expect(bench.frames.filter((one) => one === type)).toHaveLength(1);
  // No timer is left that would end the connection again.
  bench.clock.advance(120_000);
  expect(bench.isEnded).toBe(false);
});
