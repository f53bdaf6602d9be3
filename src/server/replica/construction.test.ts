import { expect, it } from 'vitest';
import { SimClock } from '../../common/io/memory/clock.ts';
import { testChain } from '../../core/paxos/chain.test-helper.ts';
import { EntryKind } from '../../core/paxos/entry.ts';
import { Paxos } from '../../core/paxos/paxos.ts';
import { singleNodeOptions } from '../../core/paxos/single-node.test-helper.ts';
import { State } from '../../core/state/state.ts';
import { TestGroup, TestStore } from './group.test-helper.ts';
import { testReplica } from './replica.test-helper.ts';
import { SessionIdGenerator } from './sessions/session-ids.ts';

// As after a crash that lost the decided slot, but not the configuration that proves it.
it('a replica applies the entries that Paxos has already decided only after its construction', () => {
  const clock = new SimClock();
  const options = { ...singleNodeOptions(testChain), id: 2 };
  const paxos = new Paxos(options);
  const entry = { slot: 1, round: 1, replica: 1, kind: EntryKind.batch, body: new Uint8Array(0) };
  const hash = testChain(options.applied.hash, 1, 1, entry.kind, 1, entry.body);
  expect(paxos.learn(options.applied, [entry], hash)).toBe(true);
  const applied: number[] = [];
  testReplica({
    serverId: 2,
    paxos,
    clock,
    tickTimeMs: 1_000,
    state: new State({ seed: [1, 2] }),
    store: new TestStore(clock),
    sessionIds: new SessionIdGenerator(2, clock.wallMs()),
    onFatal: (error) => expect.unreachable(error.message),
    onApplied: ({ slot }) => applied.push(slot),
  });
  expect(applied).toEqual([]);
  clock.settle();
  expect(applied).toEqual([1]);
});

it('a second client port cannot take the place of the first', () => {
  const replica = new TestGroup().replica(1);
  const events = { onPolicy: () => {}, onSessionEnded: () => {} };
  replica.bindClientPort(events);
  expect(() => replica.bindClientPort(events)).toThrow('already has a client port');
});
