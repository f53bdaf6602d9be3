import { type Derivation, noteDerived, raised, report } from './derivation.ts';
import { deriveLatin1Directories } from './latin1-directories.ts';
import type { StorageConfig } from './server-config.ts';

const SNAP_SIZE = 'snapSizeLimitInKb';
const SNAP_SIZE_DEFAULT_KIB = 4_194_304;
/** As in ZooKeeper; with fewer, one bad disk block could leave no snapshot to start from. */
const RETAIN_MIN = 3;
export const HISTORY_DEFAULT_BYTES = 33_554_432;
export const HISTORY_MEMORY_DIVISOR = 32;
const HISTORY_BYTES_MIN = 4_096;
const UNDO_HOURS_MIN = 24;
const HOUR_MS = 3_600_000;

export function deriveStorage(d: Derivation): StorageConfig {
  const settings = d.settings;
  const dataDir = requiredDataDir(d);
  const dataLogDir = settings.text('dataLogDir') ?? dataDir;
  noteDerived(d, 'dataLogDir', dataLogDir);
  const forceSync = settings.text('forceSync') !== 'no';
  if (!forceSync) {
    report(
      d,
      'warning',
      'forceSync',
      'fsync is disabled; a power failure will lose acknowledged writes',
    );
  }
  return {
    dataDir,
    dataLogDir,
    latin1Directories: deriveLatin1Directories(d),
    dataDirAutocreate: settings.boolean('datadir.autocreate'),
    takeOver: settings.word('quoll.takeOver'),
    isFirstInstall: settings.boolean('quoll.firstInstall'),
    ignoresDigest: settings.boolean('quoll.ignoreDigest'),
    forceSync,
    fsyncWarningThresholdMs: settings.number('fsync.warningthresholdms'),
    snapSizeLimitBytes: snapSizeLimitBytes(d),
    snapRetainCount: raised(d, 'autopurge.snapRetainCount', RETAIN_MIN),
    purge: settings.boolean('quoll.purge'),
    undoBytes: undoBytes(d),
    undoMs: Math.max(UNDO_HOURS_MIN, settings.number('autopurge.purgeInterval')) * HOUR_MS,
    historyBytes: historyBytes(d),
    featureLevelMax: settings.numberIfSet('quoll.maxFeatureLevel'),
    enforceQuota: settings.boolean('enforceQuota'),
    extendedTypesEnabled: settings.boolean('extendedTypesEnabled'),
    containers: {
      checkIntervalMs: settings.number('znode.container.checkIntervalMs'),
      maxPerMinute: settings.number('znode.container.maxPerMinute'),
      maxNeverUsedIntervalMs: settings.number('znode.container.maxNeverUsedIntervalMs'),
    },
  };
}

function requiredDataDir(d: Derivation): string {
  const dataDir = d.settings.text('dataDir');
  if (dataDir !== undefined) return dataDir;
  report(d, 'error', 'dataDir', 'missing: add dataDir=<directory> or pass --data-dir');
  return '';
}

/**
 * ZooKeeper can disable the size limit because it also counts transactions. Quoll has only the
 * size.
 */
function snapSizeLimitBytes(d: Derivation): number {
  const kib = d.settings.number(SNAP_SIZE);
  if (kib > 0) return kib * 1024;
  const message = `the limit cannot be disabled, because the log would grow without bound; using ${SNAP_SIZE_DEFAULT_KIB}`;
  report(d, 'warning', SNAP_SIZE, message);
  noteDerived(d, SNAP_SIZE, String(SNAP_SIZE_DEFAULT_KIB));
  return SNAP_SIZE_DEFAULT_KIB * 1024;
}

/** Dynamic observers and servers inside another program are disposable, or short of space. */
function undoBytes(d: Derivation): number | null {
  const key = 'quoll.undoBytes';
  const value = d.settings.numberIfSet(key);
  if (value !== null) return value;
  if (!d.isInProcess && d.settings.words('gossip.join').length === 0) return null;
  noteDerived(d, key, '0');
  return 0;
}

function historyBytes(d: Derivation): number {
  const key = 'quoll.historyBytes';
  const value = d.settings.numberIfSet(key);
  if (value !== null) return value === 0 ? 0 : raised(d, key, HISTORY_BYTES_MIN);
  const share = Math.min(HISTORY_DEFAULT_BYTES, Math.floor(d.memoryBytes / HISTORY_MEMORY_DIVISOR));
  noteDerived(d, key, String(share));
  return share;
}
