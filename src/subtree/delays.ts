/**
 * Predicts how long a tenant's rates and `slowFrom` hold a plan's requests. They give no error, so
 * a request that waits too long would end the run halfway, and leave its guard. The predictions
 * follow `TokenBucket` and `Brake` in `server/policy`, for a tenant with no other busy client.
 */
import { TOKEN_BYTES } from '../base/limits.ts';
import type { Allowance } from '../protocol/policy.ts';
import type { Work } from './access.ts';
import { eachPaced } from './pace.ts';
import type { Round } from './rounds.ts';
import { windowsOf } from './steps.ts';
import { type Change, type LiveZnode, requestBytes, type Tree } from './tree.ts';
import { type Finding, growthIn, type Limit, UNITS } from './usage.ts';

/** The rest of a request's timeout is left for its execution, and for errors of the prediction. */
const TIMEOUT_SHARE = 0.9;
/** Also without a timeout: `slowFrom` would keep the subtree guarded for up to an hour. */
const SLOWED_MS_MAX = 20_000;
const AS_SUPER = 'Run the command as the super user';

/** The requests of a run. */
export interface Traffic {
  readonly tree: Tree;
  readonly rounds: readonly Round[];
  /** The znodes that it reads once it has begun to guard or write. */
  readonly rereads: readonly LiveZnode[];
  readonly current: Pick<Work['current'], 'get'>;
}

export function judgeWriteRate({ tree, rounds }: Traffic, perSecond: number): Promise<Finding[]> {
  const tokensOf = (request: readonly Change[]): number =>
    Math.max(request.length, 1) + Math.floor(requestBytes(tree, request) / TOKEN_BYTES);
  return judgeRate(tree, 'writesPerSecond', perSecond, rounds, tokensOf);
}

export function judgeReadRate({ tree, rereads }: Traffic, perSecond: number): Promise<Finding[]> {
  const tokensOf = ({ stat }: LiveZnode): number => 1 + Math.floor(stat.dataLength / TOKEN_BYTES);
  return judgeRate(tree, 'readsPerSecond', perSecond, windowsOf(rereads), tokensOf);
}

/** A request pays afterwards, so it waits for the debt of those before it. */
async function judgeRate<T>(
  tree: Tree,
  key: string,
  perSecond: number,
  rounds: readonly (readonly T[])[],
  tokensOf: (request: T) => number,
): Promise<Finding[]> {
  let tokens = perSecond;
  let totalMs = 0;
  let longestMs = 0;
  await eachPaced(rounds, (round) => {
    const sentMs = totalMs;
    for (const request of round) {
      totalMs += (1_000 * Math.max(1 - tokens, 0)) / perSecond;
      tokens = Math.max(tokens, 1) - tokensOf(request);
    }
    longestMs = Math.max(longestMs, totalMs - sentMs);
  });
  const rule = `the tenant's ${key} of ${perSecond}`;
  if (longestMs > TIMEOUT_SHARE * tree.requestTimeoutMs) {
    const text = `${rule} would delay a request by ${timeText(longestMs)}, and requests time out after ${timeText(tree.requestTimeoutMs)}`;
    return [{ effect: 'fails', text, remedy: `${AS_SUPER}, or raise ${key}` }];
  }
  if (totalMs <= tree.requestTimeoutMs) return [];
  const text = `${rule} will delay the command by about ${timeText(totalMs)}; it does not delay the super user`;
  return [{ effect: 'warns', text }];
}

/** The sum of the waits counts, because other writers go first and may lengthen any one of them. */
export async function judgeSlowFrom(
  traffic: Traffic,
  limits: readonly Limit[],
): Promise<Finding[]> {
  const waitMsMax = TIMEOUT_SHARE * Math.min(traffic.tree.requestTimeoutMs, SLOWED_MS_MAX);
  const findings: Finding[] = [];
  for (const limit of limits) {
    for (const unit of UNITS) {
      const allowance = limit.allowances?.[unit];
      if (allowance === undefined) continue;
      const { peak, waitMs } = await slowedGrowth(traffic, limit, unit, allowance);
      if (waitMs <= waitMsMax) continue;
      const text = `${limit.path} would reach ${peak} ${unit}, and its slowFrom delays growth beyond ${allowance.threshold}, so the writes would wait for ${timeText(waitMs)}`;
      const remedy = `${AS_SUPER}, raise the tenant limit, or remove slowFrom`;
      findings.push({ effect: 'fails', text, remedy });
    }
  }
  return findings;
}

async function slowedGrowth(
  { tree, rounds, current }: Traffic,
  limit: Limit,
  unit: (typeof UNITS)[number],
  allowance: Allowance,
): Promise<{ peak: number; waitMs: number }> {
  const { threshold, burst, perSecond } = allowance;
  let { ceiling, grown } = allowance;
  let used = limit[unit];
  let peak = used;
  let waitMs = 0;
  await eachPaced(rounds.flat(), (request) => {
    const created = new Set<string>();
    let net = 0;
    // The server's estimate misses that a multi deletes a znode that it has created.
    let charged = 0;
    for (const change of request) {
      const growth = growthIn(tree, limit, change, current)[unit];
      if (change.kind === 'create') created.add(change.path);
      if (change.kind !== 'delete' || !created.has(change.path)) charged += growth;
      net += growth;
    }
    // Room that was freed is soon withdrawn from the allowance.
    ceiling = Math.min(ceiling, Math.max(threshold, used) + burst);
    if (charged > 0 && used + charged > threshold) {
      const needed = used + Math.min(grown, burst / 2) + charged;
      waitMs += (1_000 * Math.max(needed - ceiling, 0)) / perSecond;
      ceiling = Math.max(ceiling, needed);
    }
    if (charged < 0 || used + charged > threshold) grown = Math.max(grown + charged, 0);
    used += net;
    peak = Math.max(peak, used);
  });
  return { peak, waitMs };
}

function timeText(ms: number): string {
  return ms < 120_000 ? `${Math.ceil(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`;
}
