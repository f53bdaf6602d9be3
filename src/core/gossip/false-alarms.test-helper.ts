import { Prng } from '../../common/base/prng.ts';
import { GossipCluster } from './cluster.test-helper.ts';
import { LAN } from './network.test-helper.ts';
import type { GossipNode } from './node.test-helper.ts';

/** The range of the time for which a slow member runs between two stalls. */
const RUNS_MS = [10, 1000] as const;

export interface Slowness {
  readonly members: number;
  /** The fraction of members that stall repeatedly. */
  readonly slowShare: number;
  /** The range of a stall's duration, drawn log-uniformly. */
  readonly stallsMs: readonly [number, number];
  readonly seconds: number;
  readonly seed: number;
}

/** The enabled defences against false alarms. */
export interface Defence {
  readonly lifeguard: boolean;
  /** The driver detects its stalls, and reports them to its core. */
  readonly tellsStalls: boolean;
}

export interface FalseAlarms extends Slowness, Defence {
  /** Suspicions of a healthy member. */
  readonly suspicions: number;
  /** Healthy members declared dead: the false positives of the Lifeguard paper. */
  readonly deaths: number;
}

/**
 * Some members stall repeatedly, as with a starved CPU: their timers fire late, and before the
 * waiting messages are read. No member dies, so every alarm about a healthy one is false.
 */
export function measureFalseAlarms(slowness: Slowness, defence: Defence): FalseAlarms {
  const { members, slowShare, stallsMs, seconds, seed } = slowness;
  const { lifeguard, tellsStalls } = defence;
  const cluster = new GossipCluster(new Prng(seed).fork(), {
    voters: 3,
    observers: members - 3,
    faults: LAN,
    codecEvery: Infinity,
    tellsStalls,
    tuning: { lifeguard },
  });
  cluster.startKnown();
  cluster.run(20_000);
  const slow = new Set(cluster.observers.slice(0, Math.round(members * slowShare)));
  let [suspicions, deaths] = [0, 0];
  cluster.onChange = (_, { kind, id }) => {
    if (slow.has(cluster.nodeOf(id) as GossipNode)) return;
    if (kind === 'suspected') suspicions += 1;
    if (kind === 'died') deaths += 1;
  };
  for (const node of slow) stumble(cluster, node, stallsMs);
  cluster.run(seconds * 1000);
  return { ...slowness, ...defence, suspicions, deaths };
}

function stumble(
  cluster: GossipCluster,
  node: GossipNode,
  [shortest, longest]: readonly [number, number],
) {
  const { prng, events } = cluster;
  const run = () => {
    node.resume();
    events.at(cluster.now + prng.magnitude(...RUNS_MS), stop);
  };
  const stop = () => {
    node.pause();
    events.at(cluster.now + prng.magnitude(shortest, longest), run);
  };
  events.at(cluster.now + prng.fraction() * 1000, stop);
}
