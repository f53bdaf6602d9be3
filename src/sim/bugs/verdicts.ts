import { edit, type PlantedBug } from './bug.ts';

function after(faults: readonly string[], servers = 3) {
  return { layer: 'verdicts', scenario: 'verdicts', focus: { faults, servers } } as const;
}

const READY = 'a ready server opens a session';
const SAFE = 'writes go on after a stop that is safe';
const SURVIVES = 'writes go on after as many failures as the status allows';
const HEALTHY = 'a healthy ensemble has its data after a restart';
const ADVICE = 'a finding ends when its advice is followed';
const WORKS = 'no verdict is stricter than the truth';
const ELECTABLE = 'candidates.some(isQuorum) && !mayStall';

/** Probes and reports that say something false about a server that is otherwise correct. */
export const VERDICT_BUGS: readonly PlantedBug[] = [
  {
    ...after(['slowSnapshot']),
    name: 'a follower is ready while it waits for a snapshot',
    breaks: READY,
    edits: [
      edit('server/runtime/instance/availability.ts', 'if (this.lag.isBehind) return false;', ''),
    ],
  },
  {
    ...after(['stalledDisk'], 1),
    name: 'a server is ready although no write completes',
    breaks: READY,
    edits: [
      edit('server/health/service-state.ts', ' && !rows.some((row) => row.delaysSessions)', ''),
    ],
    isFast: true,
  },
  {
    ...after(['replacement']),
    name: 'safe-to-stop counts a vote that a peer ignores',
    breaks: SAFE,
    edits: [edit('server/health/ensemble/safe-to-stop.ts', ELECTABLE, 'isQuorum(ready)')],
  },
  {
    ...after(['fullDisk']),
    name: 'safe-to-stop counts a voter with a full disk',
    breaks: SAFE,
    edits: [
      edit(
        'server/health/ensemble/safe-to-stop.ts',
        'if (!service.countsForQuorum) {',
        'if (false) {',
      ),
    ],
  },
  {
    ...after(['replacement']),
    name: 'the failure tolerance counts a vote that a peer ignores',
    breaks: SURVIVES,
    edits: [edit('server/health/ensemble/assess.ts', 'writable, broken, unready)', 'writable)')],
  },
  {
    ...after(['fullDisk']),
    name: 'a follower with a full disk counts while its reserve lasts',
    breaks: SURVIVES,
    edits: [
      edit('server/runtime/disk/policy.ts', '!hasDiskSpace() && this.acceptsWrites', 'false'),
    ],
  },
  {
    ...after(['unwritable'], 1),
    name: 'a data directory that is not writable is not reported',
    breaks: HEALTHY,
    edits: [edit('server/runtime/disk/deleted-file-monitor.ts', 'await this.checkWritable();', '')],
  },
  {
    ...after(['swappedDirectories'], 1),
    name: 'a server with swapped directories starts empty',
    breaks: HEALTHY,
    edits: [
      edit(
        'server/storage/directory/unloaded-data.ts',
        'const [first] = files;',
        'const [first] = [];',
      ),
    ],
    isFast: true,
  },
  {
    ...after(['partition']),
    name: 'a voter that cannot reach the leader is not told to check the network',
    breaks: ADVICE,
    edits: [
      edit('server/health/reasons/elections.ts', 'Check the network between the voters. ', ''),
    ],
  },
  {
    ...after(['movedVolume']),
    name: 'a voter without a vote is reported as lagging',
    breaks: ADVICE,
    edits: [
      edit(
        'server/health/ensemble/member-findings.ts',
        ' && !followsWithoutVote(member, members)',
        '',
      ),
    ],
  },
  {
    ...after(['linesDifferAfterRecovery']),
    name: 'resolve sets aside the data of the server that it runs on',
    breaks: 'nothing is set aside that was not announced',
    edits: [
      edit('server/runtime/operator/resolve.ts', 'if (keepsOwn) lineage.release();', 'if (false);'),
    ],
  },
  {
    ...after([]),
    name: 'safe-to-stop refuses while a follower lags by one entry',
    breaks: WORKS,
    edits: [edit('server/health/ensemble/safe-to-stop.ts', 'lag === null', 'link.lagSlots === 0')],
    isFast: true,
  },
  {
    ...after([]),
    name: 'a restarted server is not ready for five seconds',
    breaks: WORKS,
    edits: [
      edit(
        'server/admin/http/app.ts',
        '(!service.acceptsSessions)',
        '(!service.acceptsSessions || status.uptimeMs < 5_000)',
      ),
    ],
  },
  {
    ...after(['stop'], 5),
    name: 'safe-to-stop needs all other voters',
    breaks: WORKS,
    edits: [edit('server/health/ensemble/safe-to-stop.ts', ELECTABLE, 'notReady.length === 0')],
  },
];
