/** Decides from the members' answers whether a hand-back may begin. */
import { commandText } from '../../../common/base/command-text.ts';
import { type QuorumSpec, Quorums } from '../../../core/paxos/quorum.ts';
import type { HandBackChoices, MachineCheck, MachineReadiness, Readiness } from './messages.ts';

export interface ListedMember {
  readonly serverId: number;
  readonly host: string;
}

export interface ReadinessFacts extends HandBackChoices {
  readonly configurationId: number;
  readonly quorums: QuorumSpec;
  readonly members: readonly ListedMember[];
  /** Of each member that is not named as down. A string says why it gave none. */
  readonly checks: ReadonlyMap<number, MachineCheck | string>;
  readonly hasPolicy: boolean;
}

export function assessReadiness(facts: ReadinessFacts): Omit<Readiness, 'survey'> {
  const { configurationId, members, down, quorums } = facts;
  const answers = [...facts.checks.values()].filter((check) => typeof check !== 'string');
  const running = new Set([...facts.checks.keys(), ...answers.flatMap((one) => one.connected)]);
  const machines = members.map((member) => assessMachine(member, facts, running));
  const participants = machines.filter((one) => !one.isDown).map((one) => one.serverId);
  const obstacles = [
    ...down
      .filter((id) => members.every(({ serverId }) => serverId !== id))
      .map((id) => `--down names server ${id}, which is not a member`),
    quorumObstacle(quorums, participants),
    facts.hasPolicy && !facts.dropPolicy
      ? 'the data has a tenant policy, which ZooKeeper cannot enforce; to accept that every client can use all znodes that their ACLs leave open, pass --drop-policy'
      : null,
  ].filter((obstacle) => obstacle !== null);
  return {
    isReady: obstacles.length === 0 && machines.every((one) => one.obstacles.length === 0),
    configurationId,
    machines,
    obstacles,
    dynamicObservers: [...new Set(answers.flatMap((one) => one.dynamicObservers))].sort(),
  };
}

/**
 * An election quorum shares a voter with every write quorum. So it has every acknowledged write,
 * and the other members can decide nothing while it is stopped. ZooKeeper has no quorum sizes.
 */
export function quorumObstacle(spec: QuorumSpec, participants: readonly number[]): string | null {
  const ids = new Set(participants);
  if (!new Quorums(spec).isElectionQuorum(ids))
    return 'the participants are too few to elect a leader, so they may lack acknowledged writes';
  const zooKeeper = new Quorums({ ...spec, electionSize: 0, writeSize: 0 });
  return zooKeeper.isElectionQuorum(ids) ? null : 'the participants are no quorum for ZooKeeper';
}

export function silenceObstacle(serverId: number): string {
  return `does not answer; start it, or pass ${commandText`--down ${serverId}`}`;
}

function assessMachine(
  member: ListedMember,
  { checks, down, quorums, configurationId }: ReadinessFacts,
  running: ReadonlySet<number>,
): MachineReadiness {
  const { serverId } = member;
  const isDown = down.includes(serverId);
  const isVoter = quorums.voters.some(({ id }) => id === serverId);
  const row = { ...member, isVoter, isDown, installs: null, dataDir: null };
  if (isDown) {
    const obstacle = 'is named as down, but is running; stop it, or let it take part';
    return { ...row, obstacles: running.has(serverId) ? [obstacle] : [] };
  }
  const check = checks.get(serverId) ?? silenceObstacle(serverId);
  if (typeof check === 'string') return { ...row, obstacles: [check] };
  const obstacles = [...check.obstacles];
  if (check.configurationId !== configurationId)
    obstacles.push('has another membership; wait until the reconfig is complete');
  return { ...row, installs: check.installs, dataDir: check.dataDir, obstacles };
}
