import { expect } from 'vitest';
import type { Identity } from '../../../src/common/protocol/acl.ts';
import { CreateMode, Op } from '../../../src/common/protocol/constants.ts';
import type { Entry, Write } from '../../../src/core/state/commands.test-helper.ts';
import { digestOf } from '../running-server.test-helper.ts';

/** The znodes of a trial are `/parent/node/child/leaf` and `/target`. */
const ZNODES = ['parent', 'node', 'child', 'leaf', 'target'] as const;
export type Znode = (typeof ZNODES)[number];

/** Letters of `rwcda`: `wa` needs both permissions, and `r|a` either. */
export type Needs = Readonly<Partial<Record<Znode, string>>>;
type Grants = Readonly<Record<Znode, string>>;

/** In the order of their bits. */
const ALL = 'rwcda';

export interface Trial {
  readonly grants: Grants;
  readonly isAllowed: boolean;
}

export function everywhere(letters: string): Grants {
  return Object.fromEntries(ZNODES.map((znode) => [znode, letters])) as Grants;
}

/**
 * Grants only what is needed, and then everything except one permission on one znode. A caller
 * without any permission would prove little, because even the wrong check refuses it.
 */
export function trialsOf(needs: Needs): Trial[] {
  const choices = (znode: Znode): string[] => (needs[znode] ?? '').split('|');
  const least = { ...everywhere(''), ...needs };
  const either = ZNODES.find((znode) => choices(znode).length > 1) ?? 'node';
  const all = choices(either).map((letters): Grants => ({ ...least, [either]: letters }));
  for (const [znode, letters] of Object.entries(needs)) {
    for (const removed of letters.includes('|') ? [letters] : letters) {
      all.push({ ...everywhere(ALL), [znode]: without(removed) });
    }
  }
  // A request that succeeds must not reveal a value or hash for which it needs no permission.
  for (const removed of 'ra') {
    const kept = ZNODES.filter((znode) => least[znode].includes(removed));
    all.push({ ...everywhere(without(removed)), ...Object.fromEntries(kept.map((z) => [z, ALL])) });
  }
  return all.map((grants) => ({
    grants,
    isAllowed: ZNODES.every((znode) =>
      choices(znode).some((letters) => [...letters].every((one) => grants[znode].includes(one))),
    ),
  }));
}

function without(removed: string): string {
  return [...ALL].filter((letter) => !removed.includes(letter)).join('');
}

/** The text as it is, in hex, as a list of bytes, and in base64 at each of the three offsets. */
function encodingsOf(text: string): string[] {
  const bytes = Buffer.from(text);
  const base64 = [0, 1, 2].map((from) => bytes.toString('base64', from).slice(0, -4));
  return [text, bytes.toString('hex'), bytes.join(), ...base64];
}

/** Those of the secrets that the text has in some encoding. */
export function findSecrets(text: string, secrets: readonly string[]): string[] {
  return secrets.filter((secret) => encodingsOf(secret).some((one) => text.includes(one)));
}

/** Every value of a `TrialTree` ends with this. */
export const SECRET = 'is-a-secret-value';

export const APP: Identity = { scheme: 'digest', id: digestOf('app', 'pw') };

let trees = 0;

/** New znodes that give `APP` some permissions. Each has its own secrets. */
export class TrialTree {
  readonly paths: Readonly<Record<Znode | 'absent', string>>;
  private readonly grants: Grants;
  private readonly id = ++trees;

  constructor(grants: Grants) {
    this.grants = grants;
    const below = (path: string, znode: Znode): string => `${path}/${this.nameOf(znode)}`;
    const parent = below('', 'parent');
    const node = below(parent, 'node');
    const child = below(node, 'child');
    const [leaf, target] = [below(child, 'leaf'), below('', 'target')];
    this.paths = { parent, node, child, leaf, target, absent: `${parent}/absent` };
  }

  /** The sequence number makes an ephemeral leaf look like a lock. */
  private nameOf(znode: Znode): string {
    return `${znode}${this.id}-0000000000`;
  }

  /** Replaces `$node` and the like by paths. */
  fill(text: string): string {
    return text.replace(/\$(\w+)/g, (whole, znode: Znode) => this.paths[znode] ?? whole);
  }

  aclOf(znode: Znode): Entry[] {
    const perms = [...this.grants[znode]].reduce((sum, one) => sum | (1 << ALL.indexOf(one)), 0);
    return [
      { perms: 31, scheme: 'digest', id: `owner:${this.hashOf(znode)}` },
      { perms, ...APP },
    ];
  }

  creation(leafMode: number = CreateMode.persistent): Write {
    const ops = ZNODES.map((znode) => ({
      opcode: Op.create,
      path: this.paths[znode],
      data: this.dataOf(znode),
      acl: this.aclOf(znode),
      flags: znode === 'leaf' ? leafMode : CreateMode.persistent,
    }));
    return { opcode: Op.multi, ops };
  }

  /** Writes each value again, which triggers watches and streams. */
  update(): Write {
    const ops = ZNODES.map((znode) => ({
      opcode: Op.setData,
      path: this.paths[znode],
      data: this.dataOf(znode),
    }));
    return { opcode: Op.multi, ops };
  }

  /** A value needs READ, and a password hash in an ACL needs ADMIN. */
  expectNoLeak(text: string, label: string): void {
    const lacking = (letter: string) => ZNODES.filter((one) => !this.grants[one].includes(letter));
    const values = lacking('r').map((znode) => this.dataOf(znode));
    const hashes = lacking('a').map((znode) => this.hashOf(znode));
    expect(findSecrets(text, [...values, ...hashes]), label).toEqual([]);
  }

  private dataOf(znode: Znode): string {
    return `the-${znode}${this.id}-${SECRET}`;
  }

  private hashOf(znode: Znode): string {
    return digestOf('owner', this.nameOf(znode)).slice('owner:'.length);
  }
}
