import { expect, test } from 'vitest';
import { censusOf, growingTables } from '../../common/base/census.test-helper.ts';
import { Prng } from '../../common/base/prng.ts';
import { CreateMode, Op, Perm } from '../../common/protocol/constants.ts';
import type { Entry, Write } from './commands.test-helper.ts';
import { copyBySnapshot, Harness, type HarnessClient } from './harness.test-helper.ts';
import { Identities } from './identities.ts';
import { StateLoader } from './loader.ts';

const ROUNDS = 32;
const SLICES_PER_ROUND = 6;
const STEPS_PER_SLICE = 20;
const SLICE_BYTES = 65_536;
const ZNODES = 40;
const SESSIONS = 6;
const SIZES = [0, 10, 100, 3_000, 33_000];
const DATA = new Uint8Array(34_000);
/** These fill up to a limit of their own. */
const FILLING = /^(IdentitiesCache|LargeBlobs)$/;

/** Keeps few znodes and sessions, but uses no path, ACL, identity or session twice. */
class Churn {
  readonly harness = new Harness();
  private readonly random: Prng;
  private readonly clients: HarnessClient[];
  private readonly paths: string[] = [];
  private names = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
    this.clients = Array.from({ length: SESSIONS }, () => this.open());
  }

  /** Works during a snapshot. Every third one is abandoned, and the others are verified. */
  round(number: number): void {
    const { state, digest } = this.harness;
    const image = state.beginSnapshot();
    const loader = new StateLoader({ seed: [7, 8] });
    const copySlice = (): boolean => {
      const slice = image.next(SLICE_BYTES);
      if (slice !== null) loader.accept(slice.slice());
      return slice !== null;
    };
    for (let i = 0; i < SLICES_PER_ROUND; i++) {
      for (let j = 0; j < STEPS_PER_SLICE; j++) this.step();
      copySlice();
    }
    if (number % 3 === 0) image.end();
    else {
      while (copySlice());
      expect(new Harness(loader.finish()).digest).toBe(digest);
    }
    const shrinker = state.createShrinker({ stepWork: 1_000, isEager: true });
    while (shrinker.step()) this.step();
    // The state refers to its last command, so that is the same before each sample.
    this.clients[0]?.setData('/', '');
  }

  private step(): void {
    const { random, clients, paths } = this;
    const [session, znode] = [random.below(SESSIONS), random.below(ZNODES)];
    const client = clients[session] as HarnessClient;
    const old = paths[znode] ?? '/missing';
    const path = `/n${this.names++}`;
    const replace = (): void => {
      client.delete(old);
      client.send(this.creation(path));
      paths[znode] = path;
    };
    const rewrite = () =>
      client.send({ opcode: Op.setData, path: old, data: this.data(), version: -1 });
    const endSession = (): void => {
      if (random.chance(0.5)) client.close();
      else client.expire();
      clients[session] = this.open();
    };
    random.pick<() => unknown>([
      ...Array(4).fill(replace),
      ...Array(4).fill(rewrite),
      () => client.multi(this.creation(path), { opcode: Op.delete, path, version: -1 }),
      () => client.multi(this.creation(path), { opcode: Op.check, path, version: 7 }),
      () => client.setACL(old, this.acl()),
      () => client.attach(),
      endSession,
    ])();
  }

  private open(): HarnessClient {
    const client = this.harness.open();
    client.identities = Identities.none.with({ scheme: 'digest', id: `u${this.names++}:hash` });
    return client;
  }

  private creation(path: string): Write {
    const flags = this.random.pick([CreateMode.persistent, CreateMode.ephemeral]);
    return { opcode: Op.create, path, data: this.data(), flags, acl: this.acl() };
  }

  private data(): Uint8Array {
    return DATA.subarray(0, this.random.pick(SIZES) + this.random.below(8));
  }

  private acl(): Entry[] {
    return [
      { perms: Perm.all, scheme: 'world', id: 'anyone' },
      { perms: Perm.all, scheme: 'digest', id: `u${this.names++}:hash` },
    ];
  }
}

// A load rebuilds most tables, which would hide their growth. Others are carried by the snapshot.
test.each([
  { how: 'stays in memory', reloads: false },
  { how: 'is reloaded', reloads: true },
])('with bounded live data, no table grows in a state that $how', ({ reloads }) => {
  const churn = new Churn(1);
  const { harness } = churn;
  const samples = Array.from({ length: ROUNDS }, (_, round) => {
    if (reloads && round % 4 === 3) harness.state = copyBySnapshot(harness.state, SLICE_BYTES);
    churn.round(round);
    return censusOf(harness.state, FILLING);
  });
  expect(harness.state.tree.count).toBeGreaterThan(ZNODES / 4);
  expect(growingTables(samples, { entries: 16, bytes: 1_024 })).toEqual([]);
});
