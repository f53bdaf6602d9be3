import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import type { ReadOptions } from '../client/operations.ts';
import type { CreatedNode } from '../client/reply.ts';
import { awaitTurn, type Contest, type Gate, lineAt, tryTurn } from './contender.ts';
import { tooLate, withinLimits } from './deadline.ts';
import { type EphemeralOptions, removeEphemeral } from './ephemeral.ts';
import { type Grant, HeldNode, runWith } from './grant.ts';
import { curatorName, inFrontOf } from './line.ts';
import { NODE_KEYS, numberArgument, recipeOptions } from './options.ts';
import { type Participant, participantsOf } from './participants.ts';
import { childPath } from './paths.ts';
import { isSo } from './waiting.ts';

const DOOR = { own: curatorName('lock-'), rivals: /lock-(-?\d{10})$/ };
const LEASES = /lease-(-?\d{10})$/;

/** A number that may change. A started SharedValue of a number is one. */
export interface LeaseCount {
  readonly value: number;
  onChange(listener: () => void): () => void;
}

/**
 * So many may hold a lease at a time, in the order in which they asked. Whoever uses the path has
 * to name the same number; a SharedValue can hold it. Curator calls it InterProcessSemaphoreV2.
 *
 * There is a door in front of the leases, a lock, and who has it is the only one that watches them:
 * a lease that comes back wakes one client, not all that wait.
 */
export class Semaphore {
  readonly path: string;
  private readonly zk: Client;
  private readonly door: Contest;
  private readonly leases: Contest;

  constructor(
    zk: Client,
    path: string,
    leases: number | LeaseCount,
    options: EphemeralOptions = {},
  ) {
    const node = recipeOptions('Semaphore', options, NODE_KEYS);
    const count = leaseCountOf(leases);
    const directory = childPath(path, 'leases');
    this.zk = zk;
    this.path = path;
    this.door = lineAt(zk, childPath(path, 'locks'), DOOR, node);
    this.leases = {
      directory,
      own: curatorName('lease-'),
      gate: leaseGate(zk, directory, count),
      ...node,
    };
  }

  /**
   * Waits for a lease, by default for as long as that takes; throws as `acquire` of a lock does.
   */
  acquire(options: CallOptions = {}): Promise<Grant> {
    return withinLimits(this.zk, options, this.late, async (signal) => {
      const door = await awaitTurn(this.zk, this.door, signal);
      const lease = awaitTurn(this.zk, this.leases, signal);
      return new HeldNode(this.zk, await lease.finally(() => this.leave(door)));
    });
  }

  /** As {@link acquire}, but null at once if there is no lease left or others wait for one. */
  tryAcquire(options: CallOptions = {}): Promise<Grant | null> {
    return withinLimits(this.zk, options, this.late, async (signal) => {
      const door = await tryTurn(this.zk, this.door, signal);
      if (door === null) return null;
      const lease = tryTurn(this.zk, this.leases, signal);
      const turn = await lease.finally(() => this.leave(door));
      return turn === null ? null : new HeldNode(this.zk, turn);
    });
  }

  /** Acquires a lease, runs `task`, and gives the lease back whatever comes of that. */
  async run<T>(task: (grant: Grant) => Promise<T> | T, options?: CallOptions): Promise<T> {
    return runWith(await this.acquire(options), task);
  }

  /** Who holds a lease, the oldest first. */
  holders(options?: CallOptions): Promise<Participant[]> {
    return participantsOf(this.zk, this.leases.directory, LEASES, options);
  }

  /** Behind the scenes: the lease does not have to wait for it. */
  private leave(door: CreatedNode): void {
    removeEphemeral(this.zk, door).catch(() => {});
  }

  private readonly late = (): Error =>
    tooLate(this.zk, 'acquire', this.path, 'it is held by another owner');
}

function leaseCountOf(leases: number | LeaseCount): LeaseCount {
  if (typeof leases === 'object' && typeof leases?.onChange === 'function') return leases;
  return { value: numberArgument('Semaphore', 'leases', leases), onChange: () => () => {} };
}

/** Any lease may be the next that comes back, and there may be more of them: so all are watched. */
function leaseGate(zk: Client, path: string, leases: LeaseCount): Gate {
  const listen = (wake: () => void): (() => void) => leases.onChange(wake);
  const ask = (options: ReadOptions): Promise<string[]> => zk.getChildren(path, options);
  return (number, names) => {
    const isFree = (list: readonly string[]): boolean =>
      inFrontOf(number, list, LEASES).count < leases.value;
    if (isFree(names)) return null;
    return (signal) => isSo(zk, { path, ask, listen }, isFree, signal);
  };
}
