import { equalBytes } from '../../base/bytes.ts';
import { childPath, isWithin, parentPath } from '../../base/path.ts';
import { utf8Encode } from '../../base/utf8.ts';
import { Writer } from '../../base/writer.ts';
import { CHANGES_PATH } from '../../protocol/changes.ts';
import { type PathEntry, permsOfLetters } from '../../protocol/policy.ts';
import type { Row } from '../tree/layout.ts';
import type { ZnodeReader } from '../tree/znodes.ts';
import { PolicyTrieNode } from './trie-node.ts';

const SLASH = 0x2f;
const NO_LIMIT = Number.POSITIVE_INFINITY;
const QUOTAS = '/zookeeper/quota';
const KEEPER = '/keeper';
const PUBLIC_ZNODES = ['/zookeeper/config', CHANGES_PATH];

export function isSystemSubtree(path: string): boolean {
  return isWithin(path, '/zookeeper') || isWithin(path, KEEPER);
}

/** The path entries of a policy as a trie. A lookup allocates nothing. */
export class PolicyTrie {
  readonly root: PolicyTrieNode;
  private readonly byPath = new Map<string, PolicyTrieNode>();
  private readonly tenantCount: number;
  private readonly scratch = new Writer(256);
  /** The last leaf that a path has named. A client's requests mostly stay in one subtree. */
  private recent: PolicyTrieNode | null = null;

  constructor(entries: ReadonlyMap<string, PathEntry>, tenantCount: number) {
    this.tenantCount = tenantCount;
    this.root = new PolicyTrieNode('/', tenantCount);
    this.byPath.set('/', this.root);
    for (const path of [...PUBLIC_ZNODES, KEEPER, QUOTAS]) this.make(path);
    for (const [path, { access }] of entries) {
      this.make(path);
      if (access !== undefined && path !== '/') this.make(QUOTAS + path);
    }
    this.fill(this.root, new PolicyTrieNode('', tenantCount), 0, entries);
    this.linkQuotas(this.make(QUOTAS), this.root);
  }

  /** The paths that have a place of their own. */
  get paths(): IterableIterator<string> {
    return this.byPath.keys();
  }

  /** The place of the path `bytes[from, to)`. As in the tree, the empty path is the root. */
  at(bytes: Uint8Array, from: number, to: number): PolicyTrieNode {
    const { recent } = this;
    if (recent !== null && isAtOrBelow(recent.encodedPath, bytes, from, to)) return recent;
    return this.walk(bytes, from, to);
  }

  private walk(bytes: Uint8Array, from: number, to: number): PolicyTrieNode {
    let place = this.root;
    if (to - from <= 1) return place;
    for (let at = from; at < to && !place.isLeaf; ) {
      let end = at + 1;
      while (end < to && bytes[end] !== SLASH) end++;
      const { below } = place;
      place = place.child(bytes, at + 1, end);
      if (place !== below && place.isLeaf) this.recent = place;
      at = end;
    }
    return place;
  }

  of(path: string): PolicyTrieNode {
    const bytes = utf8Encode(path);
    return this.at(bytes, 0, bytes.length);
  }

  /** Takes as long as the znode's path. */
  ofRow(tree: ZnodeReader, row: Row): PolicyTrieNode {
    const { scratch } = this;
    scratch.clear();
    tree.writePath(row, scratch);
    return this.at(scratch.bytes, 0, scratch.at);
  }

  /** Like `ofRow`, given the place of the znode's parent. */
  ofChild(tree: ZnodeReader, parent: PolicyTrieNode, row: Row): PolicyTrieNode {
    const { scratch } = this;
    scratch.clear();
    tree.writeName(row, scratch);
    return parent.child(scratch.bytes, 0, scratch.at);
  }

  private make(path: string): PolicyTrieNode {
    let place = this.byPath.get(path);
    if (place !== undefined) return place;
    place = new PolicyTrieNode(path, this.tenantCount);
    this.byPath.set(path, place);
    this.make(parentPath(path)).add(place);
    return place;
  }

  private fill(
    place: PolicyTrieNode,
    parent: PolicyTrieNode,
    depth: number,
    entries: ReadonlyMap<string, PathEntry>,
  ): void {
    const { path } = place;
    const { access, protect, znodes = NO_LIMIT, bytes = NO_LIMIT } = entries.get(path) ?? {};
    inherit(place, parent);
    place.isSystem = isSystemSubtree(path);
    if (access !== undefined) {
      const grants = Object.entries(access).map(
        ([name, text]) => [name, permsOfLetters(text)] as const,
      );
      place.access = { entry: path, isSystem: place.isSystem, grants: new Map(grants) };
    }
    if (protect) place.protectedBy ??= path;
    if (znodes !== NO_LIMIT || bytes !== NO_LIMIT) {
      place.limits = [{ entry: path, depth, znodes, bytes }, ...parent.limits];
    }
    place.isPublic = PUBLIC_ZNODES.includes(path) || isWithin(path, KEEPER);
    if (place.children.length > 0 || PUBLIC_ZNODES.includes(path) || path === QUOTAS) {
      place.below = new PolicyTrieNode(childPath(path, '*'), this.tenantCount);
      inherit(place.below, place);
    }
    for (const child of place.children) this.fill(child, place, depth + 1, entries);
  }

  /** Ties the places below `quota` to those below `target`. */
  private linkQuotas(quota: PolicyTrieNode, target: PolicyTrieNode): void {
    if (!quota.isLeaf) quota.below.quotaOf = target.below;
    for (const child of quota.children) {
      child.quotaOf = target.child(child.name, 0, child.name.length);
      this.linkQuotas(child, child.quotaOf);
    }
  }
}

function isAtOrBelow(top: Uint8Array, bytes: Uint8Array, from: number, to: number): boolean {
  const end = from + top.length;
  if (end > to || (end < to && bytes[end] !== SLASH)) return false;
  return equalBytes(top, 0, bytes, from, top.length);
}

function inherit(place: PolicyTrieNode, parent: PolicyTrieNode): void {
  place.access = parent.access;
  place.protectedBy = parent.protectedBy;
  place.limits = parent.limits;
  place.isSystem = parent.isSystem;
  place.isPublic = isWithin(parent.path, KEEPER);
}
