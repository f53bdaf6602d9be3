import { expect, test } from 'vitest';
import { Reader } from '../../base/reader.ts';
import { Writer } from '../../base/writer.ts';
import { silentLogger } from '../../io/logger.ts';
import { SimClock } from '../../io/memory/clock.ts';
import type { BallotRange } from '../../paxos/ballot-ranges.ts';
import { type Entry, EntryKind } from '../../paxos/entry.ts';
import { testCrc } from '../../paxos/testing/chain.ts';
import { type FrameHandler, type FrameStream, FrameType } from '../transport/frames.ts';
import type { Greeting } from '../transport/hello.ts';
import type { Acceptance, PeerListener } from '../transport/listener.ts';
import { type FetchSource, serveFetches } from './fetch-server.ts';
import { takePeerHistory } from './incoming-transfer.ts';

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

/** A member with the given log and snapshot, and the types of the frames that it sends. */
class Bench {
  readonly frames: number[] = [];
  written = 0;
  /** Earlier entries are kept only as history. */
  firstRecentSlot = 0;
  hello: Partial<Greeting> = {};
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
  private readonly source: FetchSource;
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
    serveFetches(listener as unknown as PeerListener, this.source, () => null, silentLogger);
  }

  async fetch(slot: number): Promise<void> {
    const request = new Writer();
    request.f64(slot);
    const done = new Promise<void>((resolve) => {
      this.end = resolve;
    });
    this.accept().onFrame(FrameType.fetch, new Reader(request.written()));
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
        if (type !== FrameType.entries) return new Writer();
        this.payload = new Writer();
        return this.payload;
      },
      end: () => {},
      finish: () => this.end(),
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
  ['version 0.7.0', {}, 3, SNAPSHOT],
  ['version 0.7.0 without clients', { prefersSnapshot: true }, 3, SNAPSHOT],
  ['version 0.7.0 that lacks only recent entries', {}, 4, [entries, fetchEnd]],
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
