import { expect, it } from 'vitest';
import type { Anchor } from '../../common/base/anchor.ts';
import { Writer } from '../../common/base/writer.ts';
import { NO_BALLOT } from './ballot.ts';
import { NO_HASH, testChain, testCrc } from './chain.test-helper.ts';
import { beginStopSign, type Configuration } from './configuration.ts';
import { type Entry, EntryKind } from './entry.ts';
import { Paxos } from './paxos.ts';
import { singleNodeOptions } from './single-node.test-helper.ts';

const voters = [1, 2, 3].map((id) => ({ id, weight: 1, group: 0 }));
const quorums = { voters, electionSize: 0, writeSize: 0, hierarchical: false };
const present: Configuration = { id: 2, quorums, observers: [] };

/** A log of five entries, whose third one is the stop-sign of the present configuration. */
function log(): Entry[] {
  const stopSign = new Writer();
  beginStopSign(stopSign, present);
  const entries: Entry[] = [];
  let after: Anchor = { slot: 0, hash: NO_HASH };
  for (let slot = 1; slot <= 5; slot++) {
    const kind = slot === 3 ? EntryKind.configuration : EntryKind.batch;
    const body = slot === 3 ? stopSign.written().slice() : new Uint8Array([slot]);
    const head = { slot, round: 1, replica: 2, kind, body, crc: testCrc(body) };
    const entry = { ...head, hash: testChain(after.hash, slot, 1, kind, 2, body) };
    entries.push(entry);
    after = entry;
  }
  return entries;
}

it('a log that reaches into the configuration in force is adopted in one write, with its stop-signs', () => {
  // If slots 1 to 3 were written under ballot 3 first and this replica then crashed, they would
  // beat server 2's five slots under ballot 1, which were acknowledged to clients.
  const lone = singleNodeOptions(testChain);
  const state = { promised: NO_BALLOT, accepted: NO_BALLOT, configuration: present };
  const paxos = new Paxos({ ...lone, id: 3, state, isCorrupt: true });
  paxos.drain();
  const entries = log();
  const { hash } = entries[4] as Entry;
  const whole = { after: { slot: 0, hash: NO_HASH }, entries, hash, isFirst: true, isLast: true };
  const ballot = { round: 3, replica: 1 };
  paxos.receive(1, { type: 'acceptSync', ballot, configurationId: 2, decided: 3, ...whole });
  const { writes } = paxos.drain();
  const slots = writes.map((write) =>
    write.kind === 'state' ? [] : write.entries.map(({ slot }) => slot),
  );
  expect(slots).toEqual([[1, 2, 3, 4, 5]]);
});

it('a sole voter leads, though its disk still says that entries were lost in an earlier configuration', () => {
  // Only the first adoption clears the flag, and that needs a leader.
  const paxos = new Paxos({ ...singleNodeOptions(testChain), isCorrupt: true });
  paxos.written(paxos.drain().writes.length);
  expect(paxos.status.role).toBe('leader');
});

it('a follower replies to each chunk of a long log, so that the leader does not time it out', () => {
  const lone = singleNodeOptions(testChain);
  const state = { promised: NO_BALLOT, accepted: NO_BALLOT, configuration: present };
  const paxos = new Paxos({ ...lone, id: 3, state });
  paxos.drain();
  const [first] = log() as [Entry];
  const part = { after: { slot: 0, hash: NO_HASH }, entries: [first], hash: first.hash };
  const ballot = { round: 3, replica: 1 };
  const message = { ...part, isFirst: true, isLast: false, configurationId: 2, decided: 0 };
  paxos.receive(1, { type: 'acceptSync', ballot, ...message });
  const { sends, writes } = paxos.drain();
  expect(writes).toEqual([]);
  expect(sends).toMatchObject([{ to: 1, message: { type: 'heartbeatReply', synced: false } }]);
});

it('a long log is adopted even if each chunk takes longer than the election timeout', () => {
  const lone = singleNodeOptions(testChain);
  const state = { promised: NO_BALLOT, accepted: NO_BALLOT, configuration: present };
  const paxos = new Paxos({ ...lone, id: 3, state });
  const entries = log();
  for (const [i, entry] of entries.entries()) {
    const { slot, hash } = entries[i - 1] ?? { slot: 0, hash: NO_HASH };
    const part = { after: { slot, hash }, entries: [entry], hash: entry.hash };
    const place = { isFirst: i === 0, isLast: i === entries.length - 1 };
    const ballot = { round: 3, replica: 1 };
    const message = { ...part, ...place, ballot, configurationId: 2, decided: 3 };
    paxos.receive(1, { type: 'acceptSync', ...message });
    for (let ticks = 0; ticks < 50; ticks++) paxos.tick();
  }
  expect(paxos.status.lastSlot).toBe(5);
});
