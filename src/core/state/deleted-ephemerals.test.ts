import { describe, expect, it } from 'vitest';
import { Reader } from '../../common/base/reader.ts';
import { CreateMode, Op } from '../../common/protocol/constants.ts';
import { CommandKind } from './command.ts';
import { encodeCommand, encodeWrite } from './commands.test-helper.ts';
import { copyBySnapshot, Harness, type HarnessClient } from './harness.test-helper.ts';
import { StateLoader } from './loader.ts';
import type { ApplyOutcome } from './outcome.ts';
import { SnapshotAbandonedError } from './snapshot.ts';
import { State } from './state.ts';

const MIB = 2 ** 20;
const SEED = [1, 2] as const;
const PER_MULTI = 1_000;

function leak(client: HarnessClient, path: string, count: number): void {
  const create = { opcode: Op.create, path, data: '', flags: CreateMode.ephemeralSequential };
  for (let left = count; left > 0; left -= PER_MULTI)
    client.multi(...Array(Math.min(left, PER_MULTI)).fill(create));
}

/** Unlike the harness, this leaves the outcome as the applier gets it. */
function expire({ state }: Harness, { high, low, generation }: HarnessClient): ApplyOutcome {
  const kind = CommandKind.expireSession;
  return state.apply(new Reader(encodeCommand({ kind, high, low, generation })));
}

/** The approximate size of everything that `root` reaches, on and off the heap. */
function reachableBytes(root: object): number {
  const seen = new Set<unknown>([root]);
  let bytes = 0;
  for (const value of seen) {
    if (value instanceof ArrayBuffer) bytes += value.byteLength;
    let parts: unknown[] = Object.values(
      ArrayBuffer.isView(value) ? [value.buffer] : (value as object),
    );
    if (value instanceof Map || value instanceof Set) parts = [...value.entries()].flat();
    bytes += 8 * parts.length;
    for (const part of parts) if (typeof part === 'object' && part !== null) seen.add(part);
  }
  return bytes;
}

describe('the end of a session', () => {
  it.each([
    ['short paths', '/p', 'n'],
    ['a long parent', `/${'p'.repeat(1_000)}`, 'n'],
    ['a very long parent', `/${'p'.repeat(2_000)}`, 'n'],
    ['long names', '/p', 'n'.repeat(3_000)],
  ])('takes no memory for each ephemeral, with %s', (_, parent, name) => {
    const h = new Harness();
    const c = h.open();
    c.create(parent);
    leak(c, `${parent}/${name}`, 3_000);
    // A small command releases the buffers of the last multi.
    h.open();
    const before = reachableBytes(h.state);
    const { changes } = expire(h, c);
    expect(changes.count).toBe(3_000);
    for (const i of [0, 1, 2_999, 7])
      expect(changes.path(i)).toBe(`${parent}/${name}${`${i}`.padStart(10, '0')}`);
    expect(reachableBytes(h.state) - before).toBeLessThan(8_192);
  });

  it('reports the ACL of each ephemeral and of its parent', () => {
    const h = new Harness();
    const c = h.open();
    const acl = (perms: number) => [{ perms, scheme: 'world', id: 'anyone' }];
    c.create('/p', '', 0, acl(13));
    c.create('/p/a', '', CreateMode.ephemeral, acl(1));
    c.create('/b', '', CreateMode.ephemeral, acl(2));
    const { changes } = expire(h, c);
    const perms = [0, 1].map((i) => [changes.acl(i).anyonePerms, changes.parentAcl(i).anyonePerms]);
    expect(perms).toEqual([
      [1, 13],
      [2, 31],
    ]);
  });

  it('keeps its paths through a trial and the shrinker, until its entry is applied', () => {
    const h = new Harness();
    const [c, other] = [h.open(), h.open()];
    leak(other, '/gone', 100);
    c.create('/p');
    c.create('/p/a', 'x'.repeat(1_000_000), CreateMode.ephemeral);
    other.close();
    const shrinker = h.state.createShrinker({ stepWork: 1, isEager: true });
    shrinker.step();
    const { changes } = expire(h, c);
    const before = h.state.bytesUsed;
    const body = encodeWrite({ opcode: Op.create, path: '/p/b', data: '', flags: 0 });
    const trial = { opcode: Op.create, body, session: c, identities: c.identities, flags: 0 };
    expect(h.state.failureOf(trial)).toBeNull();
    for (let i = 0; i < 1_000; i++) shrinker.step();
    expect(changes.path(0)).toBe('/p/a');
    h.state.applied(1);
    expect(h.state.bytesUsed).toBeLessThan(before - 900_000);
    expect(shrinker.isBlocked).toBe(false);
    expect(new Harness(copyBySnapshot(h.state)).digest).toBe(h.digest);
  });
});

describe('a snapshot in progress', () => {
  /** 40,000 ephemerals take about 5.5 MiB, and so do their saved rows. */
  function start(maxBytes: number, sessions: number) {
    const h = new Harness(new State({ seed: SEED, maxBytes }));
    const clients = Array.from({ length: sessions }, () => h.open());
    for (const client of clients) leak(client, '/n', 40_000 / sessions);
    return { h, clients, digest: h.digest, snapshot: h.state.beginSnapshot() };
  }

  it.each([1, 40])('is abandoned if %i sessions of a full tree end', (sessions) => {
    const { h, clients, snapshot } = start(5.5 * MIB, sessions);
    const { rows } = h.state.tree;
    const stop = rows.stopSnapshot.bind(rows);
    let peakBytes = 0;
    rows.stopSnapshot = () => {
      peakBytes = h.state.bytesUsed;
      stop();
    };
    for (const client of clients) expire(h, client);
    expect(() => snapshot.next(MIB)).toThrow(SnapshotAbandonedError);
    expect(peakBytes).toBeLessThan(9.6 * MIB);
    expect(new Harness(copyBySnapshot(h.state)).digest).toBe(h.digest);
  });

  it('keeps the ephemerals if the tree has room for that', () => {
    const { h, clients, digest, snapshot } = start(16 * MIB, 1);
    const loader = new StateLoader({ seed: SEED });
    for (const client of clients) expire(h, client);
    h.state.applied(1);
    for (let slice = snapshot.next(MIB); slice !== null; slice = snapshot.next(MIB))
      loader.accept(slice.slice());
    expect(new Harness(loader.finish()).digest).toBe(digest);
  });
});
