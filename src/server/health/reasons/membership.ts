import { CORRECT_LINES, DISCONNECTS, NEEDS_OPERATOR, NOTE, type Row, WARNING } from './row.ts';

const IF_STALE_DNS = 'If a stale DNS record or a wrong server line connects the two, correct that.';
const RESOLVE = `${IF_STALE_DNS} Otherwise run "quoll resolve --keep old" or "quoll resolve --keep new".`;
const KEEP_THIS = `${IF_STALE_DNS} Otherwise run "quoll resolve --keep this" on a server of the ensemble to keep.`;

/** Other ensembles, stray servers, and server lines that are wrong. */
export const MEMBERSHIP = {
  'replaced-ensemble': {
    ...NEEDS_OPERATOR,
    message:
      'a rescued or restored copy of this ensemble runs at a listed address, or lists this server',
    advice: RESOLVE,
  } satisfies Row as Row,
  'contested-ensemble': {
    ...DISCONNECTS,
    message: 'rejecting clients, because the ensemble that this one replaced is running',
    advice: RESOLVE,
  } satisfies Row as Row,
  'old-server': {
    ...NEEDS_OPERATOR,
    message: 'a server of the ensemble that this one replaced is running, and keeps its data',
    advice: `${IF_STALE_DNS} Otherwise stop it, or run "quoll resolve --keep new" to make it set its data aside.`,
  } satisfies Row as Row,
  'sibling-ensemble': {
    ...NEEDS_OPERATOR,
    message: 'another ensemble that was recovered from the same one is running',
    advice: KEEP_THIS,
  } satisfies Row as Row,
  'split-ensemble': {
    ...DISCONNECTS,
    message: 'rejecting clients, because another ensemble was recovered from the same one',
    advice: KEEP_THIS,
  } satisfies Row as Row,
  'foreign-server': {
    ...NEEDS_OPERATOR,
    message:
      'a server with the data of a clone or of another ensemble runs at a listed address, or lists this one',
    advice: 'Give it its own volume back, or correct DNS or the server lines.',
  } satisfies Row as Row,
  'conflicting-peer': {
    ...NOTE,
    message: 'a peer has decided other writes than this server',
    advice: 'Keep all data directories, and run "quoll explain conflicting-history".',
  } satisfies Row as Row,
  'data-set-aside': {
    ...NOTE,
    message: 'it has set earlier data aside',
    advice:
      'Wait until the ensemble is healthy. If the ensemble was recovered from this data, it has all of these writes. Otherwise run "quoll log DIR" on the directory that the log of this server names, and repeat the writes that you need. Only then remove that directory.',
  } satisfies Row as Row,
  'duplicate-process': {
    ...NEEDS_OPERATOR,
    message: 'two processes use the same server id',
    advice: 'Stop the one that runs on a copied data directory. The log has its address.',
  } satisfies Row as Row,
  'voter-without-vote': {
    ...NEEDS_OPERATOR,
    message: 'voters follow without a vote, because they are not at their listed addresses',
    advice: CORRECT_LINES,
  } satisfies Row as Row,
  'voter-unreachable': {
    ...WARNING,
    isSymptom: true,
    message: 'voters connect to it, but have no vote until they answer at their listed addresses',
    advice:
      'Check their load, the network, DNS and the server lines. Stop any that runs on a copied data directory.',
  } satisfies Row as Row,
  'loopback-address': {
    ...NEEDS_OPERATOR,
    isLogged: true,
    message: 'its own host name resolves to a loopback address, where its peers cannot reach it',
    advice:
      'Correct its name in /etc/hosts or in its server line, or set quorumListenOnAllIPs=true, and restart it.',
  } satisfies Row as Row,
  'zookeeper-has-run': {
    ...WARNING,
    message: 'ZooKeeper has run since the take-over, and may have writes that Quoll lacks',
    advice:
      'Stop all ZooKeeper servers. To find those writes, search the log of this Quoll server for "since the take-over".',
  } satisfies Row as Row,
  'taken-over-data-unused': {
    ...WARNING,
    isLogged: true,
    message: 'it serves a new tree instead of the data that was taken over',
    advice:
      'Stop the server, move /var/lib/quoll/quoll away, and follow "Replace Debian\'s package" in docs/migrating/debian.md from step 2. To keep the new tree instead, rename the other "quoll" directory, if any, and restart.',
  } satisfies Row as Row,
  'membership-mismatch': {
    ...WARNING,
    message: 'its server lines differ from the membership',
    advice:
      "Give all servers the same server lines and finish the rolling restart. The leader's log has the reason.",
  } satisfies Row as Row,
  // A note, because every planned removal passes through this state.
  'removed-voter': {
    ...NOTE,
    isLogged: true,
    message: 'it has been removed from the ensemble, and serves clients without being a voter',
    advice:
      'Its own file may still call it a participant. If it should vote, add it with "reconfig -add", or without reconfigEnabled to the server lines of all servers. Otherwise stop it.',
  } satisfies Row as Row,
};
