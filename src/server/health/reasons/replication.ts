import { DISCONNECTS, LEADERLESS, NOT_SERVING, NOTE, type Row, WARNING } from './row.ts';

const CHECK_PEERS =
  'If this lasts, check its log and that it can reach the quorum ports of the voters.';
const CHECK_START =
  'If this lasts, check its log. Check its volume too, because a hung disk causes no message.';

/** The phases of the process, and its contact with the leader. */
export const REPLICATION = {
  starting: { ...NOT_SERVING, message: 'starting', advice: CHECK_START } satisfies Row as Row,
  bootstrapping: {
    ...NOT_SERVING,
    isSymptom: true,
    followsRejection: true,
    message: 'bootstrapping',
    advice: CHECK_PEERS,
  } satisfies Row as Row,
  recovering: {
    ...NOT_SERVING,
    message: 'recovering',
    advice: `Wait until it has loaded its snapshot and replayed its log. ${CHECK_START}`,
  } satisfies Row as Row,
  'installing-snapshot': {
    ...NOT_SERVING,
    message: 'installing-snapshot',
    advice: `Wait until it has loaded the snapshot of a peer. ${CHECK_START}`,
  } satisfies Row as Row,
  'handing-back': {
    ...LEADERLESS,
    rulesOutLoss: true,
    message: 'stopped for a hand-back to ZooKeeper',
    advice: 'If this lasts, run "quoll hand-back --finish" or "quoll hand-back --cancel".',
  } satisfies Row as Row,
  stopping: {
    ...NOT_SERVING,
    message: 'stopping',
    advice: 'Start it again after it has exited.',
  } satisfies Row as Row,
  'no-leader': {
    ...NOT_SERVING,
    isSymptom: true,
    followsRejection: true,
    hearsLeader: false,
    message: 'no leader',
    advice: CHECK_PEERS,
  } satisfies Row as Row,
  'catching-up': {
    ...NOT_SERVING,
    followsStarvation: true,
    isSymptom: true,
    hearsLeader: true,
    message: 'catching up with the leader',
    advice: CHECK_PEERS,
  } satisfies Row as Row,
  'read-only': {
    ...NOT_SERVING,
    clients: 'read-only',
    isSymptom: true,
    hearsLeader: false,
    message: 'serving only read-only clients until there is a leader',
    advice: CHECK_PEERS,
  } satisfies Row as Row,
  'leader-unreachable': {
    ...DISCONNECTS,
    followsStarvation: true,
    isSymptom: true,
    hearsLeader: true,
    message: 'rejecting clients, because its messages do not reach the leader',
    // After a start, it sends nothing to a peer while it is saving its notes (`StartupWatermarks`).
    advice:
      "Check that it can connect to the leader's quorum port. Check its volume too, because a hung disk can hold messages back.",
  } satisfies Row as Row,
  'writes-delayed': {
    ...WARNING,
    followsStarvation: true,
    isLogged: true,
    delaysSessions: true,
    isSymptom: true,
    hearsLeader: false,
    message: 'writes and new sessions do not complete, although there is a leader',
    advice: 'Run "quoll status" to find a slow link, a starved CPU, or a slow or full disk.',
  } satisfies Row as Row,
  'leader-serves-no': {
    ...NOTE,
    clients: 'disconnected',
    message: 'the leader leaves clients to its followers',
    advice: 'This follows from leaderServes=no, and needs no action.',
  } satisfies Row as Row,
  'slow-link': {
    ...NOTE,
    followsStarvation: true,
    isLogged: true,
    rulesOutLoss: true,
    message: 'data from other servers arrives over a slow link',
    advice:
      'Check the bandwidth between the servers. Raise syncLimit if the leader keeps changing.',
  } satisfies Row as Row,
  'slow-peers': {
    ...NOTE,
    followsStarvation: true,
    isLogged: true,
    message: 'messages from other servers keep arriving late, so it waits longer for them',
    advice: 'Check for packet loss and latency between the servers, and for CPU limits on them.',
  } satisfies Row as Row,
  'unsteady-follower': {
    ...NOTE,
    followsStarvation: true,
    isLogged: true,
    message: 'a follower keeps falling silent while another one answers',
    advice: 'Check the named servers for restarts, pauses, swapping and packet loss.',
  } satisfies Row as Row,
  'frequent-elections': {
    ...NOTE,
    isLogged: true,
    message: 'it has been without a leader more than five times in 15 minutes',
    advice: 'Unless servers were restarted, check for packet loss, CPU throttling and slow disks.',
  } satisfies Row as Row,
  'starved-cpu': {
    ...NOTE,
    isLogged: true,
    message: 'it gets too little CPU time for its load',
    advice:
      'Raise its CPU limit, and check its machine for swapping and for other busy programs. If it already uses a whole core, reduce its load; "quoll top" names the busiest clients.',
  } satisfies Row as Row,
};
