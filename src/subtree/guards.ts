/**
 * A version check does not notice that a znode was deleted and created again, because its version
 * restarts at 0. A guard does: it is an ephemeral child with a unique name, and the multi that
 * deletes the znode deletes the guard first. Whoever replaces the znode has to remove the guard.
 */
import { randomUUID } from 'node:crypto';
import { OPEN_ACL } from './acl.ts';
import { unless } from './errors.ts';
import { childPath, nameOf } from './paths.ts';
import { findZnode, type LiveZnode } from './read.ts';
import type { Change, Tree } from './tree.ts';

const PREFIX = '.quoll-move-';

export function isGuard({ path, isEphemeral }: LiveZnode): boolean {
  return isEphemeral && nameOf(path).startsWith(PREFIX);
}

/** The guards of one move. */
export class Guards {
  readonly name: string = PREFIX + randomUUID();
  private readonly tree: Tree;
  private readonly guarded = new Set<string>();

  constructor(tree: Tree) {
    this.tree = tree;
  }

  /** Returns false if the znode is gone, or if its ACL or a quota allows no guard. */
  async add(parent: string): Promise<boolean> {
    const path = childPath(parent, this.name);
    const create: Change = { kind: 'create', path, data: null, acl: OPEN_ACL, isEphemeral: true };
    // The first two changes prove that the ACL also lets this client delete the guard.
    const added = this.tree.commit([create, this.deletion(parent), create]);
    const codes = ['noAuth', 'quotaExceeded', 'noNode', 'noChildrenForEphemerals'] as const;
    if ((await unless(added, ...codes)) === null) return false;
    this.guarded.add(parent);
    return true;
  }

  /** Guards a znode, and then compares it with what was read earlier. */
  async check({ path, stat }: LiveZnode): Promise<'same' | 'changed' | 'gone'> {
    await this.add(path);
    const now = await findZnode(this.tree, path, false);
    if (now === null) return 'gone';
    return now.stat.mzxid === stat.mzxid && now.stat.aversion === stat.aversion
      ? 'same'
      : 'changed';
  }

  /** The changes that delete a checked znode, unless it has changed since. */
  deletions({ path, stat }: LiveZnode): Change[] {
    const deletion: Change = { kind: 'delete', path, version: stat.version };
    return this.guarded.has(path) ? [this.deletion(path), deletion] : [deletion];
  }

  /** Commits changes that include the `deletions` of the znodes. */
  async commit(changes: readonly Change[], znodes: readonly LiveZnode[]): Promise<void> {
    await this.tree.commit(changes);
    for (const { path } of znodes) this.guarded.delete(path);
  }

  /** Never rejects: a guard that cannot be removed ends with the session. */
  async remove(parents: readonly string[] = [...this.guarded]): Promise<void> {
    const guarded = parents.filter((parent) => this.guarded.delete(parent));
    await Promise.allSettled(guarded.map((parent) => this.tree.commit([this.deletion(parent)])));
  }

  private deletion(parent: string): Change {
    return { kind: 'delete', path: childPath(parent, this.name), version: -1 };
  }
}
