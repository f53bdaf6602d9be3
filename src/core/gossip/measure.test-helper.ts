import { Prng } from '../../common/base/prng.ts';
import { Histogram } from '../../common/base/summary.ts';
import { GossipCluster } from './cluster.test-helper.ts';
import type { MemberId } from './member.ts';
import { LAN } from './network.test-helper.ts';
import type { GossipNode } from './node.test-helper.ts';
import { GOSSIP_TUNING } from './options.ts';
import { TICK_MS } from './world.test-helper.ts';

const PERIOD_MS = GOSSIP_TUNING.probeTicks * TICK_MS;
const COMMIT_EVERY_MS = 50;
const BODY_BYTES = 1000;
/** All members exchange states in the first half minute, then 1,000 of them once in this time. */
const SETTLING_MS = 40_000;
const IDLE_MS = 180_000;

export interface Setting {
  readonly members: number;
  readonly voters: number;
  readonly loss: number;
  readonly seed: number;
}

/** Figures of one cluster; times in milliseconds but where the name says periods. */
export interface Figures extends Setting {
  readonly messages: number;
  readonly bytes: number;
  readonly deliveryP50: number;
  /** The percentiles of the delivery time. */
  readonly deliveryMs: readonly number[];
  readonly deliveryP99: number;
  readonly lastP50: number;
  readonly lastP99: number;
  readonly lastMax: number;
  readonly copies: number;
  /** Copies of the log that leave the leader: to the other voters, and down the tree. */
  readonly leaderCopies: number;
  readonly probePeriods: number;
  readonly suspectedMs: number;
  readonly everyoneMs: number;
  readonly crashWorstMs: number;
  readonly crashRepairMs: number;
  readonly crashKnownMs: number;
}

/** One cluster, measured in quiet, under load, while single members die, and when many do. */
export function measure(setting: Setting, samples: number): Figures {
  const cluster = begin(setting);
  cluster.run(SETTLING_MS);
  const idle = measureIdle(cluster);
  load(cluster, 5_000);
  const delivery = measureDelivery(cluster, 10_000);
  const detection = measureDetection(cluster, samples);
  cluster.run(10_000);
  return { ...setting, ...idle, ...delivery, ...detection, ...measureCrash(cluster) };
}

function begin({ members, voters, loss, seed }: Setting): GossipCluster {
  const cluster = new GossipCluster(new Prng(seed).fork(), {
    voters,
    observers: members - voters,
    faults: { ...LAN, loss },
    codecEvery: Infinity,
    tellsStalls: false,
  });
  cluster.startKnown();
  return cluster;
}

function sum(cluster: GossipCluster, of: (node: GossipNode) => number): number {
  return cluster.nodes.reduce((total, node) => total + of(node), 0);
}

function measureIdle(cluster: GossipCluster): Pick<Figures, 'messages' | 'bytes'> {
  const total = () => ({
    messages: sum(cluster, ({ traffic }) => traffic.messages),
    bytes: sum(cluster, ({ traffic }) => traffic.bytes),
  });
  const before = total();
  cluster.run(IDLE_MS);
  const after = total();
  const share = 1000 / IDLE_MS / cluster.nodes.length;
  return {
    messages: (after.messages - before.messages) * share,
    bytes: (after.bytes - before.bytes) * share,
  };
}

function load(cluster: GossipCluster, ms: number): void {
  for (let passed = 0; passed < ms; passed += COMMIT_EVERY_MS) {
    cluster.commit(BODY_BYTES);
    cluster.run(COMMIT_EVERY_MS);
  }
}

/** Latest arrival of each slot, by slot. */
function watchDeliveries(cluster: GossipCluster): { all: Histogram; last: Map<number, number> } {
  const all = new Histogram(0.1);
  const last = new Map<number, number>();
  cluster.onDelivery = (_, { slot }) => {
    const took = cluster.now - (cluster.committedAt[slot] as number);
    all.record(took);
    last.set(slot, Math.max(last.get(slot) ?? 0, took));
  };
  return { all, last };
}

function measureDelivery(
  cluster: GossipCluster,
  ms: number,
): Pick<
  Figures,
  | 'deliveryMs'
  | 'deliveryP50'
  | 'deliveryP99'
  | 'lastP50'
  | 'lastP99'
  | 'lastMax'
  | 'copies'
  | 'leaderCopies'
> {
  cluster.runUntil(() => cluster.isLevel(), 30_000);
  const begun = cluster.log.length;
  const copies = sum(cluster, ({ traffic }) => traffic.copies);
  const leaders = cluster.leader.traffic.copies;
  const { all, last } = watchDeliveries(cluster);
  load(cluster, ms);
  cluster.runUntil(() => cluster.isLevel(), 30_000);
  cluster.onDelivery = () => {};
  const entries = cluster.log.length - begun;
  const lasts = new Histogram(0.1);
  for (const took of last.values()) lasts.record(took);
  const share = 1 / entries / cluster.observers.length;
  return {
    deliveryMs: Array.from({ length: 100 }, (_, i) => all.quantile((i + 1) / 100)),
    deliveryP50: all.quantile(0.5),
    deliveryP99: all.quantile(0.99),
    lastP50: lasts.quantile(0.5),
    lastP99: lasts.quantile(0.99),
    lastMax: lasts.max,
    copies: (sum(cluster, ({ traffic }) => traffic.copies) - copies) * share,
    leaderCopies: cluster.options.voters - 1 + (cluster.leader.traffic.copies - leaders) / entries,
  };
}

interface Death {
  readonly at: number;
  probedAt: number;
  suspectedAt: number;
  readonly knows: Set<GossipNode>;
  knownAt: number;
}

function measureDetection(
  cluster: GossipCluster,
  samples: number,
): Pick<Figures, 'probePeriods' | 'suspectedMs' | 'everyoneMs'> {
  const deaths: Death[] = [];
  while (deaths.length < samples) {
    const victims = Math.max(1, Math.floor(cluster.nodes.length / 50));
    deaths.push(...killAndWatch(cluster, victims));
  }
  const mean = (of: (death: Death) => number) =>
    deaths.reduce((total, death) => total + of(death) - death.at, 0) / deaths.length;
  return {
    probePeriods: mean(({ probedAt }) => probedAt) / PERIOD_MS,
    suspectedMs: mean(({ suspectedAt }) => suspectedAt),
    everyoneMs: mean(({ knownAt }) => knownAt),
  };
}

/** Kills some members at a random moment, and restarts them once all others have noticed. */
function killAndWatch(cluster: GossipCluster, count: number): Death[] {
  const { prng } = cluster;
  cluster.run(prng.fraction() * 2 * PERIOD_MS);
  const victims = prng.shuffled(cluster.observers).slice(0, count);
  const deaths = new Map<MemberId, Death>();
  for (const victim of victims) {
    victim.crash();
    const { now } = cluster;
    deaths.set(victim.id, { at: now, probedAt: 0, suspectedAt: 0, knows: new Set(), knownAt: 0 });
  }
  cluster.onSend = (_, { to, message }) => {
    const death = deaths.get(to ?? '');
    if (message.type === 'ping' && death?.probedAt === 0) death.probedAt = cluster.now;
  };
  cluster.onChange = (observer, { kind, id }) => {
    const death = deaths.get(id);
    if (death === undefined) return;
    if (kind === 'suspected' && death.suspectedAt === 0) death.suspectedAt = cluster.now;
    if (kind !== 'died') return;
    death.knows.add(observer);
    if (death.knows.size >= cluster.running.length) death.knownAt = cluster.now;
  };
  cluster.runUntil(() => [...deaths.values()].every(({ knownAt }) => knownAt > 0), 300_000);
  cluster.onSend = () => {};
  cluster.onChange = () => {};
  for (const victim of victims) cluster.joinSoon(victim, cluster.leader);
  cluster.run(5000);
  return [...deaths.values()];
}

/** A fifth of the observers die at once under load: how late is the log, and for how long? */
function measureCrash(
  cluster: GossipCluster,
): Pick<Figures, 'crashWorstMs' | 'crashRepairMs' | 'crashKnownMs'> {
  load(cluster, 3000);
  cluster.runUntil(() => cluster.isLevel(), 30_000);
  const { observers, prng } = cluster;
  const victims = prng.shuffled(observers).slice(0, Math.ceil(observers.length / 5));
  for (const victim of victims) victim.crash();
  const at = cluster.now;
  const { all, last } = watchDeliveries(cluster);
  load(cluster, 10_000);
  cluster.runUntil(() => cluster.isLevel(), 30_000);
  cluster.onDelivery = () => {};
  // The log counts as repaired once every replica has each new entry within a second.
  let repairedAt = at;
  for (const [slot, took] of last) {
    const committedAt = cluster.committedAt[slot] as number;
    if (took > 1000) repairedAt = Math.max(repairedAt, committedAt + took);
  }
  const alive = cluster.running.length;
  const knows = () => cluster.running.every(({ gossip }) => gossip?.size === alive);
  cluster.runUntil(knows, 300_000, 500);
  return {
    crashWorstMs: all.max,
    crashRepairMs: repairedAt - at,
    crashKnownMs: cluster.now - at,
  };
}
