import { silentLogger } from '../../common/io/logger.ts';
import type { SnapshotterOptions } from './snapshotter.ts';

/** For a replica that is in the middle of a slot, so that only `applied` starts a snapshot. */
export const SNAPSHOTTER_DEFAULTS: Pick<
  SnapshotterOptions,
  'logger' | 'onMissing' | 'position' | 'hasDirectory' | 'whenStored' | 'beforeWrite'
> = {
  logger: silentLogger,
  onMissing: () => {},
  position: () => null,
  hasDirectory: () => true,
  unwrittenBytes: () => 0,
  whenStored: () => null,
  beforeWrite: () => Promise.resolve(),
};
