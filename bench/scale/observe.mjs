// Takes the figures of one step.
import { readFileSync } from 'node:fs';
import { cpuSeconds, peakResidentBytes, resetPeak, sleep } from '../lib/processes.mjs';
import { monotonicMs } from '../lib/snapshots.mjs';
import { Bystanders } from './bystanders.mjs';
import { longestPauses } from './pauses.mjs';

const SAMPLE_MS = 50;
/** A server may defer work, and an election follows the pause that causes it. */
const AFTERMATH_MS = 3000;

/** CPU time and peak memory. It samples them, because servers may end or start meanwhile. */
class Usage {
  #byPid = new Map();
  #peakBytes = 0;

  constructor(ensemble) {
    this.ensemble = ensemble;
    for (const pid of ensemble.pids) {
      resetPeak(pid);
      const seconds = cpuSeconds(pid);
      this.#byPid.set(pid, { first: seconds, last: seconds });
    }
    this.timer = setInterval(() => this.#sample(), SAMPLE_MS);
  }

  #sample() {
    for (const pid of this.ensemble.pids) {
      try {
        this.#byPid.set(pid, { first: 0, ...this.#byPid.get(pid), last: cpuSeconds(pid) });
        this.#peakBytes = Math.max(this.#peakBytes, peakResidentBytes(pid));
      } catch {
        // The process has just ended. `Site.checkServers` reports it if that is unexpected.
      }
    }
  }

  finish() {
    clearInterval(this.timer);
    this.#sample();
    const seconds = [...this.#byPid.values()].reduce((sum, one) => sum + one.last - one.first, 0);
    return { cpuMs: seconds * 1000, peakBytes: this.#peakBytes };
  }
}

async function pausesOf(site, members, window) {
  const all = [];
  for (const { probeFile } of members) {
    if (probeFile === undefined) return {};
    all.push(await site.until(() => longestPauses(readFileSync(probeFile, 'latin1'), window)));
  }
  const most = (key) => Math.max(...all.map((pauses) => pauses[key]));
  return { turnMs: most('turnMs'), gcMs: most('gcMs') };
}

const expiredOf = (clients) => [...clients].reduce((sum, client) => sum + client.expired, 0);

/** Measures `work`. `absent` is the server that it stops or starts, if any. */
export async function observe(site, { work, absent }) {
  const present = site.others(absent);
  const bystanders = new Bystanders(present.map(({ port }) => port));
  site.onClose(() => bystanders.stop());
  const step = async () => {
    await bystanders.ready;
    const expiredBefore = expiredOf(site.clients);
    const usage = new Usage(site.ensemble);
    site.onClose(() => clearInterval(usage.timer));
    const fromMs = monotonicMs();
    await work();
    const timeMs = monotonicMs() - fromMs;
    await sleep(AFTERMATH_MS);
    const { waitMs, elections, expired } = await bystanders.finish();
    const window = { fromMs, toMs: monotonicMs() };
    const figures = { timeMs, waitMs, elections, ...usage.finish() };
    // A client learns that its session has expired only from a server.
    await Promise.all([...site.clients].map((client) => client.sync()));
    figures.expired = expired + expiredOf(site.clients) - expiredBefore;
    return { ...figures, ...(await pausesOf(site, present, window)) };
  };
  return Promise.race([step(), bystanders.failure]).finally(() => bystanders.stop());
}
