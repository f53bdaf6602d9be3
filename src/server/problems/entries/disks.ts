import { CANNOT_CONNECT, type Entries, type OwnEntry, UNAFFECTED } from '../problem.ts';

const FULL = 'docs/reference/disk-faults.md#full-disk';
const HUNG = 'docs/reference/disk-faults.md#hung-disk';
const DELETED = 'docs/reference/disk-faults.md#deleted-files';
const LOST_DIRECTORY = 'docs/operating/recovery.md#deleted-data-directory';
const DIVERGED = 'docs/reference/disk-faults.md#diverged-state';
const SMALL = 'docs/reference/disk-faults.md#small-volumes';

const SEE_DISK_FULL = 'For what is safe to delete, run `quoll explain disk-full`.';
const WAIT_FOR_DISK =
  "They can write while the other voters form a quorum. A standalone server's writes wait.";

export const DISKS: Entries = {
  'disk-full': {
    steps: [
      'Safe to delete: the files of other programs, and, once you no longer need their writes, `quoll/set-aside` and the `*.lost` files in `quoll/log`.',
      "ZooKeeper's snapshots and logs in `version-2` can go too, but only if Quoll has served clients since the take-over, you will stay with Quoll, and no server reports `zookeeper-has-run`. Otherwise they may hold writes that exist nowhere else. Keep `log.7fffffffffffffff`, which stops ZooKeeper from starting.",
      'If `quoll.purge=false` is set, remove that key and restart the server, which then deletes its old snapshots and logs.',
      'As a last resort, move all but the two newest `.qsnap` files, whose names sort last, from `quoll/snapshots` to another disk. `quoll undo` then reaches less far back.',
      'Do not delete anything else in `quoll`, above all no `.qlog` or `superblock` file, and keep `myid`. Acknowledged writes could be lost.',
      'Writes resume without a restart. If freeing space will take long and the other voters with space form a quorum, stop this member, so that its clients move to other servers.',
    ],
    clients:
      'Reads continue. Writes fail with `SystemError`, unless the leader has space and the voters with space form a quorum. On a dynamic observer they always fail.',
    causes:
      'There is no space for the log or a snapshot. The volume is too small for the tree, another program has filled it, or `quoll.purge=false` keeps all old files. If the volume has free bytes, its inodes (`df -i`) or a disk quota are used up.',
    alerts: ['QuollWritesRefused'],
    logs: [
      'disk full: rejecting writes, still serving reads',
      'disk full: transferring leadership',
      'disk full: no space for the snapshot from a peer',
      'disk full: waiting to start',
    ],
    see: [FULL],
  },
  'reserve-in-use': {
    steps: [SEE_DISK_FULL, 'Stop no other voter meanwhile.'],
    clients: 'They can write while the other voters form a quorum.',
    causes: 'The disk is full, and the log is using the space that the server had reserved.',
    see: [FULL],
  },
  'awaiting-disk-space': {
    steps: [SEE_DISK_FULL, 'Stop no other voter meanwhile.'],
    clients: WAIT_FOR_DISK,
    causes: "The disk has no space for the server's vote, or for the entries of a new leader.",
    logs: ['disk full: cannot follow the new leader'],
    see: [FULL],
  },
  'quorum-disks-full': {
    steps: [SEE_DISK_FULL],
    clients: 'Reads continue, and writes fail with `SystemError`.',
    causes:
      'This server has space, but so many other voters are full or stopped that the rest do not form a quorum.',
    alerts: ['QuollWritesRefused'],
    logs: ['disk full: rejecting writes, because too few other voters have space'],
    see: [FULL],
  },
  'writes-refused': {
    severity: 'warning',
    title: 'a server refuses writes because of a full disk',
    steps: ['Free space on the voters whose disks are full.', SEE_DISK_FULL],
    clients: 'Reads continue, and writes can fail with `SystemError`.',
    causes: 'The reason is `disk-full` or `quorum-disks-full`.',
  } satisfies OwnEntry,
  'disk-exhausted': {
    steps: [SEE_DISK_FULL],
    causes:
      'The disk has stayed full, and the log has used the space that the server had reserved.',
    see: [FULL],
  },
  'low-disk': {
    steps: [SEE_DISK_FULL],
    clients: 'No change until the disk is full.',
    causes:
      "Free space is below two thresholds at once: 10 % of the volume, and the size of the server's files plus 1 GiB.",
    alerts: ['QuollDiskSpaceLow'],
    see: [SMALL],
  },
  'low-snapshot-space': {
    steps: [SEE_DISK_FULL],
    causes: 'Free space is below twice the size of the tree plus 256 MiB.',
    alerts: ['QuollDiskSpaceLow'],
  },
  'fewer-snapshots': {
    severity: 'warning',
    title: 'the server keeps fewer snapshots than configured',
    steps: ['Enlarge the volume, or lower `autopurge.snapRetainCount`.'],
    clients: UNAFFECTED,
    causes: 'The volume is too small for that many snapshots.',
    logs: ['low disk space: keeping fewer snapshots than autopurge.snapRetainCount'],
    see: [SMALL],
  } satisfies OwnEntry,
  'short-history': {
    title: 'the history for undo is shorter than a day',
    clients: UNAFFECTED,
    causes: 'The default size or the free space is too small.',
    logs: ['the history for undo is shorter than a day'],
    see: ['docs/operating/undo.md#how-far-back-can-i-go'],
  },
  'snapshot-failed': {
    steps: [SEE_DISK_FULL],
    clients: 'No change, but the transaction log grows until a snapshot succeeds.',
    causes:
      "The snapshot did not fit on the server's disk or in its disk quota, or an I/O error interrupted a repair.",
    alerts: ['QuollSnapshotsFailing'],
    logs: ['disk full: cannot write a snapshot, so the log is not trimmed'],
    see: [FULL],
  },
  'slow-disk': {
    clients: 'Every write that needs this server for its quorum is delayed.',
    causes:
      'The volume is slow, other programs load it, or large writes have reached its limit of throughput or IOPS. The log also reports each write that exceeds `fsync.warningthresholdms`.',
    alerts: ['QuollSlowFsync'],
    logs: ['slow fsync of the transaction log'],
    see: ['docs/reference/disk-faults.md#slow-disk'],
  },
  'disk-stalled': {
    steps: ['Check the device and `dmesg`.'],
    clients: WAIT_FOR_DISK,
    causes:
      'A write to the disk has not completed for over a second. Until it does, the server counts as failed in the summary of `quoll status`.',
    alerts: ['QuollDiskStalled'],
    logs: [
      'disk stalled: keeping new log entries in memory',
      'disk stalled: transferring leadership',
      'disk stalled: shutting down with writes in flight',
    ],
    see: [HUNG],
  },
  'cannot-apply': {
    causes: 'The disk has stayed full or stalled while the other servers kept writing.',
    logs: [
      'disk full: disconnecting clients so that they fail over',
      'disk stalled: disconnecting clients so that they fail over',
    ],
    see: [FULL, HUNG],
  },
  'files-missing': {
    steps: [
      'If the server cannot restore the files, fix what the field `error` names: a full or failing disk, or changed permissions. It tries again every five seconds, and logs when the files are complete.',
    ],
    causes: 'A cleanup program or an operator has deleted the files that the field `files` lists.',
    logs: ['files needed for a restart are missing', 'cannot check or restore the data files'],
    see: [DELETED],
  },
  'log-missing': {
    clients: WAIT_FOR_DISK,
    causes: 'A cleanup program or an operator has deleted recent log segments or snapshots.',
    see: [DELETED],
  },
  'data-directory-lost': {
    steps: [
      'If a quorum still serves, replace the member. Otherwise copy the files away, stop all servers, restore the highest zxid into empty directories, and write `myid` again.',
    ],
    clients:
      'This server opens no session. Connected clients can read, but are disconnected after 7 s if other servers can write. A dynamic observer disconnects them only while the ensemble is busy.',
    causes: "The server's files are no longer at their paths.",
    alerts: ['QuollDataDirectoryLost'],
    logs: [
      'data directory was removed, emptied or unmounted: acknowledging no writes until it is back',
      'data directory lost: disconnecting clients so that they fail over',
      'saved the data in memory as a last snapshot',
      'cannot save the data in memory as a last snapshot',
    ],
    see: [LOST_DIRECTORY],
  },
  'memory-not-saved': {
    severity: 'error',
    title: 'a server was stopped while its data directory was lost, and its memory was not saved',
    steps: [
      'Stop no other server. If one reports `data-directory-lost`, its memory may be the last copy, so follow the steps that `quoll status` prints for it.',
      'If the directory was only unmounted or moved, put it back before you start this server.',
      'Otherwise, if a quorum still serves, replace the member. If not, restore the saved snapshot, backup or archive with the highest zxid. The field `zxid` names the last write that this server had.',
    ],
    clients: CANNOT_CONNECT,
    causes:
      'The server had no directory in which to save a last snapshot, or could not write it. An earlier last snapshot, if there is one, lacks the latest writes.',
    logs: ['stopping while the data directory is lost: the data in memory was not saved'],
    see: [LOST_DIRECTORY],
  } satisfies OwnEntry,
  'data-directory-unwritable': {
    clients: 'No change until the server exits.',
    causes: 'The owner or mode of its files has changed, or the volume has become read-only.',
    logs: ['data directory is not writable: the server will exit when it next needs a new file'],
    see: ['docs/reference/disk-faults.md#unwritable-directory'],
  },
  'file-not-saved': {
    severity: 'warning',
    title: 'the server cannot write or move a file in its data directory',
    steps: [
      'Fix what the field `error` or `reason` names. If `quoll recover` has failed, run it again.',
    ],
    clients:
      'Usually no change. Without a saved change buffer, change streams may have to start over after the restart.',
    causes: 'The disk is full or failing, or the permissions of the directory are wrong.',
    logs: [
      'cannot write the local-access token',
      'cannot save the change buffer',
      'cannot save the DNS answers',
      'cannot save the join addresses',
      'cannot save the notes about peers',
      'cannot store the published address',
      'cannot change the data directory',
      'conflicting log: cannot set the data aside',
    ],
  } satisfies OwnEntry,
  'corrupt-data': {
    steps: [
      'Run `quoll safe-to-stop` before you stop a member.',
      'If a standalone server has exited because of its log, run `quoll check DIR`, and follow the steps for corrupt data in the manual.',
    ],
    clients: 'No change, unless the ensemble needs the vote of a server that is being repaired.',
    causes:
      'The background check of the files (the scrubber), or a read of the log, has found a checksum mismatch. A server that finds corruption in its log at startup does not vote until its peers have repaired the log.',
    alerts: ['QuollCorruptionFound'],
    logs: [
      'corrupt metadata file: writing it again',
      'cannot write the snapshot for a repair',
      'corrupt snapshot: writing a new one',
      'corrupt transaction log: writing a snapshot to replace it',
      'corrupt transaction log, already covered by a snapshot',
      'corrupt file in the history: undo may not reach it',
      'transaction log is corrupt',
      'log corruption will be repaired from peers',
    ],
    see: ['docs/operating/recovery.md#corrupt-data', 'docs/reference/disk-faults.md#corrupt-data'],
  },
  'repaired-at-startup': {
    severity: 'warning',
    title: 'the server has repaired or skipped a file at startup',
    steps: [
      'Read the field `warning`. A torn write needs no action, because it was never acknowledged.',
      'For corruption, run `quoll explain corrupt-data`.',
    ],
    clients: 'No change after a torn write.',
    causes: 'A crash has interrupted a write, or a file is corrupt or missing.',
    logs: ['storage', 'torn write after a crash'],
    see: [
      'docs/reference/disk-faults.md#corrupt-data',
      'docs/reference/disk-faults.md#missing-log',
    ],
  } satisfies OwnEntry,
  diverged: {
    severity: 'error',
    title: "the server's data differs from that of the majority",
    steps: [
      'Do not let a supervisor restart the server, which has exited with code 20.',
      'Keep a copy of its data directory for a bug report, and check the hardware.',
      'Check with `quoll status` that the other servers have a leader. Then move `quoll` out of `dataDir` and `dataLogDir`, and replace the server as after a lost disk.',
    ],
    clients: CANNOT_CONNECT,
    causes:
      'Faulty memory, a faulty disk or a bug has changed the checksum of its data (its state digest).',
    alerts: ['QuollServerDiverged'],
    logs: ['diverged from the majority'],
    see: [DIVERGED],
  } satisfies OwnEntry,
  'corrupt-entries': {
    severity: 'warning',
    title: 'a log entry was corrupted in memory',
    steps: [
      'Start a server that has exited, and any other voter that is down. The server may not vote until a leader has repaired its log.',
      'Test the memory of the server that logs the message, and of the `peer` that it names.',
    ],
    clients:
      'The corrupt entry is dropped, or fetched again. If the leader exits, writes pause for about a second while the other voters elect a new one.',
    causes: 'Faulty memory or a bug.',
    logs: ['a peer sent corrupt log entries', "a log entry is corrupt in this server's memory"],
  } satisfies OwnEntry,
  'digest-mismatch': {
    steps: [
      'If that is impossible, you have to choose. The metric `quoll_state_digest` at `/metrics` on the HTTP port shows which servers agree, but not which are right, so check their hardware and their logs.',
      'Keep a copy of every data directory, stop the servers that you distrust, and recover from quorum loss on one of the others.',
    ],
    clients: 'Writes have stopped, and reads can stop too.',
    causes: 'The state digests differ while too few servers are running.',
    alerts: ['QuollDigestMismatch'],
    logs: ['state digest mismatch with no majority: writes are blocked'],
    see: [DIVERGED, 'docs/operating/recovery.md#recover-from-quorum-loss'],
  },
};
