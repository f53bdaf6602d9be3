import { describe, expect, it } from 'vitest';
import { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import { encodeRecord } from '../../common/protocol/codec.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { testCrc } from '../../core/paxos/chain.test-helper.ts';
import { type Configuration, configurationIn } from '../../core/paxos/configuration.ts';
import { EntryKind } from '../../core/paxos/entry.ts';
import { FollowerProgress } from '../../core/paxos/progress.ts';
import { CommandFlag, CommandKind } from '../../core/state/command.ts';
import {
  encodeCommand,
  genesisBody,
  genesisMembership,
  identityOf,
  openEpochBody,
} from '../../core/state/commands.test-helper.ts';
import { Harness, type HarnessClient } from '../../core/state/harness.test-helper.ts';
import { Identities } from '../../core/state/identities.ts';
import { UNBOUND } from '../../core/state/membership.ts';
import { ApplyVerdict } from '../../core/state/outcome.ts';
import { openEntry } from './pipeline/applier.ts';
import { type Proposal, proposalFor } from './reconfiguration.ts';

const SUPER = new Identities([{ scheme: 'super', id: '' }]);
const ON = CommandFlag.reconfigEnabled | CommandFlag.standaloneEnabled;
const NEWCOMER = 'server.5=zk5:2888:3888:participant;0.0.0.0:2181';

interface Asked {
  readonly joining?: string;
  readonly leaving?: string;
  readonly identities?: Identities;
  readonly sequence?: number;
  readonly version?: number;
}

/** A leader, server 1, of three voters and an observer. */
class Bench {
  readonly h: Harness = new Harness();
  readonly client: HarnessClient;
  readonly configuration: Configuration;
  readonly progress: FollowerProgress[] = [];
  readonly nonMembers: Map<number, Uint8Array> = new Map();
  private readonly silent = new Set<number>();

  constructor(sizes = { electionSize: 0, writeSize: 0 }) {
    const membership = { ...genesisMembership(), ...sizes };
    this.h.command({ kind: CommandKind.genesis, body: genesisBody(membership) });
    this.h.command({ kind: CommandKind.openEpoch, body: openEpochBody(true) });
    this.h.flags = ON;
    this.client = this.h.open();
    const voters = [1, 2, 3].map((id) => ({ id, weight: 1, group: 0 }));
    const quorums = { voters, ...sizes, hierarchical: false };
    this.configuration = { id: 1, quorums, observers: [4] };
    for (const id of [2, 3, 4]) this.follows(id);
  }

  follows(id: number, match = 9): void {
    const progress = new FollowerProgress(id, true);
    progress.isSynced = true;
    progress.match = match;
    this.progress.push(progress);
  }

  /** The leader's view of a dead peer: fully synced, and silent since. */
  isGone(id: number): void {
    this.silent.add(id);
  }

  isSilent({ id }: FollowerProgress): boolean {
    return this.silent.has(id);
  }

  /** The leader's decision on a request, and the result of applying it. */
  propose({ joining, leaving, identities = SUPER, sequence, version = -1 }: Asked): Proposal {
    const request = new Writer();
    encodeRecord(request, 'ReconfigRequest', {
      joiningServers: joining ?? null,
      leavingServers: leaving ?? null,
      newMembers: null,
      curConfigId: version,
    });
    const { high, low, generation } = this.client;
    const command = encodeCommand({
      kind: CommandKind.write,
      opcode: Op.reconfig,
      flags: ON,
      identities,
      high,
      low,
      generation,
      sequence: sequence ?? this.client.sequence + 1,
      body: request.written().slice(),
    });
    const writer = new Writer();
    writer.buffer(command);
    const identityFor = (id: number): Uint8Array | undefined => this.nonMembers.get(id);
    return proposalFor(writer.written().slice(), this.h.state, this, 1, identityFor);
  }

  /** Applies it: the error, and the verdict. */
  apply({ kind, body }: Proposal): [number, number] {
    const reader = new Reader();
    const hash = new Uint8Array(32);
    openEntry(reader, { slot: 1, round: 1, replica: 1, kind, body, crc: testCrc(body), hash });
    const length = reader.i32();
    const command = reader.bytes.slice(reader.at, reader.at + length);
    const { error, verdict } = this.h.apply(command);
    if (verdict === ApplyVerdict.applied) this.client.sequence++;
    return [error, verdict];
  }
}

function configurationOf({ body }: Proposal): Configuration {
  return configurationIn(body);
}

function votersOf(proposal: Proposal): number[] {
  return configurationOf(proposal).quorums.voters.map(({ id }) => id);
}

describe('a reconfig becomes', () => {
  it('a stop-sign with the next configuration, and a command that all apply alike', () => {
    const bench = new Bench();
    const proposal = bench.propose({ leaving: '3' });
    expect([proposal.kind, configurationOf(proposal).id]).toEqual([EntryKind.configuration, 2]);
    expect([votersOf(proposal), configurationOf(proposal).observers]).toEqual([[1, 2], [4]]);
    expect(bench.apply(proposal)).toEqual([Err.ok, ApplyVerdict.applied]);
    const { membership } = bench.h.state;
    expect([membership?.number, membership?.members.map(({ id }) => id)]).toEqual([2, [1, 2, 4]]);
  });

  it('a stop-sign with the identity that the joining replica has presented', () => {
    const bench = new Bench();
    bench.nonMembers.set(5, identityOf(55));
    bench.follows(5);
    const proposal = bench.propose({ joining: NEWCOMER });
    expect(votersOf(proposal)).toEqual([1, 2, 3, 5]);
    expect(bench.apply(proposal)[0]).toBe(Err.ok);
    const member = bench.h.state.membership?.members.find(({ id }) => id === 5);
    expect(member?.identity).toEqual(identityOf(55));
  });

  it('a stop-sign that leaves a joiner without an identity if it has never connected', () => {
    const bench = new Bench();
    const proposal = bench.propose({ joining: NEWCOMER });
    expect(bench.apply(proposal)).toEqual([Err.ok, ApplyVerdict.applied]);
    const member = bench.h.state.membership?.members.find(({ id }) => id === 5);
    expect(member?.identity).toEqual(UNBOUND);
  });

  it('a rejection if too few new voters are connected and in sync', () => {
    const bench = new Bench();
    bench.isGone(2);
    expect(bench.propose({ leaving: '3' }).kind).toBe(EntryKind.batch);
    const fresh = new Bench();
    fresh.progress.length = 0;
    fresh.follows(2, 0);
    expect(fresh.propose({ leaving: '3' }).kind).toBe(EntryKind.batch);
    fresh.follows(3);
    expect(fresh.propose({ leaving: '4' }).kind).toBe(EntryKind.configuration);
  });

  it('a rejection if the new voters are a quorum only with one that was rolled back', () => {
    const bench = new Bench();
    for (const peer of bench.progress) peer.isRolledBack = peer.id === 2;
    expect(bench.propose({ leaving: '3' }).kind).toBe(EntryKind.batch);
  });

  it('a rejection if the connected voters form a write quorum but no election quorum', () => {
    const bench = new Bench({ electionSize: 3, writeSize: 1 });
    bench.nonMembers.set(3, identityOf(33));
    const moved = 'server.2=elsewhere:2888:3888:participant;0.0.0.0:2181';
    expect(bench.propose({ joining: moved }).kind).toBe(EntryKind.configuration);
    bench.isGone(3);
    expect(bench.propose({ joining: moved }).kind).toBe(EntryKind.batch);
    // With its replacement, there is a quorum.
    expect(bench.propose({ joining: 'replace.3' }).kind).toBe(EntryKind.configuration);
  });

  it('a rejection if the quorum depends on the replica that is being replaced', () => {
    const bench = new Bench();
    bench.nonMembers.set(3, identityOf(33));
    bench.isGone(2);
    expect(bench.propose({ joining: 'replace.3' }).kind).toBe(EntryKind.batch);
  });

  it('a batch of its own where apply will refuse it, with the code that apply finds', () => {
    const bench = new Bench();
    const nobody = bench.propose({ leaving: '3', identities: Identities.none });
    expect(nobody.kind).toBe(EntryKind.batch);
    expect(bench.apply(nobody)[0]).toBe(Err.noAuth);
    const wrong = bench.propose({ leaving: '1,2' });
    expect(wrong.kind).toBe(EntryKind.batch);
    expect(bench.apply(wrong)[0]).toBe(Err.badArguments);
  });

  it('no stop-sign when it was applied before and came again to another leader', () => {
    const bench = new Bench();
    expect(bench.apply(bench.propose({ leaving: '3', sequence: 1 }))[0]).toBe(Err.ok);
    bench.nonMembers.set(3, identityOf(3));
    const back = bench.propose({ joining: 'server.3=zk3:2888:3888:participant;0.0.0.0:2181' });
    expect(bench.apply(back)[0]).toBe(Err.ok);
    const repeat = bench.propose({ leaving: '3', sequence: 1 });
    expect(repeat.kind).toBe(EntryKind.batch);
    expect(bench.apply(repeat)[1]).toBe(ApplyVerdict.repeat);
    // Nor when something ahead of it was lost.
    const early = bench.propose({ leaving: '3', sequence: 9 });
    expect([early.kind, bench.apply(early)[1]]).toEqual([EntryKind.batch, ApplyVerdict.refused]);
  });

  it('another identity under the same id, when a member is replaced', () => {
    const bench = new Bench();
    bench.isGone(3);
    bench.nonMembers.set(3, identityOf(33));
    const proposal = bench.propose({ joining: 'replace.3' });
    expect(votersOf(proposal)).toEqual([1, 2, 3]);
    expect(bench.apply(proposal)[0]).toBe(Err.ok);
    const member = bench.h.state.membership?.members.find(({ id }) => id === 3);
    expect(member?.identity).toEqual(identityOf(33));
  });
});

describe('an unauthorized reconfig', () => {
  it.each([
    ['a wrong version', { joining: 'malformed', version: 7 }, Err.badVersion],
    ['a malformed server', { joining: 'malformed' }, Err.badArguments],
    ['too few voters', { leaving: '1,2' }, Err.badArguments],
    ['no live quorum', { leaving: '3' }, Err.newConfigNoQuorum],
    ['valid arguments', { leaving: '2' }, Err.noAuth],
    ['a replacement', { joining: 'replace.2' }, Err.noAuth],
  ])('with %s fails with the first error in the order of ZooKeeper', (_, request, error) => {
    const bench = new Bench();
    bench.isGone(2);
    const before = bench.h.state.membership;
    const proposal = bench.propose({ ...request, identities: Identities.none });
    expect(proposal.kind).toBe(EntryKind.batch);
    expect(bench.apply(proposal)).toEqual([error, ApplyVerdict.applied]);
    expect(bench.h.state.membership).toBe(before);
  });
});
