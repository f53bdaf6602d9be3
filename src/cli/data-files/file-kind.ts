import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { basename } from 'node:path';
import { InvocationError } from '../exit-code.ts';

const SAMPLE_BYTES = 512;

/** Such a file may begin anywhere in a segment, so only its name identifies it. */
const DISCARDED =
  'was cut off a corrupt log, and Quoll cannot read it; "strings" shows the paths and text in it';

const DUMP = /"format"\s*:\s*"quoll-subtree"/;

/** What other files are, by their first bytes in Latin-1, and what to do with them. */
const OTHER_KINDS: readonly (readonly [RegExp, string])[] = [
  // biome-ignore lint/suspicious/noControlCharactersInRegex: gzip, zstd, bzip2, xz and zip
  [/^(\x1f\x8b|\x28\xb5\x2f\xfd|BZh\d|\xfd7zXZ|PK\x03\x04)/, 'is compressed; unpack it first'],
  [/^.{257}ustar *\0/s, 'is a tar archive; unpack it first'],
  [/^ZKSN/, 'is a snapshot of ZooKeeper; convert its directory with "quoll import"'],
  [/^.{4}QLOG/s, 'is one segment of a log; specify the dataDir'],
  [
    /^\{"format":"quoll-undo"/,
    'is the source of an unfinished undo; pass it to "quoll undo --from"',
  ],
];

export type FileKind = 'backup' | 'zookeeper-log' | 'configuration';

/** Tells a source file's kind from its content. Throws for a kind that has no history. */
export function kindOfFile(path: string, name: string = path): FileKind {
  const [head, tail] = endsOf(path);
  if (isBackupHead(head)) return 'backup';
  if (head.startsWith('ZKLG') || /^log\.[0-9a-f]+\b/.test(basename(path))) return 'zookeeper-log';
  if (/\.qlog\.lost(-\d+)?$/.test(path)) throw new InvocationError(`${name} ${DISCARDED}`);
  const other = otherKindOf(head) ?? (DUMP.test(head) && 'is a dump; write it with "quoll load"');
  if (other) throw new InvocationError(`${name} ${other}`);
  // A backup that is cut off, or corrupt at one end, is still a backup.
  if (head === '' || tail.includes('QEND')) return 'backup';
  if (!head.includes('\0')) return 'configuration';
  if (path.endsWith('.qsnap')) return 'backup';
  throw new InvocationError(
    `${name} is not a backup from "quoll backup", or a zoo.cfg that is saved as UTF-8`,
  );
}

/** Describes a file that is neither a backup nor a dump, if its start is a known one. */
export function otherKindOf(head: string): string | undefined {
  return OTHER_KINDS.find(([pattern]) => pattern.test(head))?.[1];
}

/** `head` is the start of a file, in Latin-1. */
export function isBackupHead(head: string): boolean {
  return head.slice(0, 8).includes('QSNP');
}

function endsOf(path: string): [head: string, tail: string] {
  const file = openSync(path, 'r');
  try {
    const read = (position: number): string => {
      const bytes = Buffer.alloc(SAMPLE_BYTES);
      return bytes.toString('latin1', 0, readSync(file, bytes, 0, SAMPLE_BYTES, position));
    };
    return [read(0), read(Math.max(fstatSync(file).size - 32, 0))];
  } finally {
    closeSync(file);
  }
}
