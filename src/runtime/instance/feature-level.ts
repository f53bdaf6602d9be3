import type { ServerConfig } from '../../config/server-config.ts';
import type { Recovered } from '../../datadir/recover.ts';
import { SEED_SLOT } from '../../datadir/seed.ts';
import { Level } from '../../state/ensemble.ts';
import type { State } from '../../state/state.ts';
import type { Platform } from '../io.ts';

/** The highest feature level that this server lets its ensemble reach. */
export function featureLevelMax(config: ServerConfig, { levelSupported }: State): number {
  return Math.min(config.featureLevelMax ?? levelSupported, levelSupported);
}

/**
 * Returns a function that logs each rise of the level, and warns once if the level exceeds
 * `levelMax`. The server keeps running, because a level is never lowered, and a forgotten key must
 * not stop an ensemble.
 *
 * A rise matters only to data that has existed at a lower level. A new tree, whether empty or
 * converted from ZooKeeper's, gets its level by a first rise, which is not logged. Nor is a replay:
 * a new server applies the rises from before its start, and a restarted one may apply the last
 * entries of its own log again.
 */
export function featureLevelLogger(
  { state, undecided }: Pick<Recovered, 'state' | 'undecided'>,
  levelMax: number,
  { clock, logger }: Pick<Platform, 'clock' | 'logger'>,
): () => void {
  const isConverted = state.slot === SEED_SLOT && state.level === Level.importedSessions;
  const hadData = state.slot > 0 && !isConverted;
  const storedSlot = state.slot + undecided.length;
  const startedAtMs = clock.wallMs();
  let from = state.level;
  let hasRisen = false;
  let hasWarned = false;
  return () => {
    const { level } = state;
    if (level > from) {
      if (hadData ? state.slot > storedSlot : hasRisen && state.timeMs > startedAtMs)
        logger.info(
          { from, to: level },
          'feature level raised; versions that lack it cannot use this data',
        );
      from = level;
      // A genesis with a TLS port raises the level in slot 1, before the first rise.
      hasRisen = state.slot > SEED_SLOT;
    }
    if (level <= levelMax || hasWarned) return;
    hasWarned = true;
    logger.warn(
      { featureLevel: level, maxFeatureLevel: levelMax },
      'the feature level is already above quoll.maxFeatureLevel; a rollback needs an export or a backup',
    );
  };
}
