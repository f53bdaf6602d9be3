import { stall } from './disk-timing.ts';
import type { Victims } from './victims.ts';

const POWER_FAILURE_SHARE = 0.3;

/**
 * One disk, often the leader's, completes nothing. Sometimes the machine loses power before the
 * disk returns, and with it the entries that the server has applied from memory.
 */
export function stalledDisk({ cluster, prng }: Victims): () => void {
  const server = (prng.chance(0.5) ? cluster.leader : null) ?? prng.pick(cluster.everyone);
  const losesPower = prng.chance(POWER_FAILURE_SHARE);
  const resume = stall(server.speed);
  return () => {
    if (losesPower) server.powerOff();
    resume();
    if (losesPower) cluster.startLater(server, prng.between(1, 50_000));
  };
}
