import { adviceToSave } from '../lost-directory-advice.ts';
import { DISCONNECTS, NOT_SERVING, NOTE, type Row, WARNING } from './row.ts';

const FREE_SPACE = 'Free space in its dataDir and dataLogDir, or enlarge the volume.';
const STOP_CLEANER =
  'Exclude dataDir and dataLogDir from cleaners of old files, such as systemd-tmpfiles.';

/** Disk space, disk faults and deleted files. */
export const DISKS = {
  'temporary-volume': {
    ...NOTE,
    message: 'a data directory of its container is not on a persistent volume',
    advice: 'Before you remove the container, follow the steps at the start of its log.',
  } satisfies Row as Row,
  'low-disk': {
    ...WARNING,
    isLogged: true,
    message: 'little disk space is left',
    advice: FREE_SPACE,
  } satisfies Row as Row,
  'low-snapshot-space': {
    ...NOTE,
    message: 'its volume has little space for snapshots',
    advice: FREE_SPACE,
  } satisfies Row as Row,
  'snapshot-failed': {
    ...WARNING,
    message: 'its last snapshot could not be written, so the log is not trimmed',
    advice:
      'Free space in its dataDir, or raise its disk quota. It then tries again by itself; "quoll backup" from this server does so at once.',
  } satisfies Row as Row,
  'reserve-in-use': {
    ...WARNING,
    countsForQuorum: false,
    ownDisk: 'full',
    message: 'its disk is full, so writes go on only while the other voters are a quorum',
    advice: FREE_SPACE,
  } satisfies Row as Row,
  'awaiting-disk-space': {
    ...WARNING,
    countsForQuorum: false,
    ownDisk: 'full',
    rulesOutLoss: true,
    message: 'acknowledging no writes until its full disk has space for the result of an election',
    advice: FREE_SPACE,
  } satisfies Row as Row,
  'disk-full': {
    ...WARNING,
    acceptsWrites: false,
    countsForQuorum: false,
    finding: 'writes-refused',
    ownDisk: 'full',
    rulesOutLoss: true,
    message: 'refusing writes because its disk is full',
    advice: FREE_SPACE,
  } satisfies Row as Row,
  'quorum-disks-full': {
    ...WARNING,
    acceptsWrites: false,
    finding: 'writes-refused',
    isSymptom: true,
    message: 'refusing writes because too few voters have disk space',
    advice: 'Free space on the voters whose disks are full, and start any that are stopped.',
  } satisfies Row as Row,
  'disk-exhausted': {
    ...NOT_SERVING,
    clients: 'existing-only',
    ownDisk: 'full',
    rulesOutLoss: true,
    message: 'refusing new sessions, because the reserve of its full disk is used up',
    advice: FREE_SPACE,
  } satisfies Row as Row,
  'disk-stalled': {
    ...WARNING,
    countsForQuorum: false,
    ownDisk: 'stalled',
    message: 'its disk is stalled',
    advice: 'Check its volume, and stop no other voter meanwhile.',
  } satisfies Row as Row,
  'slow-disk': {
    ...NOTE,
    isLogged: true,
    message: 'its disk is slow',
    advice:
      'Check the latency of its volume and what else uses it. A dataLogDir on a device of its own helps.',
  } satisfies Row as Row,
  'cannot-apply': {
    ...DISCONNECTS,
    isSymptom: true,
    hearsLeader: true,
    message: 'rejecting clients, because a full or stalled disk keeps it from applying writes',
    advice: 'Check its volume and free space. It serves again when the disk accepts writes.',
  } satisfies Row as Row,
  'files-missing': {
    ...WARNING,
    message: 'files that it needs for a restart were deleted, and are not rewritten yet',
    advice: `Do not restart it until this ends. Its log names the files. ${STOP_CLEANER}`,
  } satisfies Row as Row,
  'log-missing': {
    ...WARNING,
    countsForQuorum: false,
    message: 'acknowledging no writes until it has replaced deleted log or snapshot files',
    advice: `Do not restart it until this ends, and free disk space if it lasts. ${STOP_CLEANER}`,
  } satisfies Row as Row,
  'data-directory-unwritable': {
    ...WARNING,
    countsForQuorum: false,
    message: 'its data directory is not writable, so it will exit when it next needs a new file',
    advice:
      'Its log names the paths. Correct their owner and mode, or repair the volume if it has become read-only. The server cannot restart until then.',
  } satisfies Row as Row,
  'data-directory-lost': {
    ...NOT_SERVING,
    clients: 'existing-only',
    message: 'its data directory was removed, emptied or unmounted while it was running',
    advice: adviceToSave('run the command that "quoll status" and its log print'),
  } satisfies Row as Row,
  'corrupt-data': {
    ...NOTE,
    message: 'it has found a corrupt data file in the last 24 hours',
    advice:
      'Leave it running, so that it can replace the file from its memory or its peers. Its log names the file. Then take a backup, and replace the disk.',
  } satisfies Row as Row,
};
