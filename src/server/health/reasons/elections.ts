import { CORRECT_LINES, LEADERLESS, type Row } from './row.ts';

/** One server cannot tell lost data from a partition, so only that command suggests a recovery. */
export const RUN_STATUS = 'If that does not help, run "quoll status" for the next step.';

/** Why there is no leader (`server/health/diagnosis.ts`), or no ensemble yet. */
export const ELECTIONS = {
  'conflicting-history': {
    ...LEADERLESS,
    message: 'no leader: voters have conflicting logs',
    advice: 'Start all voters, and stop any that runs on a copied data directory.',
  } satisfies Row as Row,
  'unlisted-address': {
    ...LEADERLESS,
    message: 'no leader: voters are not at the addresses that their peers list',
    advice: CORRECT_LINES,
  } satisfies Row as Row,
  'unreached-address': {
    ...LEADERLESS,
    rulesOutLoss: true,
    followsStarvation: true,
    message: 'no leader: it reaches its peers, but they do not find it at its listed address',
    advice:
      'If its IP address has just changed, wait until the DNS caches of its peers have the new one. If this lasts, check that its host name resolves to its address on those peers, and that they can connect to its quorum port.',
  } satisfies Row as Row,
  'awaiting-listed-voters': {
    ...LEADERLESS,
    message: 'no leader: waiting for the voters in the server lines',
    advice: 'Start them and check the network, or correct the server lines.',
  } satisfies Row as Row,
  'rolled-back': {
    ...LEADERLESS,
    isDataLost: true,
    message: 'no leader to repair this server, whose data directory was rolled back',
    advice: `Start all voters, and check the network between them. A voter that has just set its data aside may have the only copy of acknowledged writes: see "quoll explain set-aside-without-leader". ${RUN_STATUS}`,
  } satisfies Row as Row,
  'rolled-back-with-conflict': {
    ...LEADERLESS,
    mayNeedRecovery: true,
    message:
      'no leader: this server was rolled back, and has since decided entries that conflict with the log of a voter',
    advice: `Keep all data directories. Start all voters. ${RUN_STATUS}`,
  } satisfies Row as Row,
  'set-aside-without-leader': {
    ...LEADERLESS,
    isLogged: true,
    mayNeedRecovery: true,
    message: 'it has set its data aside for a leader with a conflicting log, which no longer leads',
    advice: `Keep all data directories. Start all voters. ${RUN_STATUS}`,
  } satisfies Row as Row,
  'unresolved-names': {
    ...LEADERLESS,
    message: 'no leader: the host names of voters do not resolve',
    advice: 'Correct DNS or the server lines. On Kubernetes, set publishNotReadyAddresses: true.',
  } satisfies Row as Row,
  'no-quorum': {
    ...LEADERLESS,
    isSymptom: true,
    followsRejection: true,
    mayNeedRecovery: true,
    message: 'no quorum of the current voters',
    advice: `Start the missing voters with their data, and check the network. Edited server lines and empty servers cannot take effect until then. ${RUN_STATUS}`,
  } satisfies Row as Row,
  'corrupt-log': {
    ...LEADERLESS,
    isDataLost: true,
    message: 'no leader to repair the corrupt log of this server',
    advice: `Start all voters, and check the network between them. ${RUN_STATUS}`,
  } satisfies Row as Row,
  'no-election': {
    ...LEADERLESS,
    isSymptom: true,
    rulesOutLoss: true,
    mayNeedRecovery: true,
    message: 'no leader, although a quorum of the voters is reachable',
    advice:
      'Check the network between the voters. Run "quoll status" to see which of them have a slow link, too little CPU time, a slow or full disk, or a corrupt log, or cannot connect back.',
  } satisfies Row as Row,
  'foreign-volume': {
    ...LEADERLESS,
    message:
      'no leader: this data directory was last used at other addresses than those of its peers',
    advice:
      'Mount the right volume: "quoll restore DIR --dry-run" prints the last transaction of each. If this is the right one, stop the listed servers, keep their data, and restart this one.',
  } satisfies Row as Row,
  'several-ensembles': {
    ...LEADERLESS,
    message: 'not joining, because the listed servers belong to different ensembles',
    advice: 'Stop the servers with the wrong volumes, or start a quorum of the right ones.',
  } satisfies Row as Row,
  'awaiting-admission': {
    ...LEADERLESS,
    isDataLost: true,
    message: 'its data directory is empty, and no leader has admitted it yet',
    advice: `Check myid and the network, and start the other voters. If its address is new, give all servers the same server lines, with that address. ${RUN_STATUS}`,
  } satisfies Row as Row,
  'awaiting-empty-voters': {
    ...LEADERLESS,
    followsRejection: true,
    message:
      'it has recovered or standalone data, and waits for listed voters to show that they have none',
    advice:
      'Keep its data. Start the other voters with the same server lines, and check the network. If several have standalone data, run "quoll explain standalone-data". To go on without a voter and its data, remove its server line on the other servers, and restart them.',
  } satisfies Row as Row,
  'awaiting-server-lines': {
    ...LEADERLESS,
    isLogged: true,
    message: 'it has set its data aside, and needs other server lines to join the kept ensemble',
    advice:
      'Give it and the servers of that ensemble the same server lines, with one line for each server. Restart those whose lines have changed.',
  } satisfies Row as Row,
  'bootstrap-blocked': {
    ...LEADERLESS,
    isSymptom: true,
    followsRejection: true,
    message: 'it has found no ensemble, and cannot create one yet',
    advice:
      'Start all listed servers with the same server lines, and open their quorum ports to each other. Its log has the details.',
  } satisfies Row as Row,
  'awaiting-archive': {
    ...LEADERLESS,
    message: 'its data directory is empty, and it waits for the archive, which may have the data',
    advice: 'If this lasts, search its log for "bootstrap" to find the cause and the next step.',
  } satisfies Row as Row,
  'archive-objects-hidden': {
    ...LEADERLESS,
    message: 'not starting empty, because the archive has deleted objects that can be restored',
    advice:
      'To restore them, run "quoll restore URL --hidden --into DATADIR" on each stopped server. To start empty, set quoll.archive.url to another prefix. Run "quoll archive remove URL --hidden --history ID" only if "quoll archive list URL --hidden" shows nothing that you need.',
  } satisfies Row as Row,
};
