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
 * Looks at the numbered names that are in the directory, our own among them. Null: it is our turn.
 * Otherwise the way to wait until it may be.
 */
export type Gate = (
  number: number,
  names: readonly string[],
) => ((signal: AbortSignal) => Promise<unknown>) | null;

export interface Contest extends EphemeralOptions {
  /** The parent of all znodes of the line. It is made if it is missing. */
  readonly directory: string;
  /** Our own znode's name up to the number, around an id that nobody else has. */
  readonly own: (id: string) => string;
  readonly gate: Gate;
  /** Told of each place that it takes, with the znode that stands for it. */
  readonly onPlace?: (created: CreatedNode) => void;
}

/** The contest for what one has at a time: each waits for the one in front of it only. */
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
 * Stands in the line of a directory until the gate is open, and resolves with its znode, whose
 * deletion ends the turn. Who loses its session loses its place and takes another. When the signal
 * fires this rejects at once with the signal's reason, and leaves the line as soon as a server
 * listens.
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

/** As {@link awaitTurn}, but null if somebody is in front; then it has left the line again. */
export function tryTurn(
  zk: Client,
  contest: Contest,
  signal: AbortSignal,
): Promise<CreatedNode | null> {
  return takePlaces(zk, contest, signal, false);
}

/** One place after the other, as often as it is lost. */
async function takePlaces(
  zk: Client,
  contest: Contest,
  signal: AbortSignal,
  waits: boolean,
): Promise<CreatedNode | null> {
  for (;;) {
    // Who gives up while no server answers would leave a request behind that comes true later.
    if (zk.state !== 'connected') await zk.connected({ signal });
    const turn = await new Contender(zk, contest, signal).contend(waits);
    if (turn === 'taken') return null;
    if (turn !== 'lost') return turn;
  }
}

/** One place in a line. */
class Contender {
  private readonly zk: Client;
  private readonly contest: Contest;
  private readonly signal: AbortSignal;
  /** What our name has in front of its number. */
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
    // Sent with the create and carried out behind it: who is alone waits for one round trip only.
    this.firstList = this.list();
    // Where the create fails nobody asks for it.
    this.firstList.catch(() => {});
  }

  /** `taken`: somebody is in front, and it does not wait. `lost`: its place has gone. */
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
      // Of a session that is lost the znode may still be there, for a while.
      if (stat.ephemeralOwner !== this.zk.sessionId || !list.includes(name)) return 'lost';
      const wait = this.contest.gate(number, list);
      if (wait === null) return 'first';
      if (!waits) return 'taken';
      await wait(this.signal);
    }
  }

  /** The first list is of no use if the create was carried out behind it, at the second attempt. */
  private async listWith(name: string): Promise<readonly string[]> {
    const first = await unlessAborted(Promise.resolve(this.firstList), this.signal);
    this.firstList = null;
    return first?.includes(name) === true ? first : unlessAborted(this.list(), this.signal);
  }

  private list(): Promise<readonly string[]> {
    return persistently(() => childrenOf(this.zk, this.contest.directory, UNLIMITED));
  }
}
