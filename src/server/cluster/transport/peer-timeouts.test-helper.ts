import { type Logger, silentLogger } from '../../../common/io/logger.ts';
import { DEFAULT_TIMEOUTS } from '../../config/timeouts.ts';
import { RefusalLog } from '../../refusals/log.ts';
import type { PeerIo } from './listener.ts';
import { PeerTimeouts } from './peer-timeouts.ts';

/** The parts of a `PeerIo` that concern time, with the default configuration. */
export function peerTime(
  nowMs: () => number,
  logger: Logger = silentLogger,
): Pick<PeerIo, 'nowMs' | 'timeouts' | 'refusalLog'> {
  const refusalLog = new RefusalLog({ monotonicMs: nowMs }, logger);
  return { nowMs, timeouts: new PeerTimeouts(DEFAULT_TIMEOUTS, nowMs), refusalLog };
}
