import { type Edit, edit, LEADERS_CHANGE, type PlantedBug, TAKING_TURNS } from './bug.ts';

const layer = 'sessions';
const MOVES = { ...LEADERS_CHANGE, steps: ['move', 'write', 'pipeline', 'ephemeral'] };
const SHORT = [400, 400, 600, 600];
/** No faults, and timeouts of which a quarter is more than a tick plus the allowed clock drift. */
const CALM = {
  servers: 3,
  safetyMs: 10_000,
  clients: 4,
  timeoutsMs: [1_600, 1_600, 1_600, 1_600],
  thinkMs: 20,
  faults: [],
  steps: ['write', 'abandon'],
};
/** A client keeps reading from a server that the leader no longer hears. */
const CUT_OFF = {
  servers: 3,
  safetyMs: 30_000,
  clients: 6,
  timeoutsMs: [1_600, 1_600, 1_600, 1_600, 1_600, 1_600],
  thinkMs: 30,
  faults: ['leftBehind'],
  faultEveryMs: 2_500,
  steps: ['read'],
};

/**
 * From 3 to 7 s, consensus messages between the first leader's side and the other servers are lost,
 * and that leader's timers stop. The return paths work. `isOnItsSide` tests the server `id`.
 */
function onlyReturnPaths(isOnItsSide: string): Edit[] {
  return [
    edit(
      'server/replica/replica.ts',
      '  private step(): void {',
      `  private firstLeader: number | null = null;

  private get isSplit(): boolean {
    const nowMs = this.clock.monotonicMs();
    if (nowMs < 3_000) this.firstLeader = this.paxos.status.leaderId;
    return nowMs >= 3_000 && nowMs < 7_000;
  }

  private isCutFrom(peer: number): boolean {
    const { isSplit, firstLeader: leader } = this;
    const isOnItsSide = (id: number): boolean => ${isOnItsSide};
    return isSplit && isOnItsSide(peer) !== isOnItsSide(this.options.serverId);
  }

  private step(): void {`,
    ),
    edit(
      'server/replica/replica.ts',
      'this.paxos.tick();',
      'if (!this.isSplit || this.firstLeader !== this.options.serverId) this.paxos.tick();',
    ),
    edit(
      'server/replica/replica.ts',
      'peers.port.send(to, message);',
      'if (!this.isCutFrom(to)) peers.port.send(to, message);',
    ),
  ];
}

const LEADER_WITH_ONE_FOLLOWER = onlyReturnPaths('id === leader || id === (leader % 5) + 1');

/** Bugs in session expiry and in moving sessions. */
export const SESSION_BUGS: readonly PlantedBug[] = [
  {
    name: 'a non-leader expires sessions',
    layer,
    breaks: 'only the leader expires sessions, through the log',
    edits: [
      edit(
        'server/replica/replica.ts',
        'if (!this.leader.tracksSessions) return;\n    this.leadership.sweep(',
        'this.leadership.sweep(',
      ),
    ],
    focus: { ...LEADERS_CHANGE, clients: 4, timeoutsMs: SHORT },
  },
  {
    name: 'a new leader restarts all session timers and ignores logged idle times',
    layer,
    breaks: 'under fast changes of leaders no session ever ends',
    edits: [
      edit(
        'core/liveness/session-tracker.ts',
        'this.expiry.start(high, low, timeoutMs, nowMs - (timeoutMs * age) / QUARTERS);',
        'this.expiry.start(high, low, timeoutMs, age < 0 ? 0 : nowMs);',
      ),
      edit('core/liveness/session-tracker.ts', 'timer.age = age;', ''),
    ],
    focus: {
      ...LEADERS_CHANGE,
      safetyMs: 12_000,
      thinkMs: 20,
      timeoutsMs: [4_000, 4_000, 4_000, 4_000],
      steps: ['write', 'abandon'],
    },
  },
  {
    name: 'clocks of sessions start by a state of long ago',
    layer,
    breaks: 'idle times survive failover',
    edits: [
      edit(
        'server/replica/leader-duties.ts',
        'return this.startsAt !== null && this.state.slot >= this.startsAt;',
        'return this.startsAt !== null;',
      ),
      edit(
        'server/replica/leader-tracker.ts',
        'return paxos.status.isOpen && leadership.hasBegun;',
        'return paxos.status.isOpen;',
      ),
    ],
    // With five voters, there is a quorum without the new leader and its slow disk. Timeouts are
    // short, so that a session is often idle for a quarter of one just before a leader change.
    focus: {
      ...TAKING_TURNS,
      servers: 5,
      safetyMs: 28_000,
      timeoutsMs: [1_200, 1_200, 1_200, 1_200, 1_200, 1_200],
      thinkMs: 100,
      faultEveryMs: 300,
      faults: ['takingTurns', 'slowDisk', 'kill'],
      steps: ['abandon'],
    },
  },
  {
    name: 'no server expires sessions',
    isFast: true,
    layer,
    breaks: "programmer's guide, ZooKeeper Sessions",
    edits: [edit('core/liveness/expiry.ts', 'expired(timer);', 'if (nowMs < 0) expired(timer);')],
    focus: { safetyMs: 5_000, steps: ['write', 'abandon'], faults: ['partition'] },
  },
  {
    name: 'a grant is not shortened when its connection closes',
    isFast: true,
    layer,
    breaks: 'a dead session ends within its timeout plus one tick',
    edits: [
      edit(
        'core/liveness/leases.ts',
        'if (this.isStandalone) this.all.delete(lease);',
        'if (true) this.all.delete(lease);',
      ),
    ],
    focus: CALM,
  },
  {
    name: 'the leader never shortens a grant',
    layer,
    breaks: 'a dead session ends within its timeout plus one tick',
    edits: [
      edit(
        'core/liveness/expiry.ts',
        'windowMs < 0 ? this.stalls.postponed(untilMs, timer.timeoutMs) : untilMs',
        'Math.max(untilMs, timer.grantedMs)',
      ),
    ],
    focus: CALM,
  },
  {
    name: 'a write is answered before its session is confirmed',
    layer,
    breaks: 'no client trusts an expired session',
    edits: [edit('core/liveness/leases.ts', 'lease.unconfirmedWriteMs = nowMs;', '')],
    // The log advances while the reports of followers are lost, for 3 of every 4 s.
    faultEdits: [
      edit(
        'server/replica/peer-inbox.ts',
        'if (!leader.leadsUnder(ballot) || !leader.tracksSessions) return;',
        `if (!leader.leadsUnder(ballot) || !leader.tracksSessions) return;
    const nowMs = this.options.liveness.options.clock.monotonicMs();
    if (nowMs < 10_000 && nowMs % 4_000 > 1_000) return;`,
      ),
    ],
    focus: { ...CALM, steps: ['write'] },
  },
  {
    name: 'a follower endorses a ballot after promising a higher one',
    layer,
    breaks: 'no client trusts an expired session',
    edits: [
      edit('core/paxos/acceptor.ts', 'this.follows(ballot) && !this.core.isRolledBack', 'true'),
    ],
    faultEdits: onlyReturnPaths('id === leader'),
    focus: { ...CUT_OFF, safetyMs: 8_000, faults: [] },
  },
  {
    name: 'an endorsed report is confirmed although its sender and the leader are no quorum',
    layer,
    breaks: 'no client trusts an expired session',
    edits: [
      edit(
        'server/replica/sessions/confirmations.ts',
        ' && paxos.status.decidesWith(report.peer)',
        '',
      ),
    ],
    faultEdits: LEADER_WITH_ONE_FOLLOWER,
    focus: { ...CUT_OFF, servers: 5, safetyMs: 8_000, faults: [] },
  },
  {
    name: 'one endorsement confirms the reports that wait for a quorum',
    layer,
    breaks: 'no client trusts an expired session',
    edits: [edit('core/paxos/leader.ts', 'Math.max(this.endorsedRequest, endorsed)', 'request')],
    faultEdits: LEADER_WITH_ONE_FOLLOWER,
    focus: { ...CUT_OFF, servers: 5, safetyMs: 8_000, faults: [] },
  },
  {
    name: 'expiry does not compare the generation',
    layer,
    breaks: 'expiry names a generation',
    edits: [
      edit(
        'core/state/apply.ts',
        `if (session === undefined || session.generation !== header.generation) {
    outcome.verdict = ApplyVerdict.refused;
    return;`,
        `if (session === undefined) {
    outcome.verdict = ApplyVerdict.refused;
    return;`,
      ),
    ],
    focus: {
      ...MOVES,
      clients: 4,
      timeoutsMs: SHORT,
      carelessClients: 1,
      faults: ['pauseClient', 'slowDisk', 'slowLinks', 'pause'],
    },
  },
  {
    name: 'a retry is applied twice: the sequence is not compared',
    layer,
    breaks: 'writes of a session apply once, in order',
    edits: [
      edit(
        'core/state/apply.ts',
        'header.sequence !== session.sequence + 1',
        'header.sequence < 0',
      ),
    ],
    focus: MOVES,
  },
  {
    name: 'a write is taken for one of whatever generation the session has',
    layer,
    breaks: 'writes of a session apply once, in order; ZooKeeper SESSION_MOVED',
    edits: [
      edit(
        'core/state/apply.ts',
        `if (session === undefined || session.generation !== header.generation) {
    outcome.verdict = ApplyVerdict.refused;
    outcome.error`,
        `if (session === undefined) {
    outcome.verdict = ApplyVerdict.refused;
    outcome.error`,
      ),
    ],
    focus: {
      ...TAKING_TURNS,
      safetyMs: 5_000,
      thinkMs: 1,
      faultEveryMs: 150,
      faults: ['slowLinks'],
      steps: ['move'],
    },
  },
  {
    name: 'a connection is served after its session has moved',
    isFast: true,
    layer,
    breaks: 'writes of a session apply once, in order; ZooKeeper SESSION_MOVED',
    edits: [
      edit(
        'server/replica/sessions/connected-sessions.ts',
        'if (before !== undefined) this.disconnect(before);',
        '',
      ),
    ],
    focus: MOVES,
  },
  {
    name: 'pings are answered behind a partition',
    layer,
    breaks: 'no client trusts an expired session',
    edits: [
      edit('core/liveness/lease.ts', 'return atMs < this.confirmedUntilMs;', 'return true;'),
      // Otherwise the reply would be held back instead of the request.
      edit(
        'core/liveness/leases.ts',
        'nowMs < lease.confirmedUntilMs + timeoutMs * PING_SHARE',
        'true',
      ),
    ],
    focus: {
      ...LEADERS_CHANGE,
      safetyMs: 20_000,
      thinkMs: 50,
      faults: ['partition'],
      faultEveryMs: 2_500,
      clients: 6,
      timeoutsMs: [400, 400, 400, 600, 600, 600],
    },
  },
];
