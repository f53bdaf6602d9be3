/**
 * A version check does not notice that a znode was deleted and created again, because its version
 * restarts at 0. A marker does: it is an ephemeral child with a unique name, and the multi that
 * deletes the znode deletes the marker first. Replacing the znode removes the marker.
 */
import { randomUUID } from 'node:crypto';
import { childPath, nameOf } from '../base/path.ts';
import { OPEN_ACL } from '../protocol/acl.ts';
import { hasCode, SubtreeError, unless } from './errors.ts';
import type { MergedReads } from './merger.ts';
import { probe } from './probe.ts';
import { counterOf, type LiveZnode, type PlannedChange, type TreeClient } from './tree.ts';

const PREFIX = '.quoll-move-';

export function isMarker({ path, isEphemeral }: LiveZnode): boolean {
  return isEphemeral && nameOf(path).startsWith(PREFIX);
}

/**
 * False if a copy is gone, or if another move is about to delete it. Ask after marking the source:
 * of two moves in opposite directions, at least one then sees the other's marker.
 */
export async function isStaying(
  destination: MergedReads,
  copy: string,
  childCount: number,
): Promise<boolean> {
  await destination.sync();
  try {
    const children = await destination.getChildren(copy, childCount);
    return !children.some((name) => name.startsWith(PREFIX));
  } catch (error) {
    if (!hasCode(error, 'noNode', 'noAuth')) throw error;
    // A client that may not read the copy cannot move it either.
    return hasCode(error, 'noAuth');
  }
}

export function unmarkedError(path: string, outcome: string): SubtreeError {
  const message = `cannot move ${path}: its ACL or a quota allows no temporary child, which protects other clients' writes; ${outcome}. Allow that, or copy the subtree and then delete it`;
  return new SubtreeError('noAuth', message);
}

/** The markers of one move. */
export class MoveMarkers {
  readonly name: string = PREFIX + randomUUID();
  private readonly tree: Pick<TreeClient, 'commit'>;
  private readonly marked = new Set<string>();
  /** How far this move has advanced each counter. */
  private readonly creations: Map<string, number>;

  constructor(tree: Pick<TreeClient, 'commit'>, creations: Map<string, number> = new Map()) {
    this.tree = tree;
    this.creations = creations;
  }

  /** Returns false if the znode is gone, or if its ACL or a quota allows no marker. */
  async add(parent: string): Promise<boolean> {
    const added = this.tree.commit(this.marking(parent));
    const codes = ['noAuth', 'quotaExceeded', 'noNode', 'noChildrenForEphemerals'] as const;
    if ((await unless(added, ...codes)) === null) return false;
    this.marked.add(parent);
    this.creations.set(parent, (this.creations.get(parent) ?? 0) + 2);
    return true;
  }

  /** Whether the znode has had a marker of this move. */
  hasMarked(path: string): boolean {
    return this.creations.has(path);
  }

  /** Throws unless the znode can have a marker. */
  async checkAllowed(parent: string): Promise<void> {
    const changes = [this.creation(parent), this.deletion(parent)];
    const error = await probe(this.tree, changes, 'noAuth', 'quotaExceeded', 'guarded');
    if (error) throw error.code === 'guarded' ? error : unmarkedError(parent, 'nothing was moved');
  }

  /** Marks a znode, and then compares it with what was read earlier. Only `same` may be deleted. */
  async check(
    { path, stat }: LiveZnode,
    source: MergedReads,
  ): Promise<'same' | 'changed' | 'gone' | 'unmarked'> {
    const isMarked = await this.add(path);
    const now = await unless(source.getData(path, stat.dataLength), 'noNode');
    if (now === null) return 'gone';
    if (now.stat.mzxid !== stat.mzxid || now.stat.aversion !== stat.aversion) return 'changed';
    // A number that was issued since would be issued again in the copy.
    if (counterOf(now.stat) > counterOf(stat) + (this.creations.get(path) ?? 0)) return 'changed';
    return isMarked ? 'same' : 'unmarked';
  }

  /** The changes that delete a checked znode, unless it has changed since. */
  deletions({ path, stat }: LiveZnode): PlannedChange[] {
    return [this.deletion(path), { kind: 'delete', path, version: stat.version }];
  }

  /** Commits changes that include the `deletions` of the znodes. */
  async commit(changes: readonly PlannedChange[], znodes: readonly LiveZnode[]): Promise<void> {
    await this.tree.commit(changes);
    for (const { path } of znodes) this.marked.delete(path);
  }

  /** Never rejects: a marker that cannot be removed ends with the session. */
  async remove(parents: readonly string[] = [...this.marked]): Promise<void> {
    const marked = parents.filter((parent) => this.marked.delete(parent));
    await Promise.allSettled(marked.map((parent) => this.tree.commit([this.deletion(parent)])));
  }

  /** The first two changes prove that the ACL also lets this client delete the marker. */
  marking(parent: string): PlannedChange[] {
    const create = this.creation(parent);
    return [create, this.deletion(parent), create];
  }

  creation(parent: string): PlannedChange {
    const path = childPath(parent, this.name);
    return { kind: 'create', path, data: null, acl: OPEN_ACL, isEphemeral: true };
  }

  private deletion(parent: string): PlannedChange {
    return { kind: 'delete', path: childPath(parent, this.name) };
  }
}
