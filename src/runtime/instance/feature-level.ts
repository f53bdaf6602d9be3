import type { ServerConfig } from '../../config/server-config.ts';
import type { Logger } from '../../io/logger.ts';
import type { State } from '../../state/state.ts';

/** The highest feature level that this server lets its ensemble reach. */
export function featureLevelMax(config: ServerConfig, { levelSupported }: State): number {
  return Math.min(config.featureLevelMax ?? levelSupported, levelSupported);
}

/**
 * Returns a function that logs each rise above `initial`, and warns once if the level exceeds
 * `levelMax`. The server keeps running, because a level is never lowered, and a forgotten key must
 * not stop an ensemble.
 */
export function featureLevelLogger(
  initial: number,
  levelMax: number,
  logger: Logger,
): (level: number) => void {
  let from = initial;
  let hasWarned = false;
  return (level) => {
    if (level > from) {
      logger.info(
        { from, to: level },
        'feature level raised; versions that lack it cannot use this data',
      );
      from = level;
    }
    if (level <= levelMax || hasWarned) return;
    hasWarned = true;
    logger.warn(
      { featureLevel: level, maxFeatureLevel: levelMax },
      'the feature level is already above quoll.maxFeatureLevel; a rollback needs an export or a backup',
    );
  };
}
