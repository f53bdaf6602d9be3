import { assert } from '../base/assert.ts';
import type { Client } from '../client/client.ts';
import { SessionExpiredError } from '../client/errors.ts';
import type { CreatedNode } from '../client/reply.ts';
import { unlessAborted } from '../client/within.ts';
import { createOnce, discard, type EphemeralOptions, removeEphemeral } from './ephemeral.ts';
import { inFrontOf, type LineNames } from './line.ts';
import { childPath, nameOf } from './paths.ts';
import { changeOf, childrenOf, persistently, UNLIMITED } from './waiting.ts';

/**
 * Decides from the directory's children whether the contender with this sequence number is granted.
 * Returns null if so, and otherwise a function that waits until that may have changed.
 */
export type Gate = (
  number: number,
  names: readonly string[],
) => ((signal: AbortSignal) => Promise<unknown>) | null;

export interface Contest extends EphemeralOptions {
  /** The parent of the contenders' znodes. It is created if it is missing. */
  readonly directory: string;
  /** Our znode's name without the sequence number, given a unique id. */
  readonly own: (id: string) => string;
  readonly gate: Gate;
  /** Called with each znode that the contender creates. */
  readonly onPlace?: (created: CreatedNode) => void;
}

/** A contest in which each contender watches only the nearest rival ahead of it. */
export function lineAt(
  zk: Client,
  directory: string,
  { own, rivals }: LineNames,
  options: EphemeralOptions,
): Contest {
  const gate: Gate = (number, names) => {
    const { nearest } = inFrontOf(number, names, rivals);
    if (nearest === null) return null;
    return (signal) => changeOf(zk, childPath(directory, nearest), signal);
  };
  return { directory, own, gate, ...options };
}

/**
 * Queues in the directory until the gate opens, and returns the znode, whose deletion ends the
 * turn. After session loss it queues again at the end. When the signal fires it rejects at once
 * with the signal's reason, and deletes the znode as soon as a server is reachable.
 */
export async function awaitTurn(
  zk: Client,
  contest: Contest,
  signal: AbortSignal,
): Promise<CreatedNode> {
  const turn = await takePlaces(zk, contest, signal, true);
  assert(turn !== null, 'a waiting contender must end up with a turn');
  return turn;
}

/** Like {@link awaitTurn}, but deletes its znode and returns null instead of waiting. */
export function tryTurn(
  zk: Client,
  contest: Contest,
  signal: AbortSignal,
): Promise<CreatedNode | null> {
  return takePlaces(zk, contest, signal, false);
}

/** Queues again whenever the znode is lost. */
async function takePlaces(
  zk: Client,
  contest: Contest,
  signal: AbortSignal,
  waits: boolean,
): Promise<CreatedNode | null> {
  for (;;) {
    // A create that is queued while disconnected would still be sent after the caller gives up.
    if (zk.state !== 'connected') await zk.connected({ signal });
    const turn = await new Contender(zk, contest, signal).contend(waits);
    if (turn === 'taken') return null;
    if (turn !== 'lost') return turn;
  }
}

/** One znode in the wait queue. */
class Contender {
  private readonly zk: Client;
  private readonly contest: Contest;
  private readonly signal: AbortSignal;
  /** Our name without the sequence number. */
  private readonly prefix: string;
  private readonly creation: Promise<CreatedNode>;
  private firstList: Promise<readonly string[]> | null;

  constructor(zk: Client, contest: Contest, signal: AbortSignal) {
    const { directory, own } = contest;
    this.zk = zk;
    this.contest = contest;
    this.signal = signal;
    this.prefix = own(zk.newId());
    this.creation = createOnce(zk, directory, this.prefix, contest, signal);
    // Pipelined after the create, so that an uncontended lock takes one round trip.
    this.firstList = this.list();
    // It is never awaited if the create fails.
    this.firstList.catch(() => {});
  }

  /** `taken`: a rival is ahead, and `waits` is false. `lost`: our znode or session is gone. */
  async contend(waits: boolean): Promise<CreatedNode | 'taken' | 'lost'> {
    try {
      const created = await unlessAborted(this.creation, this.signal);
      this.contest.onPlace?.(created);
      const outcome = await this.advance(created, waits);
      if (outcome === 'taken') {
        await unlessAborted(removeEphemeral(this.zk, created), this.signal);
      }
      if (outcome === 'lost') discard(this.zk, this.creation);
      return outcome === 'first' ? created : outcome;
    } catch (error) {
      discard(this.zk, this.creation);
      if (error instanceof SessionExpiredError) return 'lost';
      throw error;
    }
  }

  private async advance(
    { path, stat }: CreatedNode,
    waits: boolean,
  ): Promise<'first' | 'taken' | 'lost'> {
    const name = nameOf(path);
    const number = Number(name.slice(this.prefix.length));
    for (;;) {
      const list = await this.listWith(name);
      // The znode of a lost session can remain for a while.
      if (stat.ephemeralOwner !== this.zk.sessionId || !list.includes(name)) return 'lost';
      const wait = this.contest.gate(number, list);
      if (wait === null) return 'first';
      if (!waits) return 'taken';
      await wait(this.signal);
    }
  }

  /** The first list lacks our name if the create only succeeded on a retry. */
  private async listWith(name: string): Promise<readonly string[]> {
    const first = await unlessAborted(Promise.resolve(this.firstList), this.signal);
    this.firstList = null;
    return first?.includes(name) === true ? first : unlessAborted(this.list(), this.signal);
  }

  private list(): Promise<readonly string[]> {
    return persistently(() => childrenOf(this.zk, this.contest.directory, UNLIMITED));
  }
}
