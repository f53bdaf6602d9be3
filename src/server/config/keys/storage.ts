import { TREE_BYTES_MAX } from '../../../common/base/limits.ts';
import { UNDO_BYTES_SETTING_MAX } from '../../../common/base/undo-limit.ts';
import {
  accepted,
  boolean,
  fileKey,
  fraction,
  honoured,
  int,
  jvmKey,
  type KeySection,
  long,
  loud,
  text,
  word,
  yesNo,
} from '../key.ts';

const BY_BYTES = 'Quoll triggers snapshots by log size; set snapSizeLimitInKb';
const GROUP_COMMIT = 'writes that arrive during one fsync are batched into the next automatically';
const OWN_FORMAT = 'Quoll uses its own file formats';

export const storage: KeySection = {
  title: 'Data, log and snapshots',
  keys: [
    honoured(
      'dataDir',
      text,
      null,
      'Directory for snapshots and, by default, the transaction log.',
      {
        property: null,
        defaultNote: 'none; ./quoll-data when there is no configuration file',
      },
    ),
    honoured(
      'dataLogDir',
      text,
      null,
      'Directory for the transaction log, ideally on a dedicated disk.',
      {
        property: null,
        defaultNote: 'dataDir',
      },
    ),
    honoured(
      'datadir.autocreate',
      boolean,
      'true',
      'Creates missing data directories; `false` makes a missing one an error.',
    ),
    honoured(
      'forceSync',
      yesNo,
      'yes',
      '`no` acknowledges writes without fsync, so a power failure loses acknowledged writes.',
    ),
    honoured(
      'fsync.warningthresholdms',
      long(0, 'ms'),
      '1000',
      'Log writes that take longer than this, including fsync, are counted and logged as warnings.',
      { property: 'zookeeper.fsync.warningthresholdms' },
    ),
    honoured(
      'snapSizeLimitInKb',
      long(-1, 'KiB'),
      '4194304',
      'Maximum log growth between snapshots. Quoll takes a snapshot earlier if replaying the log would make a restart slow, but normally not before 64 MiB. A smaller value makes snapshots more frequent.',
    ),
    honoured(
      'autopurge.snapRetainCount',
      int(0),
      '3',
      'Snapshots to keep. Values below 3 are raised to 3. A small volume keeps fewer, with a warning.',
      fileKey,
    ),
    honoured(
      'autopurge.purgeInterval',
      int(0, 'hours'),
      '24',
      'Hours of history to keep for `quoll undo`, within `quoll.undoBytes`. Values below 24 mean 24. Quoll purges after each snapshot, whatever the value.',
      fileKey,
    ),
    accepted('snapCount', int(0), '100000', 'Transactions between two snapshots.', BY_BYTES),
    accepted(
      'txnLogSizeLimitInKb',
      long(-1, 'KiB'),
      '-1',
      'Size at which a new log file begins.',
      'Quoll sets the size of log segments itself',
    ),
    accepted(
      'preAllocSize',
      long(0, 'KiB'),
      '65536',
      'Space preallocated for a log file.',
      'Quoll preallocates log segments itself',
    ),
    accepted(
      'flushDelay',
      long(0, 'ms'),
      '0',
      'Delay before an fsync, to batch more writes.',
      GROUP_COMMIT,
    ),
    accepted('maxBatchSize', int(0), '1000', 'Maximum writes per fsync.', GROUP_COMMIT),
    accepted(
      'maxWriteQueuePollTime',
      long(0, 'ms'),
      null,
      'Time to wait for another write before an fsync.',
      GROUP_COMMIT,
      { defaultNote: 'flushDelay / 3' },
    ),
    accepted(
      'commitLogCount',
      int(0),
      '500',
      'Writes cached in memory for lagging followers.',
      'lagging followers catch up from the log',
    ),
    accepted(
      'snapshotSizeFactor',
      fraction(-1, 1_000_000),
      '0.33',
      'Maximum ratio of log size to snapshot size at which a follower catches up from the log.',
      'lagging followers catch up from the log',
    ),
    accepted(
      'digest.enabled',
      boolean,
      'true',
      'Digests of the tree in log and snapshots.',
      'the state digest is always enabled',
    ),
    accepted('closeSessionTxn.enabled', boolean, 'true', 'Format of the log.', OWN_FORMAT),
    accepted(
      'serializeLastProcessedZxid.enabled',
      boolean,
      'true',
      'Format of snapshots.',
      OWN_FORMAT,
    ),
    accepted(
      'snapshot.compression.method',
      word('', 'gz', 'snappy'),
      '',
      'Compresses snapshots.',
      'snapshots are written uncompressed, in the in-memory layout',
    ),
    accepted(
      'snapshot.trust.empty',
      boolean,
      'false',
      'Allows startup with logs but no snapshot.',
      'Quoll verifies that its log is complete',
    ),
    accepted(
      'db.autocreate',
      boolean,
      'true',
      '`false`: a voter with an empty data directory does not vote before it is in sync.',
      'a voter with an empty data directory never votes, except during bootstrap',
    ),
    honoured(
      'znode.container.checkIntervalMs',
      int(1, 'ms'),
      '60000',
      'Interval between checks for empty containers and expired TTL znodes.',
      jvmKey('znode.container.checkIntervalMs'),
    ),
    honoured(
      'znode.container.maxPerMinute',
      int(1),
      '10000',
      'Maximum containers and TTL znodes deleted per minute.',
      jvmKey('znode.container.maxPerMinute'),
    ),
    honoured(
      'znode.container.maxNeverUsedIntervalMs',
      long(0, 'ms'),
      '0',
      'Containers that never had a child are deleted after this time; 0 keeps them.',
      jvmKey('znode.container.maxNeverUsedIntervalMs'),
    ),
    honoured('extendedTypesEnabled', boolean, 'false', 'Enables znodes with a time to live (TTL).'),
    accepted(
      'emulate353TTLNodes',
      boolean,
      'false',
      'Reads TTL nodes as ZooKeeper 3.5.3 stored them.',
      'Quoll never writes that format',
      loud,
    ),
    honoured('enforceQuota', boolean, 'false', 'Rejects writes that exceed a hard quota.'),
  ],
};

export const own: KeySection = {
  title: "Quoll's own keys",
  keys: [
    honoured(
      'quoll.maxTreeBytes',
      { kind: 'size', min: 1_048_576, max: TREE_BYTES_MAX },
      null,
      'Memory limit of the tree. Above it, writes that enlarge the tree are rejected.',
      {
        defaultNote: 'half of the memory of the machine or its cgroup, at most 32g',
      },
    ),
    honoured(
      'quoll.historyBytes',
      { kind: 'size', min: 0, max: 1_073_741_824 },
      null,
      'Memory for the recent changes that change streams replay. 0 turns change streams off.',
      {
        defaultNote: '1/32 of the memory of the machine or its cgroup, at most 32m',
      },
    ),
    honoured(
      'quoll.takeOver',
      word('false', 'true', 'preload'),
      'false',
      '`true` takes over the data and sessions of a stopped ZooKeeper in the same directories. `preload` follows a running one until `quoll cutover`. After the take-over, both keep a server without data from starting an empty tree, and make it fence ZooKeeper again after a replaced disk or a restore.',
    ),
    honoured(
      'quoll.firstInstall',
      boolean,
      'false',
      'Lets a take-over that finds no ZooKeeper data on any voter start an empty tree. It also lets the sample configuration of the packages start an empty tree on a machine that has taken-over data. Remove it after the first start.',
    ),
    honoured(
      'quoll.ignoreDigest',
      boolean,
      'false',
      "Lets a take-over accept data that does not match the digest in ZooKeeper's files.",
    ),
    honoured(
      'quoll.purge',
      boolean,
      'true',
      'Deletes snapshots and logs that are no longer needed, after each snapshot.',
    ),
    honoured(
      'quoll.undoBytes',
      { kind: 'size', min: 0, max: UNDO_BYTES_SETTING_MAX },
      null,
      'Disk space for older log segments and snapshots, which `quoll log` and `quoll undo` read. They are deleted first when space is short. 0 keeps only what `autopurge.snapRetainCount` needs.',
      {
        defaultNote:
          'a tenth of the volume, at most 8g, leaving a fifth free; 0 for test and embedded servers, dynamic observers, a tmpfs, and volumes of unknown size',
      },
    ),
    honoured(
      'quoll.logLevel',
      word('debug', 'info', 'warn', 'error'),
      'info',
      'Minimum severity of log messages.',
    ),
    honoured(
      'quoll.logFormat',
      word('auto', 'pretty', 'json'),
      'auto',
      'Log format. `auto` selects `pretty` on a terminal and `json` otherwise.',
    ),
  ],
};
