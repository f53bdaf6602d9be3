import { describe, expect, it } from 'vitest';
import { NO_HASH } from './chain.test-helper.ts';
import { EntryKind } from './entry.ts';
import { NO_OUTPUT } from './output.ts';
import {
  ballot,
  callsOf,
  campaigning,
  configuration,
  endOf,
  following,
  LATEST,
  leading,
  PATIENT,
  part,
  Solo,
  stopSignOf,
} from './solo.test-helper.ts';

/** Server 3 in round 2, with the decided opening of `leading`. */
const RIVAL = { ballot: ballot(2, 3), decided: 1 };

it('a leader names itself as the leader, and has no output while it is idle', () => {
  const { paxos } = leading();
  expect(paxos.status.leaderId).toBe(1);
  expect(paxos.drain()).toBe(NO_OUTPUT);
});

it('a follower cannot propose, and a leader cannot install a snapshot', () => {
  expect(() => following().propose()).toThrow('only a leader proposes');
  expect(() => leading().paxos.installed(endOf('abc'), configuration(1))).toThrow('a leader has');
});

it("a follower knows the leader's decided slot until the leader disconnects", () => {
  const { paxos } = following().receive(2, 'heartbeat', { decided: 7 });
  paxos.disconnected(3);
  expect(paxos.status.leaderDecidedSlot).toBe(7);
  paxos.disconnected(2);
  expect(paxos.status.leaderDecidedSlot).toBe(0);
});

it('a peer is silent after a disconnection or a timeout, until its next message', () => {
  const solo = leading();
  const isSilent = (): boolean => solo.paxos.status.isSilent(solo.progressOf(2));
  solo.paxos.disconnected(2);
  expect(isSilent()).toBe(true);
  solo.reply(2).tick(39);
  expect(isSilent()).toBe(false);
  solo.tick();
  expect(isSilent()).toBe(true);
});

describe('a leader', () => {
  it.each([
    ['steps down for a higher prepare', 'prepare', RIVAL, 'follower'],
    ['steps down for a nack with a higher promise', 'nack', { promised: RIVAL.ballot }, 'follower'],
    ['stays after a nack for its configuration', 'nack', { promised: ballot(1, 1) }, 'leader'],
    [
      'stays after a nack of another ballot',
      'nack',
      { promised: RIVAL.ballot, ballot: ballot(0, 1) },
      'leader',
    ],
  ] as const)('%s', (_, type, fields, role) => {
    expect(leading().receive(3, type, fields).paxos.status.role).toBe(role);
  });

  it('hands over when a configuration without it comes into force', () => {
    const solo = leading();
    const stopSign = stopSignOf(configuration(2, [2, 3]));
    solo.step((paxos) => paxos.propose(EntryKind.configuration, stopSign)).acknowledge(3);
    expect([solo.recipients('handOver'), solo.paxos.status.leaderId]).toEqual([[3], null]);
  });

  it.each([
    [3, [3]],
    [9, []],
  ])('hands over to server %i only if that is a successor', (to, recipients) => {
    expect(
      leading()
        .step((paxos) => paxos.handOver(to))
        .recipients('handOver'),
    ).toEqual(recipients);
  });

  it('needs its own promise to elect a successor if a follower lags', () => {
    const solo = leading();
    expect(solo.paxos.status.canElectSuccessor(false)).toBe(true);
    const { paxos } = solo.propose().acknowledge(2).tick(25);
    expect([true, false].map((can) => paxos.status.canElectSuccessor(can))).toEqual([true, false]);
  });
});

it('a hand-over from a server that does not lead starts no campaign', () => {
  expect(following().receive(3, 'handOver', RIVAL).sent('prepare')).toEqual([]);
});

describe('fetched entries', () => {
  it('are refused if they are corrupt', () => {
    const { after, entries } = part('', 'a');
    expect(new Solo().paxos.learn(after, entries, NO_HASH)).toBe(false);
  });

  it.each([
    ['leave a leader that has them in place', 'a', 'leader'],
    ['depose a leader that has others', 'x', 'follower'],
  ])('%s', (_, fetched, role) => {
    const solo = campaigning({ log: 'a' }).receive(2, 'promise');
    expect(solo.learn('', fetched).paxos.status.role).toBe(role);
  });

  it('restart a campaign with a pre-vote, because its promises refer to the earlier log', () => {
    const solo = campaigning().learn('', 'a');
    expect(solo.recipients('preVote')).toEqual([2, 3]);
    expect(solo.receive(2, 'promise').paxos.status.role).toBe('candidate');
  });

  it('start no election on a follower', () => {
    expect(following().learn('', 'a').paxos.status.role).toBe('follower');
  });
});

describe('an uncounted peer', () => {
  const uncounted = (solo: Solo): Solo => solo.step((paxos) => paxos.setCounted(2, false));

  it('is heard by the leader only as a follower', () => {
    const solo = uncounted(leading()).reply(2).propose().acknowledge(2).tick(3).bytes(2);
    expect(solo.progressOf(2)).toMatchObject({ match: 2, silentTicks: 0 });
    expect(solo.receive(2, 'prepare', { ...RIVAL, ballot: ballot(2, 2) }).paxos.status.role).toBe(
      'leader',
    );
    expect(solo.receive(3, 'prepare', RIVAL).paxos.status.role).toBe('follower');
  });

  it('is not heard as a leader, by its vote or by its bytes', () => {
    const solo = uncounted(following({ log: 'a' })).receive(2, 'accepted', endOf('a'));
    expect([solo.paxos.status.decidedSlot, solo.tick(30).bytes(2).ticksToPreVote()]).toEqual([
      0, 10,
    ]);
  });
});

describe.each([
  [
    'barred',
    (solo: Solo, isSo: boolean) => solo.step((paxos) => paxos.setBarredFromElections(isSo)),
  ],
  ['replaced', (solo: Solo, isSo: boolean) => solo.step((paxos) => paxos.setReplaced(isSo))],
])('a replica that is %s', (_, set) => {
  it('stops leading, and not if it is told that it is not', () => {
    const solo = leading();
    expect([false, true].map((isSo) => set(solo, isSo).paxos.status.role)).toEqual([
      'leader',
      'follower',
    ]);
  });

  it('keeps following when it is told so again, and when that ends', () => {
    const solo = set(new Solo(), true).receive(2, 'heartbeat');
    expect([true, false].map((isSo) => set(solo, isSo).paxos.status.leaderId)).toEqual([2, 2]);
  });
});

describe('a hold', () => {
  it('leaves a follower with its leader', () => {
    expect(
      following().step((paxos) => paxos.setBarredFromElections(true)).paxos.status.leaderId,
    ).toBe(2);
  });

  it('restarts a pre-vote when it ends, and only then', () => {
    const solo = new Solo({ isBarred: true }).tick();
    const release = () =>
      solo.step((paxos) => paxos.setBarredFromElections(false)).recipients('preVote');
    expect([release(), release()]).toEqual([[2, 3], []]);
  });

  it('keeps a sole voter from leading for exactly as long as it lasts', () => {
    const solo = new Solo({ voters: [1] });
    const roleWith = (isBarred: boolean) =>
      solo.step((paxos) => paxos.setBarredFromElections(isBarred)).paxos.status.role;
    expect([true, false].map(roleWith)).toEqual(['follower', 'leader']);
  });
});

it('a replica that stops abstaining answers the last heartbeat, whatever has followed it', () => {
  const solo = new Solo().step((paxos) => paxos.setIgnoresLeaders(true));
  solo.receive(2, 'heartbeat').receive(2, 'decide');
  expect(solo.step((paxos) => paxos.setIgnoresLeaders(false)).recipients('heartbeatReply')).toEqual(
    [2],
  );
});

describe('a report of a rollback', () => {
  it('deposes a leader only if it is true, and leaves a follower with its leader', () => {
    const { paxos } = leading();
    expect([paxos.recall(paxos.status.extent, 1), paxos.status.role]).toEqual([false, 'leader']);
    expect([paxos.recall({ ...paxos.status.extent, slot: 9 }, 1), paxos.status.role]).toEqual([
      true,
      'follower',
    ]);
    const follower = following().paxos;
    follower.recall({ ...follower.status.extent, slot: 9 }, 1);
    expect(follower.status.leaderId).toBe(2);
  });

  it('from a later configuration is lowered to this one on request, and stays', () => {
    const solo = new Solo({ rolledBackIn: 2 });
    const stop = () => solo.step((paxos) => paxos.stopAwaitingConfiguration()).output.writes;
    expect([stop(), stop()]).toMatchObject([[{ state: { rolledBackIn: 1 } }], []]);
  });
});

describe('with adaptive timeouts', () => {
  it('a follower is overdue after the configured timeout, only while a raised one keeps its leader', () => {
    const solo = following({ ...PATIENT, ...LATEST });
    expect(solo.tick(45).paxos.status.isOverdue).toBe(false);
    const { paxos } = solo.receive(2, 'heartbeat').raiseTimeout();
    expect([paxos.status.extraTicks, solo.tick(39).paxos.status.isOverdue]).toEqual([40, false]);
    expect(solo.tick().paxos.status.isOverdue).toBe(true);
    paxos.disconnected(2);
    expect(paxos.status.isOverdue).toBe(false);
  });

  it("an overdue leader's heartbeat is answered, but does not delay an election", () => {
    const solo = following().tick(30).receive(2, 'heartbeat', { probe: 0 });
    expect([solo.recipients('heartbeatReply'), solo.ticksToPreVote()]).toEqual([[2], 10]);
  });

  it('a local stall counts as silence only while there is a leader', () => {
    const silences = [following(), new Solo()].map(({ core, paxos }) => {
      const calls = callsOf(core.adaptiveTimeouts, 'noteSilence');
      paxos.stalled();
      return calls;
    });
    expect(silences).toEqual([[[1]], []]);
  });

  it.each([
    ['the promised leader', following, ballot(1, 2), true],
    ['an earlier round', () => new Solo({ promised: ballot(2, 3) }), ballot(1, 2), false],
    ['this leader', leading, ballot(1, 1), true],
    [
      'this replica, which no longer leads',
      () => new Solo({ promised: ballot(1, 1) }),
      ballot(1, 1),
      false,
    ],
  ])('a message counts as current only while its ballot leads: %s', (_, create, of, isCurrent) => {
    const solo = create();
    const calls = callsOf(solo.core.adaptiveTimeouts, 'onMessage');
    solo.receive(2, 'heartbeatReply', { ballot: of });
    expect(calls[0]?.[2]).toBe(isCurrent);
  });

  it('bytes are measured between a leader and a follower, but not between two followers', () => {
    const measured = [leading(), following()].map((solo) => {
      const calls = callsOf(solo.core.adaptiveTimeouts, 'onBytes');
      solo.bytes(2).bytes(3);
      return calls.flat();
    });
    expect(measured).toEqual([[2, 3], [2]]);
  });
});
