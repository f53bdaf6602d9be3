import { describe, expect, it } from 'vitest';
import type { Recovered } from '../../datadir/recover.ts';
import { NetworkWorld, SimNetwork } from '../../io/memory/network.ts';
import { SimProcess } from '../../io/memory/process.ts';
import { ProcessClock } from '../../io/memory/process-clock.ts';
import { Trace } from '../../io/memory/trace.ts';
import { World } from '../../io/memory/world.ts';
import { NodeChecksums } from '../../io/node/checksums.ts';
import { NodeSecrets } from '../../io/node/secrets.ts';
import { Err, Op } from '../../protocol/constants.ts';
import { isIncomplete } from '../../runtime/roles/startup-checks.ts';
import { SimClient } from '../client.ts';
import { CLIENT_PORT, SUPER_AUTH, serverLine, simulatedConfig } from '../config.ts';
import { History } from '../history.ts';
import { SimServer } from '../server.ts';

const PATIENCE_US = 20_000_000;
/** Several elections fit in. */
const A_WHILE_US = 4_000_000;
const SIZES = { retainBytes: 1_024, chunkBytes: 4_096 };
const OTHER_VOTERS = 'logs warn: the server lines differ from the current voters';
const NO_LEADER = 'logs warn: no leader for 10 seconds; check the unreachable voters';
const ALONE: readonly string[] = [];

/** What a file says that names these servers. */
function linesOf(...ids: number[]): string[] {
  const servers = ids.map((id) => `server.${id}=${serverLine(id, 'participant')}`);
  return ['standaloneEnabled=false', 'reconfigEnabled=true', 'gossip.enabled=false', ...servers];
}

/** Machines whose servers can be started for another part than they had. */
class Scene {
  /** Who has led, in that order. */
  readonly leaders: number[] = [];
  readonly said: string[] = [];
  readonly world: World;
  readonly network: NetworkWorld;
  private readonly servers = new Map<number, SimServer>();
  private readonly reached = new Map<number, number>();
  private readonly ends = new Map<number, unknown>();

  constructor(seed = 1) {
    this.world = new World(seed, new Trace((line) => this.said.push(line)));
    this.network = new NetworkWorld(this.world);
  }

  /** With what its disk holds, whoever ran there before. */
  start(id: number, lines: readonly string[], machine = id): void {
    const before = this.servers.get(machine);
    before?.kill();
    const { world, network } = this;
    const platform = { checksums: new NodeChecksums(), hashes: new NodeSecrets() };
    const server = new SimServer(
      { world, network, ...platform },
      {
        ...{ id, name: `s${machine}`, clockRate: 1, forgetfulDisk: false },
        config: simulatedConfig(lines, id, new Map()),
        setup: { messageSizes: SIZES },
        hooks: {
          onRecovering: () => {},
          onDecided: () => {},
          onApplied: (slot) => this.reached.set(machine, slot),
          onLeader: (leader) => {
            if (leader === id) this.leaders.push(id);
          },
        },
        onExit: (_, error) => this.ends.set(machine, error),
      },
    );
    if (before !== undefined) server.disk = before.disk;
    this.servers.set(machine, server);
    server.start();
  }

  kill(id: number): void {
    this.servers.get(id)?.kill();
  }

  /** Its disk is lost, and a blank one takes its place in the ensemble. */
  async replace(id: number, lines: readonly string[], asked: number): Promise<void> {
    this.kill(id);
    this.servers.get(id)?.wipe();
    this.ends.delete(id);
    this.start(id, lines);
    await this.endOf(id);
    if ((await this.reconfig(asked, `replace.${id}`, null)) !== Err.ok) throw new Error('refused');
    this.start(id, lines);
    await this.follow(1, 2, 3);
  }

  /** The disk of one machine goes to another. */
  move(from: number, to: number): void {
    this.kill(from);
    const [giver, taker] = [this.servers.get(from), this.servers.get(to)];
    if (giver !== undefined && taker !== undefined) taker.disk = giver.disk;
  }

  /** Kills it, and flips a bit of its log, so many hundredths of the way to its end. */
  damage(id: number, percent: number): void {
    this.kill(id);
    const disk = (this.servers.get(id) as SimServer).disk;
    const [log = ''] = disk.paths().filter((path) => path.endsWith('.qlog'));
    const used = disk.contentOf(log).findLastIndex((byte) => byte !== 0);
    disk.flipBit(log, 8 * Math.floor((used * percent) / 100));
  }

  async until(isSo: () => boolean): Promise<void> {
    await this.world.run(PATIENCE_US, isSo);
    if (!isSo()) throw new Error(`it never came to be: ${isSo}`);
  }

  /** All of them have applied the same, and something. */
  async follow(...ids: number[]): Promise<void> {
    const slots = () => new Set(ids.map((id) => this.reached.get(id)));
    await this.until(() => slots().size === 1 && !slots().has(undefined));
  }

  /** It has written something by then. */
  async serveAlone(id: number): Promise<void> {
    this.start(id, ALONE);
    await this.until(() => this.servers.get(id)?.isServing === true);
  }

  /** Who leads during a while that was not asked to lead before. */
  async electedMeanwhile(): Promise<number[]> {
    const before = this.leaders.length;
    await this.world.run(A_WHILE_US);
    return this.leaders.slice(before);
  }

  /** What the server says when it ends by itself. */
  async endOf(id: number): Promise<string> {
    await this.until(() => this.ends.has(id));
    return String(this.ends.get(id));
  }

  /** The error of a reconfig that the super user asks `id` for. */
  async reconfig(id: number, joining: string, leaving: string | null): Promise<number> {
    const { world, network } = this;
    const process = new SimProcess(world, 'client');
    const client = new SimClient({
      ...{ name: 'client', timeoutMs: 4_000, isCareless: false, auth: SUPER_AUTH },
      clock: new ProcessClock(process, { wallAheadMs: 0, rate: 1 }),
      network: new SimNetwork(process, network.addHost('client')),
      prng: world.prng.fork(),
      servers: [{ host: `s${id}`, port: CLIENT_PORT }],
      history: new History(),
      nowUs: () => world.nowUs,
      appliedSlotOf: () => 0,
    });
    let err: number | null = null;
    const request = { joiningServers: joining, leavingServers: leaving, newMembers: null };
    void client.call(Op.reconfig, { ...request, curConfigId: -1 }).then((call) => {
      err = call.err;
    });
    await this.until(() => err !== null);
    return err as unknown as number;
  }
}

describe('servers that their ensemble does not know as voters', () => {
  it('elect nobody when the one that was alone is gone, whatever their files say', async () => {
    const scene = new Scene();
    await scene.serveAlone(1);
    scene.start(1, linesOf(1));
    scene.start(2, linesOf(1, 2, 3));
    scene.start(3, linesOf(1, 2, 3));
    await scene.follow(1, 2, 3);
    scene.kill(1);
    expect(await scene.electedMeanwhile()).toEqual([]);
    scene.start(2, linesOf(1, 2, 3));
    scene.start(3, linesOf(1, 2, 3));
    expect(await scene.electedMeanwhile()).toEqual([]);
    scene.start(1, linesOf(1));
    expect(await scene.electedMeanwhile()).toEqual([1]);
    await scene.follow(1, 2, 3);
  });

  it('find those that are, also where their files name nobody who still votes', async () => {
    const scene = new Scene();
    scene.start(1, linesOf(1));
    await scene.follow(1);
    scene.start(2, linesOf(1, 2));
    await scene.follow(1, 2);
    await scene.electedMeanwhile();
    const second = `server.2=${serverLine(2, 'participant')}`;
    expect(await scene.reconfig(1, second, '1')).toBe(Err.ok);
    await scene.electedMeanwhile();
    scene.start(3, linesOf(1, 3));
    await scene.follow(1, 2, 3);
  });
});

describe('a server that was alone, and whose file still names nobody else', () => {
  it.each([
    ['all', 21],
    ['a part', 60],
  ])('gets back from those who were added %s of what it had', async (_, percent) => {
    const scene = new Scene();
    await scene.serveAlone(1);
    scene.start(1, linesOf(1));
    await scene.follow(1);
    for (const id of [2, 3]) {
      scene.start(id, linesOf(1, 2, 3));
      await scene.follow(1, id);
      await scene.electedMeanwhile();
      const joining = `server.${id}=${serverLine(id, 'participant')}`;
      expect(await scene.reconfig(1, joining, '')).toBe(Err.ok);
    }
    await scene.follow(1, 2, 3);
    scene.damage(1, percent);
    expect(await scene.electedMeanwhile()).toHaveLength(1);
    scene.start(1, linesOf(1));
    await scene.follow(1, 2, 3);
  });
});

it('a server that was replaced, and runs on, hears that it is no member any more', async () => {
  const scene = new Scene();
  for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
  const leader = (await scene.electedMeanwhile()).at(-1) as number;
  const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
  const elsewhere = `server.${one}=${serverLine(4, 'participant')}`;
  scene.start(one, [...linesOf(leader, other), elsewhere], 4);
  expect(await scene.endOf(4)).toContain(`run "quoll replace ${one}"`);
  expect(await scene.reconfig(other, `replace.${one}`, null)).toBe(Err.ok);
  const isTold = (line: string) => line.includes(`s${one} logs warn: connection rejected by peer`);
  await scene.until(() => scene.said.some(isTold));
});

// It is a race: the other one may hear of the replacement before it is asked for its vote.
it.each([3, 4, 5])(
  'a server that was replaced, and runs on, is not elected by one that has not heard of it (seed %i)',
  async (seed) => {
    const scene = new Scene(seed);
    for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
    const leader = (await scene.electedMeanwhile()).at(-1) as number;
    const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
    const elsewhere = `server.${one}=${serverLine(4, 'participant')}`;
    scene.start(one, [...linesOf(leader, other), elsewhere], 4);
    await scene.endOf(4);
    const { links } = scene.network;
    links.split([`s${leader}`], [`s${other}`]);
    expect(await scene.reconfig(leader, `replace.${one}`, null)).toBe(Err.ok);
    links.split([`s${leader}`], [`s${one}`]);
    scene.kill(other);
    await scene.electedMeanwhile();
    scene.start(other, linesOf(1, 2, 3));
    expect(await scene.electedMeanwhile()).toEqual([]);
    links.heal();
    await scene.follow(leader, other);
  },
);

it.each([
  ['a server that was away while all others were replaced finds them', [4]],
  ['two servers that were away while all others were replaced find them, too', [4, 5]],
])('%s', async (_, away) => {
  const scene = new Scene();
  const observers = away.map((id) => `server.${id}=${serverLine(id, 'observer')}`);
  const lines = [...linesOf(1, 2, 3), ...observers];
  for (const id of [1, 2, 3, ...away]) scene.start(id, lines);
  await scene.electedMeanwhile();
  await scene.follow(1, 2, 3, ...away);
  for (const id of away) scene.kill(id);
  for (const id of [1, 2, 3]) await scene.replace(id, lines, (id % 3) + 1);
  for (const id of away) scene.start(id, lines);
  await scene.follow(1, 2, 3, ...away);
});

it('who was told of a configuration that its log does not reach yet may not lead', () => {
  const isIncompleteWith = (number: number | null, id: number): boolean => {
    const state = { membership: number === null ? null : { number } };
    const hardState = { configuration: { id } };
    const recovered = { applied: { slot: 9 }, undecided: [], state, hardState };
    return isIncomplete(recovered as unknown as Recovered);
  };
  expect(isIncompleteWith(2, 3)).toBe(true);
  expect(isIncompleteWith(3, 3)).toBe(false);
  // The first one has no stop-sign, and a log that began alone names it late.
  expect(isIncompleteWith(null, 1)).toBe(false);
});

it('a server says that its files give nobody a vote', async () => {
  const scene = new Scene();
  const hasSaidIt = (): boolean => scene.said.some((line) => line.includes(OTHER_VOTERS));
  for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
  await scene.follow(1, 2, 3);
  expect(hasSaidIt()).toBe(false);
  scene.start(3, linesOf(1, 2, 3, 4, 5));
  await scene.until(hasSaidIt);
});

it('a server that is without a leader for long says so, and not while one is elected', async () => {
  const scene = new Scene();
  const hasSaidIt = (): boolean => scene.said.some((line) => line.includes(NO_LEADER));
  for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
  await scene.electedMeanwhile();
  scene.kill(scene.leaders.at(-1) as number);
  expect(await scene.electedMeanwhile()).not.toEqual([]);
  expect(hasSaidIt()).toBe(false);
  scene.kill(scene.leaders.at(-1) as number);
  await scene.until(hasSaidIt);
});

describe('a server that is started for another part than its data have', () => {
  it('does not lead others that have none of what it wrote alone', async () => {
    const scene = new Scene();
    await scene.serveAlone(1);
    scene.start(1, linesOf(1, 2, 3));
    expect(await scene.endOf(1)).toContain('Start it with the line server.1 only');
  });

  it('says whose they are instead of waiting for a leader', async () => {
    const scene = new Scene();
    await scene.serveAlone(2);
    scene.start(2, linesOf(2));
    expect(await scene.endOf(2)).toContain('Name it server.1');
  });

  it('says which member’s they are', async () => {
    const scene = new Scene();
    for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
    await scene.follow(1, 2, 3);
    // Only what is followed by something else is known to be decided after a crash.
    await scene.reconfig(1, `server.3=${serverLine(3, 'participant')}`, '');
    await scene.follow(1, 2, 3);
    scene.kill(2);
    scene.move(3, 2);
    scene.start(2, linesOf(1, 2, 3));
    expect(await scene.endOf(2)).toContain('data directory belongs to server 3');
  });

  it('says that they are an ensemble’s when it is alone', async () => {
    const scene = new Scene();
    for (const id of [4, 5]) scene.start(id, linesOf(4, 5));
    await scene.follow(4, 5);
    scene.start(4, ALONE);
    expect(await scene.endOf(4)).toContain('Start it with the server lines of that ensemble');
  });
});
