import { describe, expect, it } from 'vitest';
import { DiskError } from '../io/disk.ts';
import { silentLogger } from '../io/logger.ts';
import { SimClock } from '../io/memory/clock.ts';
import { SnapshotAbandonedError } from '../state/snapshot.ts';
import { State } from '../state/state.ts';
import { snapshotBaseOf } from './restart-cost.ts';
import { Snapshotter } from './snapshotter.ts';

/** A store that fails on demand, and otherwise reads the snapshot to its end. */
class Store {
  bytesSinceSnapshot = 0;
  readonly slots: number[] = [];
  error: Error | null = null;
  isSnapshotDue = () => false;

  async writeSnapshot(
    point: { slot: number },
    source: { next(maxBytes: number): Uint8Array | null },
  ): Promise<void> {
    if (this.error !== null) throw this.error;
    while (source.next(262_144) !== null) await Promise.resolve();
    this.slots.push(point.slot);
    this.bytesSinceSnapshot = 0;
  }
}

function setUp(onBacklog = (): void => {}): {
  state: State;
  store: Store;
  clock: SimClock;
  snapshotter: Snapshotter;
  fatal: Error[];
} {
  const store = new Store();
  const clock = new SimClock();
  const fatal: Error[] = [];
  const state = new State({ seed: [1, 2] });
  const snapshotter = new Snapshotter({
    state,
    storage: store,
    logger: silentLogger,
    clock,
    logBytesMax: 100,
    base: snapshotBaseOf(state, 0),
    onFatal: (error) => fatal.push(error),
    onBacklog,
  });
  return { state, store, clock, snapshotter, fatal };
}

const HASH = new Uint8Array(32);

it('a snapshot that a mass deletion has ended is no failure, and is written at the next slot', async () => {
  const { store, snapshotter, fatal } = setUp();
  store.error = new SnapshotAbandonedError();
  snapshotter.request();
  snapshotter.applied(1, HASH);
  await snapshotter.settled();
  expect([fatal, snapshotter.failed, snapshotter.isFailing]).toEqual([[], 0, false]);
  store.error = null;
  snapshotter.applied(2, HASH);
  await snapshotter.settled();
  expect(store.slots).toEqual([2]);
});

it('a repair that a mass deletion has ended is repeated although no slot follows', async () => {
  const { store, snapshotter } = setUp(() => {
    store.error = null;
    snapshotter.applied(2, HASH);
  });
  store.error = new SnapshotAbandonedError();
  snapshotter.requestRepair();
  snapshotter.applied(1, HASH);
  await snapshotter.settled();
  await snapshotter.settled();
  expect([store.slots, snapshotter.owesRepair]).toEqual([[2], false]);
});

describe('if a catch-up needs the memory of a snapshot', () => {
  /** Each snapshot ends when the test calls `finish`, unless it has been abandoned. */
  function catchingUp(cause: string) {
    const { state, store, snapshotter } = setUp(() => snapshotter.applied(2, HASH));
    const write = store.writeSnapshot.bind(store);
    let resume = (): void => {};
    store.writeSnapshot = (point, source) =>
      new Promise<void>((resolve) => (resume = resolve)).then(() => write(point, source));
    const finish = (): Promise<void> => {
      resume();
      return snapshotter.settled();
    };
    store.bytesSinceSnapshot = 1_000;
    store.isSnapshotDue = () => cause === 'the volume';
    if (cause === 'a backup') snapshotter.request();
    if (cause === 'a peer or a repair') snapshotter.requestRepair();
    Object.defineProperty(state, 'headroomBytes', { value: -1 });
    snapshotter.precedence.setTransferring(true);
    snapshotter.applied(1, HASH);
    return { store, snapshotter, precedence: snapshotter.precedence, finish };
  }

  it.each(['a backup', 'a peer or a repair'])('it waits for the second for %s', async (cause) => {
    const { store, precedence, finish } = catchingUp(cause);
    expect(precedence.makeRoom(false)).toBe(true);
    await finish();
    expect(precedence.makeRoom(false)).toBe(false);
    await finish();
    expect(store.slots).toEqual([2]);
  });

  it.each([
    ['the interval', false],
    ['a backup', true],
  ])('one for %s follows the transfer (needed for writes: %s)', async (cause, isNeeded) => {
    const { store, snapshotter, precedence, finish } = catchingUp(cause);
    expect(precedence.makeRoom(isNeeded)).toBe(true);
    await finish();
    expect([store.slots, snapshotter.isWriting]).toEqual([[], false]);
    precedence.setTransferring(false);
    await finish();
    expect(store.slots).toEqual([2]);
  });

  it('one that keeps the volume from filling is never abandoned', async () => {
    const { store, precedence, finish } = catchingUp('the volume');
    expect(precedence.makeRoom(true)).toBe(false);
    await finish();
    expect(store.slots).toEqual([1]);
  });
});

describe('snapshots', () => {
  it('follow after so many bytes of log, one at a time', async () => {
    const { store, snapshotter } = setUp();
    for (const [slot, bytes] of [
      [1, 99],
      [2, 100],
      [3, 150],
    ] as const) {
      store.bytesSinceSnapshot = bytes;
      snapshotter.applied(slot, HASH);
    }
    await snapshotter.finish(() => ({ slot: 3, hash: HASH }));
    expect(store.slots).toEqual([2, 3]);
  });

  it('are written at the next slot on request, then at the usual interval', async () => {
    const { store, snapshotter } = setUp();
    snapshotter.applied(1, HASH);
    snapshotter.request();
    snapshotter.applied(2, HASH);
    await snapshotter.settled();
    snapshotter.applied(3, HASH);
    await snapshotter.settled();
    expect(store.slots).toEqual([2]);
  });

  it('at shutdown use the slot reached after the running snapshot has ended', async () => {
    for (const [then, slots] of [
      [{ slot: 7, hash: HASH }, [5, 7]],
      // No snapshot can start in the middle of a slot.
      [null, [5]],
    ] as const) {
      const { store, snapshotter } = setUp();
      let now: { slot: number; hash: Uint8Array } | null = { slot: 5, hash: HASH };
      snapshotter.request();
      snapshotter.applied(5, HASH);
      const finished = snapshotter.finish(() => now);
      now = then;
      await finished;
      expect(store.slots).toEqual(slots);
    }
  });

  it('are not written at the end when nothing has come since the last', async () => {
    const { store, snapshotter } = setUp();
    await snapshotter.finish(() => ({ slot: 5, hash: HASH }));
    await snapshotter.finish(() => ({ slot: 5, hash: HASH }));
    expect(store.slots).toEqual([5]);
  });

  it('that find no space are tried again after as much log again', async () => {
    const { store, snapshotter, fatal } = setUp();
    store.error = new DiskError('ENOSPC', 'x', 'full');
    store.bytesSinceSnapshot = 100;
    snapshotter.applied(1, HASH);
    await snapshotter.finish(() => ({ slot: 0, hash: HASH }));
    expect(snapshotter.isFailing).toBe(true);
    store.error = null;
    store.bytesSinceSnapshot = 150;
    snapshotter.applied(2, HASH);
    await snapshotter.finish(() => ({ slot: 0, hash: HASH }));
    store.bytesSinceSnapshot = 200;
    snapshotter.applied(3, HASH);
    await snapshotter.finish(() => ({ slot: 0, hash: HASH }));
    expect([store.slots, snapshotter.failed, fatal]).toEqual([[3], 1, []]);
    expect(snapshotter.isFailing).toBe(false);
  });

  it('requested by a peer are retried only at long intervals while the disk is full', async () => {
    const { store, clock, snapshotter } = setUp();
    store.error = new DiskError('ENOSPC', 'x', 'full');
    for (let i = 0; i < 100; i++) {
      snapshotter.request();
      snapshotter.applied(1, HASH);
      await snapshotter.settled();
      clock.advance(100);
    }
    expect(snapshotter.failed).toBe(1);
    // The request is remembered until there is space.
    store.error = null;
    clock.advance(30_000);
    snapshotter.applied(2, HASH);
    await snapshotter.settled();
    snapshotter.applied(3, HASH);
    await snapshotter.settled();
    expect(store.slots).toEqual([2]);
  });

  it('that fail otherwise stop the process: what the disk holds is unknown', async () => {
    const { store, snapshotter, fatal } = setUp();
    store.error = new DiskError('EIO', 'x', 'broken');
    await snapshotter.finish(() => ({ slot: 1, hash: HASH }));
    expect(fatal).toEqual([store.error]);
  });
});
