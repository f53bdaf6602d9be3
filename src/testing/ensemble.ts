import type { ServerKeys } from '../config/server-keys.ts';
import type { SessionOwner } from './client-gate.ts';
import { awaited } from './clock.ts';
import { Member } from './member.ts';
import { Exchange } from './network.ts';
import { checkTestOptions, configOf, newStore, type TestOptions } from './options.ts';
import { expire } from './server.ts';
import { eventually } from './waiting.ts';
import { world } from './world.ts';

/** One of the ensemble by its number, from 1 on, or whoever leads. */
export type Which = number | 'leader';

/** In the server lines, and nowhere else: see `Exchange`. */
const FIRST_PORT = 2_888;
const SIZE_MAX = 9;

/** Starts servers that form one ensemble, in this process; resolves once somebody leads. */
export async function startEnsemble(size = 3, options: TestOptions = {}): Promise<TestEnsemble> {
  return awaited(TestEnsemble.start(Number(size), checkTestOptions('startEnsemble', options)));
}

/** An ensemble for tests. What its servers have stored survives `kill` and `restart`. */
export class TestEnsemble {
  private readonly members: readonly Member[];
  private readonly exchange: Exchange;

  private constructor(members: readonly Member[], exchange: Exchange) {
    this.members = members;
    this.exchange = exchange;
  }

  /** @internal */
  static async start(size: number, options: TestOptions): Promise<TestEnsemble> {
    if (!Number.isInteger(size) || size < 2 || size > SIZE_MAX) {
      throw new RangeError(`ensemble size must be an integer from 2 to ${SIZE_MAX} (got ${size})`);
    }
    const exchange = new Exchange();
    const ids = Array.from({ length: size }, (_, i) => i + 1);
    const members: Member[] = [];
    const ensemble = new TestEnsemble(members, exchange);
    try {
      const lines = await linesFor(ids, exchange);
      for (const id of ids) members.push(await memberOf(id, lines, exchange, options));
      await Promise.all(members.map((member) => member.start()));
      await Promise.all(members.map((member) => member.serving()));
    } catch (error) {
      await ensemble.close().catch(() => {});
      throw error;
    }
    return ensemble;
  }

  /** All servers, for `connect` and for every other client of ZooKeeper. */
  get connectString(): string {
    return this.members.map(({ port }) => `127.0.0.1:${port}`).join(',');
  }

  /** The numbers of the servers. */
  get ids(): readonly number[] {
    return this.members.map(({ id }) => id);
  }

  /** One server alone, for a client that is to have no other. */
  async connectStringOf(which: Which): Promise<string> {
    return `127.0.0.1:${(await this.find(which)).port}`;
  }

  /** Who leads, once a majority agrees. */
  async leader(): Promise<number> {
    return (await awaited(this.leading())).id;
  }

  /**
   * Ends a server as SIGKILL would, and its connections with it; resolves with its number. What it
   * had not synced is gone.
   */
  async kill(which: Which): Promise<number> {
    const member = await this.find(which);
    await awaited(member.kill());
    return member.id;
  }

  /**
   * Starts a server again with what it had stored, after killing it if it runs. Resolves once it
   * serves clients; if too few run for a leader, or it is cut off from them, once it has started.
   */
  async restart(which: Which): Promise<number> {
    const member = await this.find(which);
    await awaited(member.start().then(() => this.served(member)));
    return member.id;
  }

  /** Stops a server as SIGSTOP would: it answers nothing until `resume`, and its clock goes on. */
  async pause(which: Which): Promise<number> {
    const member = await this.find(which);
    member.pause();
    return member.id;
  }

  resume(id: number): void {
    this.member(id).resume();
  }

  /**
   * Cuts the ways between servers: those of one group reach each other, and nobody else. Clients
   * reach everyone. `partition([1], [2, 3])`
   */
  partition(...groups: readonly (readonly number[])[]): void {
    for (const id of groups.flat()) this.member(id);
    this.exchange.split(this.ids, groups);
  }

  /** Blocks all traffic between one session's client and the servers, until `heal`. */
  partitionClient(session: SessionOwner): void {
    this.exchange.clients.partition(session);
  }

  /** Ends every partition. */
  heal(): void {
    this.exchange.heal();
  }

  /**
   * Ends a session, with its ephemerals, as if its client had been silent for too long; resolves
   * once all servers that can be reached know, and the client, if it is given.
   */
  async expire(session: SessionOwner): Promise<void> {
    await awaited(
      this.exchange.clients.expire(session, (id, wasLive) => this.expireEverywhere(id, wasLive)),
    );
  }

  /** Ends all servers and removes their data. */
  async close(): Promise<void> {
    this.heal();
    const removed = this.members.map((member) => member.remove());
    const ended = await awaited(Promise.allSettled([...removed, this.exchange.close()]));
    const failed = ended.find((one) => one.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async expireEverywhere(sessionId: bigint, wasLive: boolean): Promise<void> {
    const leader = await expire(this.members, sessionId, wasLive);
    const { appliedSlot } = leader;
    const reached = this.members.filter(
      (member) =>
        member.isRunning && !member.isPaused && this.exchange.reaches(leader.id, member.id),
    );
    const isKnown = (): true | null =>
      reached.every((member) => !member.isRunning || member.appliedSlot >= appliedSlot) || null;
    await eventually(isKnown, () => 'some servers have not applied the session expiry');
  }

  private async served(member: Member): Promise<void> {
    let serves = false;
    void member.serving().then(() => {
      serves = true;
    });
    const isDone = (): true | null => serves || !this.isOfMajority(member) || null;
    await eventually(
      isDone,
      () => `server ${member.id} is not serving clients: ${this.describe()}`,
    );
  }

  /** Enough servers can hear each other to have a leader, and this one is among them. */
  private isOfMajority(member: Member): boolean {
    const reached = this.able.filter(({ id }) => this.exchange.reaches(member.id, id));
    return reached.includes(member) && reached.length >= this.majority;
  }

  private get able(): readonly Member[] {
    return this.members.filter((member) => member.isRunning && !member.isPaused);
  }

  private get majority(): number {
    return Math.floor(this.members.length / 2) + 1;
  }

  private member(id: number): Member {
    const member = this.members.find((one) => one.id === id);
    if (member === undefined) throw new RangeError(`no server ${id}: valid ids are ${this.ids}`);
    return member;
  }

  private async find(which: Which): Promise<Member> {
    return which === 'leader' ? awaited(this.leading()) : this.member(which);
  }

  private async leading(): Promise<Member> {
    const { majority } = this;
    return eventually(
      () => {
        const { able } = this;
        if (able.length < majority) throw new Error(`no quorum: ${this.describe()}`);
        const follows = (member: Member, id: number): boolean =>
          member.leaderId === id && this.exchange.reaches(member.id, id);
        const leader = able.find(
          ({ id }) => able.filter((member) => follows(member, id)).length >= majority,
        );
        return leader ?? null;
      },
      () => `no leader elected: ${this.describe()}`,
    );
  }

  private describe(): string {
    const states = this.members.map(({ id, isRunning, isPaused }) => {
      return `server ${id} ${isPaused ? 'is paused' : isRunning ? 'is running' : 'is stopped'}`;
    });
    return states.join(', ');
  }
}

/** The server lines, the same for all. */
async function linesFor(ids: readonly number[], exchange: Exchange): Promise<ServerKeys> {
  const lines: Record<`server.${number}`, string> = {};
  for (const id of ids) {
    const port = FIRST_PORT + 2 * id;
    exchange.assign(port, id);
    const clientPort = await exchange.reserve(world.network);
    lines[`server.${id}`] = `127.0.0.1:${port}:${port + 1};127.0.0.1:${clientPort}`;
  }
  return lines;
}

async function memberOf(
  id: number,
  lines: ServerKeys,
  exchange: Exchange,
  options: TestOptions,
): Promise<Member> {
  const store = await newStore(options);
  try {
    const config = configOf(options, store.dataDir, lines, `${id}\n`);
    return new Member({ id, config, store, exchange, log: options.log });
  } catch (error) {
    await store.remove();
    throw error;
  }
}
