// Whatever happens between two listings, the cache gives the bytes of a fresh walk.
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { sameBytes } from '../../../common/base/bytes.ts';
import { sampleOf } from '../../../common/base/runs.test-helper.ts';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { Writer } from '../../../common/base/writer.ts';
import { CreateMode, Err, Op } from '../../../common/protocol/constants.ts';
import { CommandKind } from '../../../core/state/command.ts';
import { openEpochBody, type Write } from '../../../core/state/commands.test-helper.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import {
  copyBySnapshot,
  Harness,
  type HarnessClient,
} from '../../../core/state/harness.test-helper.ts';
import type { Row } from '../../../core/state/tree/layout.ts';
import type { Shrinker } from '../../../core/state/tree/shrinker.ts';
import { ChildListCache } from './child-lists.ts';

const PARENTS = ['/a', '/b', '/a/0'];
/** Of different lengths, and many are a part of another. */
const NAMES = Array.from({ length: 40 }, (_, i) => `${i}`.repeat(1 + (i % 3)));

const parent = fc.constantFrom(...PARENTS);
const path = fc.tuple(parent, fc.constantFrom(...NAMES)).map((parts) => parts.join('/'));
const { persistent, ephemeral, ephemeralSequential } = CreateMode;

function writeOf(opcode: number, fields: Record<string, fc.Arbitrary<unknown>>) {
  return fc.record(fields).map((values): Write => ({ opcode, data: '', ...values }));
}

const exact = { path, counter: fc.constantFrom(0, 2 ** 31 - 1), advancesParent: fc.boolean() };
const write = fc.oneof(
  writeOf(Op.create, { path, flags: fc.constantFrom(persistent, ephemeral, ephemeralSequential) }),
  writeOf(Op.createIfNotExists, { path: fc.oneof(path, parent) }),
  writeOf(Op.delete, { path }),
  writeOf(Op.tryRemove, { path }),
  writeOf(Op.createExact, exact),
  // At its maximum, a parent's counter stops, and creates no longer change its pzxid.
  writeOf(Op.setExact, { ...exact, path: parent }),
);
const writes = fc.array(write, { minLength: 1, maxLength: 6 });

/** The caller's copy shows whether the bytes of a reply that waits have changed. */
interface Reply {
  readonly value: { readonly bytes: Uint8Array; readers: number };
  readonly copy: Uint8Array;
}

class Server {
  private readonly seen: Set<string>;
  private readonly harness = new Harness();
  private readonly bytesMax: number;
  private cache: ChildListCache;
  private client: HarnessClient;
  private shrinker: Shrinker;
  private readonly waiting: Reply[] = [];

  constructor(bytesMax: number, seen: Set<string>) {
    this.bytesMax = bytesMax;
    this.seen = seen;
    this.openEpoch();
    this.client = this.harness.open();
    [this.cache, this.shrinker] = this.start();
    for (const name of PARENTS) this.fill(name);
  }

  private start(): [ChildListCache, Shrinker] {
    const { state } = this.harness;
    const shrinker = state.createShrinker({ stepWork: 64, isEager: true });
    return [new ChildListCache(state, this.bytesMax, 1), shrinker];
  }

  openEpoch(): void {
    const body = openEpochBody(true, LEVEL_SUPPORTED);
    this.harness.command({ kind: CommandKind.openEpoch, body });
  }

  fill(name: string): void {
    this.client.create(name);
    for (const child of NAMES.slice(0, 30)) this.client.create(`${name}/${child}`);
  }

  send(one: Write): void {
    if (this.client.send(one).error === Err.ok) this.seen.add(`opcode ${one.opcode}`);
  }

  failMulti(ops: Write[]): void {
    const { changes } = this.client.multi(...ops, { opcode: Op.check, path: '/missing' });
    expect(changes).toEqual([]);
  }

  /** The second znode takes the row of the first. */
  replace(old: string, fresh: string): void {
    const row = this.rowOf(old);
    this.client.multi({ opcode: Op.delete, path: old }, { opcode: Op.create, path: fresh });
    if (row !== 0 && old !== fresh && this.rowOf(fresh) === row) this.seen.add('reused row');
  }

  endSession(isExpired: boolean): void {
    const { changes } = isExpired ? this.client.expire() : this.client.close();
    if (changes.length > 0) this.seen.add('deleted ephemerals');
    this.client = this.harness.open();
  }

  shrink(): void {
    this.shrinker.step();
    if (this.harness.state.tree.rowMoves > 0) this.seen.add('moved row');
  }

  /** A server that installs a snapshot starts again with its state, and with a new cache. */
  installSnapshot(): void {
    this.harness.state = copyBySnapshot(this.harness.state);
    [this.cache, this.shrinker] = this.start();
  }

  list(name: string, waits: boolean): void {
    const row = this.rowOf(name);
    if (row === 0) return;
    const [cached, walked] = [new Writer(), new Writer()];
    const bytesBefore = this.cache.bytes;
    this.cache.writeChildren(row, cached);
    this.harness.state.tree.writeChildren(row, walked);
    expect(sameBytes(cached.written(), walked.written())).toBe(true);
    expect(this.cache.bytes).toBeLessThanOrEqual(this.bytesMax);
    if (this.cache.bytes < bytesBefore) this.seen.add('released memory');
    const value = waits ? this.cache.namesOf(row) : null;
    if (value === null) return;
    value.readers++;
    this.waiting.push({ value, copy: value.bytes.slice() });
  }

  sendReplies(): void {
    for (const { value, copy } of this.waiting.splice(0)) {
      expect(sameBytes(value.bytes, copy)).toBe(true);
      value.readers--;
    }
  }

  private rowOf(name: string): Row {
    return this.harness.state.find(utf8Encode(name), 0, name.length);
  }
}

/** The step prints as its name and arguments in a counterexample. */
function stepOf<T>(
  weight: number,
  name: string,
  values: fc.Arbitrary<T>,
  run: (server: Server, value: T) => void,
) {
  const arbitrary = values.map((value) => ({
    run: (server: Server) => run(server, value),
    [fc.toStringMethod]: () => `${name} ${fc.stringify(value)}`,
  }));
  return { weight, arbitrary };
}

const none = fc.constant(null);
const step = fc.oneof(
  stepOf(30, 'list', fc.tuple(parent, fc.boolean()), (server, args) => server.list(...args)),
  stepOf(20, 'write', write, (server, one) => server.send(one)),
  stepOf(6, 'multi', writes, (server, ops) => server.send({ opcode: Op.multi, ops })),
  stepOf(4, 'failed multi', writes, (server, ops) => server.failMulti(ops)),
  stepOf(6, 'replace', fc.tuple(path, path), (server, args) => server.replace(...args)),
  stepOf(1, 'delete all', parent, (server, name) =>
    server.send({ opcode: Op.removeRecursive, path: name }),
  ),
  stepOf(2, 'fill', parent, (server, name) => server.fill(name)),
  stepOf(3, 'end session', fc.boolean(), (server, isExpired) => server.endSession(isExpired)),
  stepOf(4, 'shrink', none, (server) => server.shrink()),
  stepOf(6, 'send replies', none, (server) => server.sendReplies()),
  stepOf(1, 'new epoch', none, (server) => server.openEpoch()),
  stepOf(1, 'install snapshot', none, (server) => server.installSnapshot()),
);

it('every listing equals a walk of the rows, and keeps its bytes until it is sent', () => {
  const seen = new Set<string>();
  // A full list takes about 370 bytes, so these caches hold none, one, two and all.
  const bytesMax = fc.constantFrom(300, 500, 900, 10_000, 10_000);
  const steps = fc.array(step, { maxLength: 120, size: 'max' });
  fc.assert(
    fc.property(bytesMax, steps, (size, sequence) => {
      const server = new Server(size, seen);
      for (const { run } of sequence) run(server);
      for (const name of PARENTS) server.list(name, false);
      server.sendReplies();
    }),
    { numRuns: sampleOf(2_000) },
  );
  // Without this the property could pass because its steps failed.
  const opcodes = [Op.create, Op.delete, Op.createExact, Op.setExact, Op.removeRecursive];
  const events = ['reused row', 'deleted ephemerals', 'moved row', 'released memory'];
  expect([...seen]).toEqual(
    expect.arrayContaining([...events, ...opcodes.map((opcode) => `opcode ${opcode}`)]),
  );
});
