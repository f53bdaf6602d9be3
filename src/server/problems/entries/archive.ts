import { type Entries, type OwnEntry, UNAFFECTED } from '../problem.ts';

const FAILURES = 'docs/reference/archive.md#failures';
const EMPTY_SERVERS = 'docs/reference/archive.md#empty-servers';
const DELETED_OBJECTS = 'docs/reference/archive.md#restore-deleted-objects';
const ENCRYPTION = 'docs/reference/archive.md#encryption';
const WARNING = { severity: 'warning', clients: UNAFFECTED } as const;

export const ARCHIVE: Entries = {
  'archive-behind': {
    steps: [
      'If the servers have stopped before the last upload, do not delete their volumes until the ensemble has run again and uploaded the remaining writes.',
    ],
    causes:
      'The store is failing or slow. The oldest write that is not yet archived has waited 30 seconds longer than `quoll.archive.intervalMs`, and `quoll_archive_behind` is 1.',
    alerts: ['QuollArchiveBehind'],
    logs: ['stopping before the last writes are archived'],
    see: [FAILURES],
  },
  'archive-failing': {
    steps: ['Fix what the field `error` names. Uploads resume without a restart.'],
    causes:
      'The store is unreachable, is full or refuses the credentials, or the server cannot read its own transaction log. The message is logged once a minute.',
    logs: ['archive request failed'],
    see: [FAILURES],
  },
  'archive-credentials-not-renewed': {
    ...WARNING,
    title: 'the server keeps its previous AWS credentials',
    steps: ['Fix what the field `reason` names. The server tries again after 30 seconds.'],
    causes: 'The credentials file is incomplete, or the service that issues credentials fails.',
    logs: ['cannot renew the AWS credentials'],
  } satisfies OwnEntry,
  'archive-key-missing': {
    causes: 'The key file was overwritten. The server uploads a snapshot with its new key.',
    see: [ENCRYPTION],
  },
  'archive-old-key-missing': {
    causes: 'A key was removed before the objects that it encrypts had expired.',
    see: [ENCRYPTION],
  },
  'archive-missing': {
    steps: [
      '`quoll archive begin`, run against a member, resumes the uploads without the missing objects. It is also the right choice if you have moved to a new endpoint with an empty bucket of the same name. If you change `quoll.archive.url` itself, the command is not needed.',
    ],
    causes: 'The archive lacks objects that the server has seen there before.',
    logs: ['the archive is missing or is another one'],
    see: [FAILURES],
  },
  'archive-url-changed': {
    ...WARNING,
    title: 'the server uploads to another archive than before',
    steps: ['If you did not intend that, set `quoll.archive.url` back to the field `previous`.'],
    causes: '`quoll.archive.url` was changed since the last start.',
    logs: ['the archive URL has changed'],
  } satisfies OwnEntry,
  'archive-restore-blocked': {
    steps: [
      "Do not remove a history that is another ensemble's backup. Give this ensemble its own prefix in `quoll.archive.url` instead.",
      'A new prefix also helps if you still need the states before a restore, or if the bucket locks its objects.',
    ],
    clients: 'No change, but if all disks were lost now, the automatic restore would not work.',
    causes:
      '`restoreAtBootstrap` is set, and there are four causes: the archive has a second history, as it does after every restore or recovery; its only history belongs to another ensemble; it has a newer format than the server can read; or a server lacks the encryption key or read access. The histories are checked at each maintenance.',
    logsMessage: true,
    see: ['docs/reference/archive.md#histories'],
  },
  'archive-several-histories': {
    steps: [
      "Do not remove a history that is another ensemble's backup. Give this ensemble its own prefix in `quoll.archive.url` instead.",
    ],
    causes:
      'Another ensemble has uploaded to the same URL: a test restore, a clone, or this ensemble before a second take-over. `quoll archive verify` and `quoll log` then need `--history` too. The histories are checked at each maintenance.',
    see: ['docs/reference/archive.md#histories'],
  },
  'archive-retention-overdue': {
    causes:
      'Objects are still in the archive 30 minutes after their retention period, because another server has recorded in the archive that it still needs them. That server belongs to a clone of the ensemble.',
    see: ['docs/reference/archive.md#retention'],
  },
  'archive-objects-undeletable': {
    causes:
      'A lock or a missing permission keeps expired objects, which make every restore slower.',
    alerts: ['QuollArchiveUndeletable'],
  },
  'archive-maintenance-suspended': {
    causes:
      'The archive has more snapshots, server restarts or histories than the uploader may keep in memory. Uploads continue, and maintenance is tried again within a day.',
    alerts: ['QuollArchiveMaintenanceSuspended'],
    see: ['docs/reference/archive.md#limits'],
  },
  'archive-date-in-doubt': {
    causes: 'A clock is or was wrong, the archive was copied, or it had no upload for days.',
    see: ['docs/reference/archive.md#retention'],
  },
  'archive-settings-differ': {
    title: 'only some servers restore from the archive automatically',
    clients: UNAFFECTED,
    causes: 'Only some servers have `quoll.archive.restoreAtBootstrap`.',
    see: [EMPTY_SERVERS],
  },
  'archive-delete-forbidden': {
    ...WARNING,
    title: 'obsolete objects stay in the archive',
    steps: ['Allow `s3:DeleteObject`, unless the bucket locks its objects for a limited time.'],
    causes:
      'The bucket locks its objects against deletion, or the credentials lack that permission.',
    logs: ['the store forbids deleting obsolete archive objects'],
  } satisfies OwnEntry,
  'archive-gap': {
    ...WARNING,
    title: 'the archive lacks a range of transactions',
    steps: [
      'Uploads continue from a snapshot without any action, but you cannot restore to a point in the gap.',
      'To outlast longer outages, raise `autopurge.snapRetainCount`.',
    ],
    causes:
      "The servers deleted old parts of their transaction logs before those parts were uploaded. Either the store was down for a long time, or uploads are slower than the ensemble's writes.",
    logs: ['the log was trimmed before it was archived'],
    see: [FAILURES],
  } satisfies OwnEntry,
  'archive-damaged': {
    ...WARNING,
    title: 'objects in the archive are missing or corrupt',
    steps: [
      "Run `quoll archive verify URL`, and check the bucket's lifecycle rules. If the archive is incomplete, the server uploads a new snapshot by itself.",
      'If an automatic restore has failed on a corrupt object and the bucket keeps versions, run `quoll restore URL --hidden --into DATADIR` on each stopped server.',
    ],
    clients: 'No change while the ensemble runs. A restore can fail or lack writes.',
    causes:
      "A snapshot's upload was interrupted, objects were deleted, or the store has lost or corrupted an object.",
    logs: [
      'the archive is incomplete',
      'cannot read an archived object',
      'the archive is damaged',
      'the bucket may have intact versions of corrupt archive objects',
    ],
    see: ['docs/reference/archive.md#list-and-verify', DELETED_OBJECTS],
  } satisfies OwnEntry,
  'awaiting-archive': {
    steps: [
      'If the line has the field `servers`, read the logs of those servers, and give all voters the same archive.',
      'If the archive has data, find the right history with `quoll archive list URL`, and run `quoll restore URL --history ID --into DATADIR` on each stopped server. The newest history may be that of a test restore, so check its hosts. To start empty, use another prefix.',
      'An automatic restore does not choose among several histories. It continues once you have removed the others with `quoll archive remove URL --history ID`.',
    ],
    causes:
      "The store is unreachable, or has data that the servers may not restore by themselves. An automatic restore waits until nothing has been uploaded for 90 seconds. Bootstrap also waits for servers that cannot read their archive, or whose archive has data that this server's archive lacks.",
    logs: [
      'bootstrap is waiting for the archive, which may have the data of this ensemble',
      'bootstrap is waiting until uploads to the archive have stopped',
      'bootstrap is waiting for servers whose archive is unread or has other data',
      'bootstrap blocked: not starting an empty ensemble beside the archive',
    ],
    see: [EMPTY_SERVERS],
  },
  'archive-objects-hidden': {
    causes: "The archive's objects were deleted, and the bucket has kept their versions.",
    logs: ['bootstrap is waiting because the archive has deleted objects that can be restored'],
    see: [DELETED_OBJECTS],
  },
  'archive-versions-unchecked': {
    severity: 'warning',
    title: 'an empty server cannot see deleted objects in the archive',
    steps: [
      'Allow `s3:ListBucketVersions` and `s3:GetObjectVersion`.',
      "If the store cannot list versions and you expected data, stop the servers and recover the objects with the store's tools.",
    ],
    clients: 'They get an empty tree if the archive looks empty.',
    causes:
      'The store forbids listing object versions, or cannot list them. The server uses only the objects that are visible.',
    logs: [
      'cannot check whether the archive was deleted',
      'cannot check whether the archive was deleted in this kind of store',
    ],
    see: [DELETED_OBJECTS],
  } satisfies OwnEntry,
};
