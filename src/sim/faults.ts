import type { Prng } from '../common/base/prng.ts';
import { SECTOR_BYTES } from '../common/io/memory/inode.ts';
import type { SimServer } from './server.ts';
import { strikeAll } from './staggered.ts';
import { stalledDisk } from './stalled-disk.ts';
import { takingTurns } from './taking-turns.ts';
import type { Victims } from './victims.ts';

/** Begins a fault; the result ends it. */
type Fault = (victims: Victims) => () => void;

/** Destroys a disk. Unlike the other faults, it has no end. */
export const WIPE = 'wipe';
const ROLLING_LOOK_US = 50_000;
const CROWD_MAX = 40;

const servers = ({ cluster }: Victims): string[] => cluster.everyone.map(({ name }) => name);
const everybody = ({ network }: Victims): string[] => network.hostNames;
const oneOf = ({ cluster, prng }: Victims): SimServer => prng.pick(cluster.everyone);

/** A fault of one server that lasts until its process is started again. */
function stopping(stop: (server: SimServer, victims: Victims) => void): Fault {
  return (victims) => {
    const server = oneOf(victims);
    stop(server, victims);
    return () => victims.cluster.startLater(server, victims.prng.between(1, 50_000));
  };
}

/** A fault of all servers, which need not begin in the same instant. */
function ofAll(
  begin: (server: SimServer) => void,
  end: (server: SimServer, victims: Victims) => void,
): Fault {
  return (victims) => {
    const { cluster, network, prng } = victims;
    const cancel = strikeAll(network.world, prng, cluster.everyone, begin);
    return () => {
      cancel();
      for (const server of cluster.everyone) end(server, victims);
    };
  };
}

/** Splits all hosts into two random groups. */
function sides(victims: Victims): [string[], string[]] {
  const hosts = victims.prng.shuffled(everybody(victims));
  const count = victims.prng.between(1, Math.max(1, hosts.length - 1));
  return [hosts.slice(0, count), hosts.slice(count)];
}

function partition(victims: Victims, change: (one: string[], other: string[]) => void): () => void {
  const [one, other] = sides(victims);
  change(one, other);
  return () => victims.network.links.heal();
}

/** Two servers reach each other only through a third (Cloudflare 2020; OmniPaxos, section 2). */
function chained(victims: Victims): () => void {
  const [first, , ...rest] = victims.prng.shuffled(servers(victims));
  if (first !== undefined) victims.network.links.split([first], rest.slice(0, 1));
  return () => victims.network.links.heal();
}

/** All servers reach one server and no other, so only that one can gather a quorum. */
function quorumLoss(victims: Victims): () => void {
  const [, ...others] = victims.prng.shuffled(servers(victims));
  for (const server of others) {
    const rest = others.filter((other) => other !== server);
    victims.network.links.split([server], rest);
  }
  return () => victims.network.links.heal();
}

/** Links go up and down, faster than any timeout. */
function flapping(victims: Victims): () => void {
  const { network, prng } = victims;
  const [one, other] = sides(victims);
  let isOver = false;
  const flap = (isCut: boolean): void => {
    if (isOver) return;
    network.links.change(one, other, { isCut });
    network.links.change(other, one, { isCut });
    network.world.schedule(prng.between(10_000, 300_000), () => flap(!isCut));
  };
  flap(true);
  return () => {
    isOver = true;
    network.links.heal();
  };
}

/** Partitions one server from its peers but not from clients, so it may need a snapshot. */
function leftBehind(victims: Victims): () => void {
  const [first, ...others] = victims.prng.shuffled(servers(victims));
  victims.network.links.split([first as string], others);
  return () => victims.network.links.heal();
}

/** SIGTERM to one after the other, each as soon as the one before it serves again. */
function rollingRestart({ cluster, network: { world }, prng }: Victims): () => void {
  const waiting = prng.shuffled(cluster.everyone);
  let isOver = false;
  const next = (): void => {
    const server = waiting.pop();
    if (server === undefined) return;
    const { process } = server;
    server.shutDown();
    const look = (): void => {
      if (isOver) return;
      if (server.isServing && server.process !== process) next();
      else world.schedule(ROLLING_LOOK_US, look);
    };
    look();
  };
  next();
  return () => {
    isOver = true;
  };
}

/** Partitions all clients from the servers. Then they reconnect at once, with many new ones. */
function stampede(victims: Victims): () => void {
  const { network, prng, addVisitors } = victims;
  addVisitors(prng.between(5, CROWD_MAX));
  const known = servers(victims);
  const others = everybody(victims).filter((name) => !known.includes(name));
  network.links.split(known, others);
  return () => network.links.heal();
}

function slowDisk(victims: Victims): () => void {
  const server = oneOf(victims);
  server.speed.slowness = victims.prng.magnitude(3, 1_000);
  return () => {
    server.speed.slowness = 1;
  };
}

/** Leaves less disk space than the next segment needs, or none. */
function fullDisk(victims: Victims): () => void {
  const server = oneOf(victims);
  server.disk.capacityBytes = server.disk.usedBytes() + victims.prng.pick([0, 1_000, 20_000]);
  return () => {
    server.disk.capacityBytes = Number.POSITIVE_INFINITY;
  };
}

/** Fails one operation with EIO. The process must exit, and recover from its disk. */
function diskError(victims: Victims): () => void {
  const server = oneOf(victims);
  const doomed = victims.prng.pick(['write', 'sync', 'syncDirectory', 'rename', 'remove']);
  server.disk.fault = (operation) => {
    if (operation !== doomed) return null;
    server.disk.fault = () => null;
    return 'EIO';
  };
  return () => {
    server.disk.fault = () => null;
  };
}

function clockStep(victims: Victims): () => void {
  const server = oneOf(victims);
  const ms = victims.prng.magnitude(1, 100_000_000);
  server.clock.wallAheadMs += victims.prng.chance(0.5) ? ms : -ms;
  return () => {};
}

/** Makes every event of one process so slow that it falls behind. */
function slowProcess(victims: Victims): () => void {
  const { process } = oneOf(victims);
  if (process !== null) process.eventCostUs = victims.prng.magnitude(100, 3_000);
  return () => {
    if (process !== null) process.eventCostUs = 0;
  };
}

function pause(victims: Victims): () => void {
  const server = oneOf(victims);
  server.pause();
  return () => server.resume();
}

/** A paused client may resume in the belief that it holds a lock that has moved on. */
function pauseClient({ clients, prng }: Victims): () => void {
  const client = prng.pick(clients);
  client.pause();
  return () => client.resume();
}

/** Faults that also apply to a standalone server. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  kill: stopping((server) => server.kill()),
  powerOff: stopping((server) => server.powerOff()),
  powerOffAll: ofAll(
    (server) => server.powerOff(),
    (server, { cluster }) => cluster.startLater(server),
  ),
  pauseAll: ofAll(
    (server) => server.pause(),
    (server) => server.resume(),
  ),
  shutDown: stopping((server) => server.shutDown()),
  pause,
  pauseClient,
  slowProcess,
  clockStep,
  partition: (victims) =>
    partition(victims, (one, other) => victims.network.links.split(one, other)),
  oneWay: (victims) =>
    partition(victims, (one, other) => victims.network.links.change(one, other, { isCut: true })),
  slowLinks: (victims) => {
    const latencyUs = victims.prng.magnitude(5_000, 800_000);
    return partition(victims, (one, other) =>
      victims.network.links.change(one, other, { latencyUs, jitterUs: latencyUs / 2 }),
    );
  },
  narrowLinks: (victims) =>
    partition(victims, (one, other) =>
      victims.network.links.change(one, other, { bytesPerMs: victims.prng.magnitude(1, 100) }),
    ),
  lossyLinks: (victims) => {
    const loss = victims.prng.fraction() / 2;
    return partition(victims, (one, other) => victims.network.links.change(one, other, { loss }));
  },
  flapping,
  slowDisk,
  stalledDisk,
  fullDisk,
  diskError,
  rollingRestart,
  stampede,
};

/** Faults that need several servers. */
export const ENSEMBLE_FAULTS: Readonly<Record<string, Fault>> = {
  chained,
  quorumLoss,
  leftBehind,
  takingTurns,
  /** Adds or removes a server, or changes its role. */
  reconfigure: ({ operator }) => {
    void operator.change();
    return () => {};
  },
};

/** Faults of runs in which files control the membership. */
export const DEPLOYMENT_FAULTS: Readonly<Record<string, Fault>> = {
  editFiles: ({ deployer, needsSeveralVoters }) => {
    deployer?.edit(needsSeveralVoters());
    return () => {};
  },
  // Never drawn: together with a lost disk or a long outage it does change the membership.
  dropLines: ({ deployer }) => deployer?.dropLines() ?? (() => {}),
  wrongMyid: ({ cluster }) => {
    cluster.startImpostor();
    return () => {};
  },
};

/**
 * Silent disk corruption. It is limited to a minority of the servers (see `fault-budget.ts`).
 * Beyond that, the only guarantee is that it is detected.
 */
export const LIES: Readonly<Record<string, (server: SimServer, prng: Prng) => void>> = {
  flippedBit: ({ disk }, prng) => {
    const path = prng.pick(disk.paths());
    const bits = disk.contentOf(path).length * 8;
    if (bits > 0) disk.flipBit(path, prng.below(bits));
  },
  zeroedRange: ({ disk }, prng) => {
    const path = prng.pick(disk.paths());
    const from = prng.below(disk.contentOf(path).length + 1);
    disk.zeroRange(path, from, from + prng.magnitude(1, 10_000));
  },
  misdirectedWrite: ({ disk }, prng) => {
    const path = prng.pick(disk.paths());
    const sectors = Math.ceil(disk.contentOf(path).length / SECTOR_BYTES);
    const place = (): number => prng.below(sectors + 1) * SECTOR_BYTES;
    disk.misdirect(path, place(), place(), SECTOR_BYTES * prng.between(1, 4));
  },
  lostEntry: ({ disk }, prng) => disk.loseEntry(prng.pick(disk.paths())),
  /** Restarts the server, so that it reads the corrupt log immediately. */
  damagedLog: (server, prng) => {
    const segments = server.disk.paths().filter((path) => path.includes('/log/'));
    const path = prng.pick(segments.length > 0 ? segments : server.disk.paths());
    const bits = server.disk.contentOf(path).length * 8;
    if (bits > 0) server.disk.flipBit(path, prng.below(bits));
    server.crashAndRestart();
  },
};
