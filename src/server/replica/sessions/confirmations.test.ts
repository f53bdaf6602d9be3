import { expect, it } from 'vitest';
import { NO_PEERS } from '../peer-port.ts';
import { type Confirming, LeaseConfirmationQueue } from './confirmations.ts';

const SELF = 1;
/** It forms a write quorum with the leader. */
const VOTER = 2;
const OBSERVER = 4;

function setUp() {
  const sent: string[] = [];
  let probes = 0;
  const paxos = {
    confirm: () => ++probes,
    status: {
      confirmedProbe: 0,
      endorsedRequest: 0,
      decidesWith: (id: number) => id === VOTER,
      ballot: { round: 1, replica: SELF },
      configuration: { quorums: { voters: [{ id: SELF }, { id: VOTER }] } },
    },
  };
  const confirmations = new LeaseConfirmationQueue(
    paxos as unknown as Confirming,
    () => ({
      ...NO_PEERS,
      confirmReport: (_to, { number }) => sent.push(`report ${number}`),
      requestEndorsement: (to, _ballot, request) => sent.push(`request ${request} to ${to}`),
    }),
    SELF,
  );
  const add = (peer: number, number: number, isEndorsed = false, mark = 0): void =>
    confirmations.add({
      peer,
      number,
      isEndorsed,
      mark,
      endedSlot: 0,
      unknown: [],
      pendingResets: [],
      acceptsWithheld: false,
    });
  const answers = (passedMark = 0): string[] => {
    confirmations.answer(passedMark, { onReportConfirmed: (n) => sent.push(`own report ${n}`) });
    return sent.splice(0);
  };
  return { paxos, confirmations, add, answers };
}

it('confirms an endorsed report at once only if its sender completes a quorum', () => {
  const { paxos, add, answers } = setUp();
  add(SELF, 1);
  add(OBSERVER, 2, true);
  add(VOTER, 3, true);
  expect(answers()).toEqual(['report 3']);
  paxos.status.confirmedProbe = 2;
  expect(answers()).toEqual(['own report 1', 'report 2']);
});

it("keeps the order of a peer's reports, and waits for age resets", () => {
  const { paxos, add, answers } = setUp();
  add(VOTER, 1);
  add(VOTER, 2, true);
  add(VOTER, 3, true, 9);
  expect(answers()).toEqual([]);
  paxos.status.confirmedProbe = 1;
  expect([answers(), answers(9)]).toEqual([['report 1', 'report 2'], ['report 3']]);
});

it('requests endorsements only for a late heartbeat, and uses them only for earlier reports', () => {
  const { paxos, confirmations, add, answers } = setUp();
  add(SELF, 1);
  confirmations.tick();
  paxos.status.confirmedProbe = 1;
  add(SELF, 2);
  confirmations.tick();
  expect(answers()).toEqual(['own report 1']);
  for (let tick = 0; tick < 3; tick++) confirmations.tick();
  add(SELF, 3);
  paxos.status.endorsedRequest = 1;
  expect(answers()).toEqual(['request 1 to 2', 'own report 2']);
});
