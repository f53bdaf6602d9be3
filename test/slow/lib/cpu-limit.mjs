// Limits a process's CPU time with SIGSTOP and SIGCONT, which needs no control group.
import { readFileSync } from 'node:fs';

const POLL_MS = 10;
/** `/proc` counts CPU time in hundredths of a second. */
const CLOCK_TICK_MS = 10;
/** On a busy machine this program is late, and must not make up for that with one long stop. */
const STOP_MS_MAX = 2_000;

/** The CPU time of a process since its start. */
export function usedMs(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return (Number(fields[11]) + Number(fields[12])) * CLOCK_TICK_MS;
}

/** Gives a server `share` of one core. Returns `{ stops, end }`; `stops` counts the pauses so far. */
export function limitCpu(server, share) {
  const { pid } = server.child;
  let [lastMs, lastUsedMs, creditMs] = [performance.now(), usedMs(pid), 0];
  const timer = setInterval(() => {
    if (server.exit !== null) return;
    const [nowMs, nowUsedMs] = [performance.now(), usedMs(pid)];
    const wasStopped = creditMs < 0;
    creditMs += share * (nowMs - lastMs) - (nowUsedMs - lastUsedMs);
    creditMs = Math.max(-share * STOP_MS_MAX, Math.min(creditMs, CLOCK_TICK_MS));
    [lastMs, lastUsedMs] = [nowMs, nowUsedMs];
    if (creditMs < 0 === wasStopped) return;
    server.kill(wasStopped ? 'SIGCONT' : 'SIGSTOP');
    if (!wasStopped) limit.stops++;
  }, POLL_MS);
  const end = () => {
    clearInterval(timer);
    server.kill('SIGCONT');
  };
  const limit = { stops: 0, end };
  return limit;
}
