import { isDeepStrictEqual } from 'node:util';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sampleOf } from '../../common/base/runs.test-helper.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { commandOf, encodePlain, type Intent, intent } from './arbitraries.test-helper.ts';
import { CommandFlag, CommandKind } from './command.ts';
import { dumpModel, dumpState } from './dump.test-helper.ts';
import { LEVEL_SUPPORTED } from './ensemble.ts';
import { copyBySnapshot, decode, Harness, type Result, stateAt } from './harness.test-helper.ts';
import { Identities } from './identities.ts';
import { StateLoader } from './loader.ts';
import { Model } from './model.test-helper.ts';
import type { PlainCommand } from './model-parts.test-helper.ts';
import { ModelPolicy } from './model-policy.test-helper.ts';
import { ApplyVerdict } from './outcome.ts';
import { policy } from './policy-arbitraries.test-helper.ts';

/** Every property starts with two open sessions, so that most writes mean something. */
const OPENINGS: readonly Partial<Intent>[] = [1, 2].map((session) => ({
  kind: CommandKind.openSession,
  session,
}));
const SOUND: Intent = {
  kind: CommandKind.write,
  session: 1,
  flags: 0,
  waitMs: 0,
  identities: [],
  write: { opcode: 1, path: '/a', data: '' },
  path: '/a',
  skew: 0,
  age: 0,
  goodPassword: true,
  quarters: 0,
};

/** Every code that apply can give, -127 standing for those of `reject`. */
const ALL_CODES = [
  0, -5, -6, -7, -8, -101, -102, -103, -108, -110, -111, -112, -114, -118, -123, -125,
];
ALL_CODES.push(-127);

class Pair {
  readonly harness = new Harness(stateAt(1));
  readonly model = new Model();
  /** Commands that were run, for a second state. */
  readonly log: Uint8Array[] = [];

  constructor(level = LEVEL_SUPPORTED) {
    const raise = { ...commandOf({ ...SOUND, kind: CommandKind.openEpoch }, this.model), level };
    this.compare(raise, this.harness.apply(encodePlain(raise)));
    for (const opening of OPENINGS) this.run({ ...SOUND, ...opening });
    for (const path of ['/a', '/zookeeper/quota/a', '/zookeeper/quota/a/zookeeper_stats']) {
      this.run({ ...SOUND, write: { opcode: 1, path, data: '' } });
    }
    const limits = 'count=2,bytes=-1=;byteHardLimit=40;countHardLimit=4';
    const path = '/zookeeper/quota/a/zookeeper_limits';
    this.run({ ...SOUND, write: { opcode: 1, path, data: limits } });
  }

  run(intended: Intent): Result {
    const command = commandOf(intended, this.model);
    const bytes = encodePlain(command);
    this.log.push(bytes);
    const result = this.harness.apply(bytes);
    this.compare(command, result);
    return result;
  }

  private compare(command: PlainCommand, result: Result): void {
    const expected = this.model.apply(command);
    // The assertion and its message cost more than the command.
    if (!isDeepStrictEqual(result, expected))
      expect(result, fc.stringify(command)).toEqual(expected);
  }

  /** What the policy alone lets a caller read and list, at every znode. */
  compareReads(list: Intent['identities']): void {
    const { model } = this;
    const { state } = this.harness;
    if (model.policy === null || state.policy === null || model.guards.size > 0) return;
    const rules = new ModelPolicy(model.policy.document, list);
    const identities = new Identities(list);
    const tenant = state.policy.tenantOf(identities);
    const asker = { identities, tenant, flags: CommandFlag.skipACL, refused() {} };
    for (const [path, { children }] of model.nodes) {
      const bytes = utf8Encode(path);
      const out = new Writer();
      const listed = state.query.getChildren(bytes, 0, bytes.length, asker, out) === Err.ok;
      const names = listed
        ? decode(out.written(), 'GetChildrenResponse').children?.toSorted()
        : null;
      const isRead = state.query.getData(bytes, 0, bytes.length, asker, out) === Err.ok;
      const visible = [...children].filter((child) => rules.maySee(child));
      expect({ path, isRead, names }).toEqual({
        path,
        isRead: rules.may('r', path),
        names: rules.maySee(path) ? visible.map((child) => child.replace(/.*\//, '')).sort() : null,
      });
    }
  }

  /** Moves every counter that can wrap to just below its end, on both sides. */
  moveNearWraps(): void {
    const { state } = this.harness;
    const { tree } = state;
    const near = 2 ** 31 - 2;
    for (const path of ['/', '/a', '/zookeeper/quota/a']) {
      const bytes = new TextEncoder().encode(path);
      const row = state.find(bytes, 0, bytes.length);
      tree.setVersion(row, near);
      tree.setCversion(row, near);
      tree.setAversion(row, near);
      Object.assign(this.model.node(path), { version: near, cversion: near, aversion: near });
    }
    tree.settle();
    state.zxid = 5 * 2 ** 32 - 3;
    this.model.zxid = state.zxid;
  }
}

const intents = fc.array(intent, { minLength: 1, maxLength: 60, size: 'max' });

describe('apply against the model', () => {
  it('agrees on every outcome and on the final state', () => {
    const seen = new Set<number>();
    fc.assert(
      fc.property(intents, (sequence) => {
        const pair = new Pair();
        for (const intended of sequence) seen.add(pair.run(intended).error);
        expect(dumpState(pair.harness.state)).toEqual(dumpModel(pair.model));
      }),
      { numRuns: 500 },
    );
    // Without this the property could pass because nothing much ever happened.
    // Only a policy for old clients gives it, which the next test covers.
    seen.delete(Err.systemError);
    expect([...seen].sort((a, b) => b - a)).toEqual(ALL_CODES);
  });

  it('agrees under tenant policies that change, on writes and on what reads reveal', () => {
    const seen = new Set<number>();
    const operator = [{ scheme: 'super', id: '' }];
    fc.assert(
      fc.property(fc.array(fc.tuple(policy, intents), { minLength: 1, maxLength: 2 }), (rounds) => {
        const pair = new Pair();
        for (const path of ['/a/b', '/e'])
          pair.run({ ...SOUND, write: { opcode: Op.create, path } });
        for (const [document, sequence] of rounds) {
          const write = { opcode: Op.setPolicy, policy: document };
          pair.run({ ...SOUND, identities: operator, write });
          for (const intended of sequence) seen.add(pair.run(intended).error);
          pair.compareReads(sequence[0]?.identities ?? []);
        }
        expect(dumpState(copyBySnapshot(pair.harness.state))).toEqual(dumpModel(pair.model));
      }),
      { numRuns: Math.max(sampleOf(1_000), 150) },
    );
    expect([...seen]).toEqual(expect.arrayContaining([Err.systemError, Err.quotaExceeded]));
  });

  it.each([1, 2, 3, 4])('replays feature level %i as the model does', (level) => {
    fc.assert(
      fc.property(intents, (sequence) => {
        const pair = new Pair(level);
        for (const intended of sequence) pair.run(intended);
        expect(dumpState(pair.harness.state)).toEqual(dumpModel(pair.model));
      }),
      { numRuns: sampleOf(100) },
    );
  });

  it('agrees on who gets a guard when clients hoard them', () => {
    const user = fc.constantFrom('alice:hash', 'bob:hash', 'carol:hash');
    const host = fc.constantFrom('10.1.0.1', '10.1.0.2', '10.2.0.1');
    const bursts = fc.array(fc.tuple(host, user, fc.integer({ min: 30, max: 70 })), {
      minLength: 8,
      maxLength: 8,
    });
    const document = { tenants: [{ name: 'web', members: ['ip:10.1.0.0/16'] }], paths: {} };
    const seen = new Set<number>();
    fc.assert(
      fc.property(bursts, fc.boolean(), (drawn, hasPolicy) => {
        const pair = new Pair();
        const setPolicy = { opcode: Op.setPolicy, policy: document };
        if (hasPolicy)
          pair.run({ ...SOUND, identities: [{ scheme: 'super', id: '' }], write: setPolicy });
        for (const [burst, [address, id, count]] of drawn.entries()) {
          const identities = [
            { scheme: 'ip', id: address },
            { scheme: 'digest', id },
          ];
          for (let i = 0; i < count; i++) {
            const write = { opcode: Op.guard, path: `/g${burst}/${i}` };
            seen.add(pair.run({ ...SOUND, identities, write }).error);
          }
        }
        expect(dumpState(copyBySnapshot(pair.harness.state))).toEqual(dumpModel(pair.model));
      }),
      { numRuns: 10 },
    );
    expect(seen).toEqual(new Set([Err.ok, Err.quotaExceeded]));
  });

  it('agrees from counters that are about to wrap', () => {
    fc.assert(
      fc.property(intents, (sequence) => {
        const pair = new Pair();
        pair.moveNearWraps();
        for (const intended of sequence) pair.run(intended);
        expect(dumpState(pair.harness.state)).toEqual(dumpModel(pair.model));
      }),
      { numRuns: sampleOf(200) },
    );
  });
});

describe('a snapshot', () => {
  it('taken during writes, plus the later commands, equals the state', () => {
    fc.assert(
      fc.property(intents, intents, intents, (before, during, after) => {
        const pair = new Pair();
        for (const intended of before) pair.run(intended);
        const image = pair.harness.state.beginSnapshot();
        const atImage = pair.log.length;
        const digestAtImage = pair.harness.digest;
        const loader = new StateLoader({ seed: [7, 8] });
        for (const intended of during) {
          pair.run(intended);
          const slice = image.next(4_096);
          if (slice !== null) loader.accept(slice.slice());
        }
        for (let slice = image.next(4_096); slice !== null; slice = image.next(4_096)) {
          loader.accept(slice.slice());
        }
        const copy = new Harness(loader.finish());
        expect(copy.digest).toBe(digestAtImage);
        const replayed = pair.log.slice(atImage).map((bytes) => copy.apply(bytes));
        expect(copy.digest).toBe(pair.harness.digest);
        expect(dumpState(copy.state)).toEqual(dumpState(pair.harness.state));
        for (const intended of after) {
          const result = pair.run(intended);
          expect(copy.apply(pair.log.at(-1) as Uint8Array)).toEqual(result);
          expect(copy.digest).toBe(pair.harness.digest);
        }
        expect(replayed.length).toBe(during.length);
      }),
      { numRuns: sampleOf(150) },
    );
  });
});

describe('a multi that fails', () => {
  it('changes nothing but the zxid and the sequence number', () => {
    fc.assert(
      fc.property(intents, intents, (before, attempts) => {
        const pair = new Pair();
        for (const intended of before) pair.run({ ...intended, kind: CommandKind.write });
        const { state } = pair.harness;
        for (const intended of attempts) {
          const ops = [...(intended.write.ops ?? [intended.write])];
          const failing = { opcode: 13, path: '/a/nowhere', version: 0 };
          const write = { opcode: 14, ops: [...ops, failing] };
          const nodes = (): string[] => dumpState(state).filter((line) => /^node|^eph/.test(line));
          const dump = nodes();
          const { digestHigh, digestLow } = state.tree;
          const acls = [state.acls.size, state.acls.digest.high, state.acls.digest.low];
          const result = pair.run({ ...intended, kind: CommandKind.write, write });
          if (result.verdict !== ApplyVerdict.applied) continue;
          expect(result.changes).toEqual([]);
          expect(nodes()).toEqual(dump);
          expect([state.tree.digestHigh, state.tree.digestLow]).toEqual([digestHigh, digestLow]);
          expect([state.acls.size, state.acls.digest.high, state.acls.digest.low]).toEqual(acls);
        }
        expect(dumpState(copyBySnapshot(state))).toEqual(dumpState(state));
      }),
      { numRuns: sampleOf(100) },
    );
  });
});
