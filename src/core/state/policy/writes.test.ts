import { expect, it } from 'vitest';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { decodePolicy, type PolicyDocument } from '../../../common/protocol/policy.ts';
import { encodeWrite, type Write } from '../commands.test-helper.ts';
import { copyBySnapshot, Harness, stateAt } from '../harness.test-helper.ts';
import { Identities } from '../identities.ts';
import type { State } from '../state.ts';

const PLAIN = { tenants: [], paths: { '/a': { znodes: 10 } } };
const BRAKED = { tenants: [], paths: { '/a': { znodes: 10, slowFrom: 0.8 } } };

function start(level: number) {
  const harness = new Harness(stateAt(level));
  const operator = harness.open();
  operator.identities = new Identities([{ scheme: 'super', id: '' }]);
  const set = (policy: PolicyDocument | null) =>
    operator.send({ opcode: Op.setPolicy, policy }).error;
  return { harness, state: harness.state, set };
}

function previousOf({ previousPolicy }: State) {
  const encoded = previousPolicy?.encoded;
  return encoded && decodePolicy(encoded);
}

const digestOf = (state: State) => [state.digestHigh, state.digestLow];

it('replays level 4, which refuses slowFrom and keeps no previous policy', () => {
  const { state, set } = start(4);
  expect([set(PLAIN), set(BRAKED)]).toEqual([Err.ok, Err.badArguments]);
  expect([state.policy?.document, state.previousPolicy]).toEqual([PLAIN, null]);
});

it('from level 5, keeps slowFrom and the last different policy, also in a snapshot', () => {
  const { state, set } = start(5);
  set(PLAIN);
  expect(previousOf(copyBySnapshot(state))).toBeNull();
  expect([set(BRAKED), set(BRAKED)]).toEqual([Err.ok, Err.ok]);
  const copy = copyBySnapshot(state);
  expect([copy.policy?.document, previousOf(copy)]).toEqual([BRAKED, PLAIN]);
  expect(digestOf(copy)).toEqual(digestOf(state));
  set(null);
  expect(previousOf(state)).toEqual(BRAKED);
});

it.each<[string, Write]>([
  ['create', { opcode: Op.create, path: '/a/e', data: 'x', flags: 3 }],
  ['setData', { opcode: Op.setData, path: '/a', data: 'x'.repeat(50_000) }],
  ['setACL', { opcode: Op.setACL, path: '/a', acl: [{ perms: 1, scheme: 'ip', id: '10.0.0.1' }] }],
  ['delete', { opcode: Op.delete, path: '/a/b' }],
  ['multi', { opcode: Op.multi, ops: [{ opcode: Op.removeRecursive, path: '/a', limit: 9 }] }],
])('the trial of a %s that succeeds leaves no trace', (_name, write) => {
  const [tried, untried] = [start(5), start(5)].map(({ harness, state }) => {
    const client = harness.open();
    for (const path of ['/a', '/a/b']) client.create(path, 'data');
    return { state, client };
  });
  if (tried === undefined || untried === undefined) throw new Error('no state');
  const trial = { opcode: write.opcode, body: encodeWrite(write), identities: Identities.none };
  expect(tried.state.failureOf({ ...trial, session: tried.client, flags: 0 })).toBeNull();
  expect(digestOf(copyBySnapshot(tried.state))).toEqual(digestOf(untried.state));
  expect(tried.client.send(write)).toEqual(untried.client.send(write));
  expect(digestOf(tried.state)).toEqual(digestOf(untried.state));
});
