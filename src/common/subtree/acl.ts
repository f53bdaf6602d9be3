import type { AclEntry } from '../protocol/acl.ts';
import { Perm } from '../protocol/constants.ts';
import { lettersOfPerms, permsOfLetters } from '../protocol/policy.ts';

export type AclList = readonly AclEntry[];

export function entryText({ scheme, id, perms }: AclEntry): string {
  return `${scheme}:${id}:${lettersOfPerms(perms)}`;
}

/** The order of entries and repeated entries have no effect on access. */
export function isSameAcl(a: AclList, b: AclList): boolean {
  const key = (acl: AclList): string => JSON.stringify([...new Set(acl.map(entryText))].sort());
  const isEqual = ({ scheme, id, perms }: AclEntry, i: number): boolean =>
    scheme === b[i]?.scheme && id === b[i].id && perms === b[i].perms;
  return a === b || (a.length === b.length && a.every(isEqual)) || key(a) === key(b);
}

export function isOpenFor(acl: AclList, perm: number): boolean {
  return acl.some(({ scheme, perms }) => scheme === 'world' && perms & perm);
}

/** An `ip` entry with the prefix length 0 matches every address. */
export function isPublic(acl: AclList): boolean {
  return acl.some(
    ({ scheme, id, perms }) =>
      perms & Perm.read && (scheme === 'world' || (scheme === 'ip' && /\/0+$/.test(id))),
  );
}

/** Parses `scheme:id:perms,...`. Like zkCli, it reports a malformed part and skips it. */
export function parseAcl(text: string, report: (problem: string) => void): AclEntry[] {
  // A comma in a password makes its rest look like another entry.
  const isSecret = text.includes('digest:');
  return splitEntries(text).flatMap((entry) => parseEntry(entry, report, isSecret));
}

/** With `isSecret`, problems quote nothing: a misplaced part may be a password. */
export function parseEntry(
  entry: string,
  report: (problem: string) => void,
  isSecret: boolean = entry.startsWith('digest:'),
): AclEntry[] {
  const [, scheme, id = '', letters = ''] = /^([^:]*):(.*):([^:]*)$/.exec(entry) ?? [];
  if (scheme === undefined) {
    report(`${isSecret ? 'an ACL entry' : entry} does not have the form scheme:id:perm`);
    return [];
  }
  const unknown = [...letters].filter((letter) => permsOfLetters(letter) < 0);
  for (const shown of isSecret && unknown.length > 0 ? ['***'] : unknown)
    report(`Unknown perm type: ${shown}`);
  const perms = permsOfLetters([...letters].filter((letter) => !unknown.includes(letter)).join(''));
  return [{ scheme, id, perms }];
}

/** An x509 id is a distinguished name, so its commas belong to it up to the permissions. */
function splitEntries(text: string): string[] {
  const entries: string[] = [];
  for (const part of text.split(',')) {
    const last = entries.at(-1) ?? '';
    const isOpen = last.startsWith('x509:') && !/:[a-z]*$/.test(last);
    const startsEntry = /^\w+:.*:/.test(part);
    entries.push(isOpen && !startsEntry ? `${entries.pop()},${part}` : part);
  }
  return entries;
}
