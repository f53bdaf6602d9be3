import type { Prng } from '../../common/base/prng.ts';
import { sameBallot } from './ballot.ts';
import type { PaxosCluster } from './cluster.test-helper.ts';
import type { PaxosNode } from './member.test-helper.ts';
import type { Paxos } from './paxos.ts';
import { check } from './safety-checker.test-helper.ts';

export type ControlName =
  | 'bytes'
  | 'reconnect'
  | 'hold'
  | 'abstain'
  | 'uncount'
  | 'replace'
  | 'release'
  | 'campaignLast'
  | 'learner'
  | 'prefer';

type Control = (cluster: PaxosCluster, member: PaxosNode, prng: Prng) => void;

const peerOf = ({ all }: PaxosCluster, member: PaxosNode, prng: Prng): PaxosNode => {
  const others = all.filter((other) => other !== member);
  return others.length === 0 ? member : prng.pick(others);
};

/** The inputs of `Paxos` with which the transport, admission and leader placement steer it. */
export const CONTROLS: Readonly<Record<ControlName, Control>> = {
  /**
   * Parts of messages arrive, mostly from the owner of the promised ballot, which may have timed
   * out or been deposed. Blocked links count too: there the message never ends.
   */
  bytes(cluster, _, prng) {
    for (const member of cluster.running) {
      const { replica } = (member.paxos as Paxos).status.promised;
      const from = prng.chance(0.7) ? replica : peerOf(cluster, member, prng).id;
      if (from === member.id || !cluster.members.has(from)) continue;
      cluster.trace(`${from} -> ${member.id} bytes`);
      member.step((paxos) => receiveBytes(paxos, from));
    }
  },
  /** A connection breaks and is dialled again, while both processes keep running. */
  reconnect(cluster, member, prng) {
    const peer = peerOf(cluster, member, prng);
    if (peer === member) return;
    cluster.trace(`reconnect ${peer.id} -> ${member.id}`);
    cluster.links.forget(peer.id, member.id);
    member.step((paxos) => paxos.disconnected(peer.id));
    peer.step((paxos) => paxos.connected(member.id));
    member.step((paxos) => paxos.connected(peer.id));
  },
  hold(cluster, member) {
    cluster.trace(`hold ${member.id}`);
    member.step((paxos) => paxos.setBarredFromElections(true));
  },
  /** Only a starting replica ignores leaders. */
  abstain(cluster, member) {
    cluster.crash(member);
    cluster.start(member);
    cluster.trace(`abstain ${member.id}`);
    member.step((paxos) => paxos.setIgnoresLeaders(true));
  },
  uncount(cluster, member, prng) {
    const peer = peerOf(cluster, member, prng);
    if (peer === member) return;
    cluster.trace(`uncount ${peer.id} at ${member.id}`);
    member.step((paxos) => paxos.setCounted(peer.id, false));
  },
  replace(cluster, member) {
    cluster.trace(`replace ${member.id}`);
    member.step((paxos) => paxos.setReplaced(true));
  },
  release,
  campaignLast(cluster, member) {
    cluster.trace(`campaign last ${member.id}`);
    member.step((paxos) => paxos.campaignLast());
  },
  learner(cluster, member, prng) {
    const [{ id }, isAdded] = [peerOf(cluster, member, prng), prng.chance(0.5)];
    cluster.trace(`${isAdded ? 'add' : 'remove'} learner ${id} at ${member.id}`);
    member.step((paxos) => (isAdded ? paxos.addLearner(id) : paxos.removeLearner(id)));
  },
  prefer(cluster, _, prng) {
    const { id } = prng.pick(cluster.all);
    cluster.trace(`prefer ${id}`);
    cluster.leader?.step((paxos) => {
      paxos.ranks.set(id, prng.between(-1, 2));
      paxos.handOver(prng.chance(0.5) ? id : undefined);
    });
  },
};

/** Ends whatever a control has imposed on this replica. */
export function release(cluster: PaxosCluster, member: PaxosNode): void {
  cluster.trace(`release ${member.id}`);
  member.step((paxos) => paxos.setReplaced(false));
  for (const { id } of cluster.all) {
    if (id !== member.id) member.step((paxos) => paxos.setCounted(id, true));
  }
  member.step((paxos) => paxos.setIgnoresLeaders(false));
  member.step((paxos) => paxos.setBarredFromElections(false));
}

function receiveBytes(paxos: Paxos, from: number): void {
  const stateOf = (): string => {
    const { promised, accepted, lastSlot, decidedSlot, confirmedProbe } = paxos.status;
    return [promised.round, accepted.round, lastSlot, decidedSlot, confirmedProbe].join();
  };
  const [before, leaderBefore] = [stateOf(), paxos.status.leaderId];
  paxos.receiveBytes(from);
  check(stateOf() === before, 'bytes decide and confirm nothing', `bytes from ${from}`);
  if (paxos.status.leaderId === leaderBefore) return;
  const { leaderId, ballot, promised, role } = paxos.status;
  const isBack = leaderId === from && sameBallot(ballot, promised) && role === 'follower';
  check(isBack, 'bytes bring back only the promised leader', `${leaderId} after bytes of ${from}`);
}
