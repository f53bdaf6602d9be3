import type { Client } from '../client/client.ts';
import type { CallOptions } from '../client/engine.ts';
import { lineAt } from './contender.ts';
import type { EphemeralOptions } from './ephemeral.ts';
import { HeldNode } from './grant.ts';
import { curatorName, kazooName, type LineNames } from './line.ts';
import { Lock } from './lock.ts';
import { LOCK_KEYS, recipeOptions } from './options.ts';
import { type Participant, participantsOf } from './participants.ts';

export interface LockOptions extends EphemeralOptions {
  /**
   * The library whose znode names it takes, for programs of others that lock the same path.
   * Default: `curator`.
   */
  readonly names?: 'curator' | 'kazoo';
}

const RIVALS = /(?:lock-|__lock__)(-?\d{10})$/;

export const MUTEX_NAMES: Readonly<Record<'curator' | 'kazoo', LineNames>> = {
  curator: { own: curatorName('lock-'), rivals: RIVALS },
  kazoo: { own: kazooName('__lock__'), rivals: RIVALS },
};

/**
 * A lock that one client holds at a time, in the order in which they asked. It is not reentrant:
 * who holds it and acquires it again waits for itself. Curator calls it InterProcessMutex.
 */
export class Mutex extends Lock {
  constructor(zk: Client, path: string, options: LockOptions = {}) {
    const { names = 'curator', ...node } = recipeOptions('Mutex', options, LOCK_KEYS);
    super(zk, lineAt(zk, path, MUTEX_NAMES[names], node), (turn) => new HeldNode(zk, turn));
  }

  /** Who holds it, and behind it those that wait. */
  participants(options?: CallOptions): Promise<Participant[]> {
    return participantsOf(this.zk, this.path, RIVALS, options);
  }
}
