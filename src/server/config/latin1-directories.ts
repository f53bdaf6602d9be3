/**
 * ZooKeeper reads zoo.cfg as Latin-1, so a character outside ASCII becomes two to four others, and
 * its data is in another directory than the one that Quoll reads from the same line.
 */

import { attempt } from '../../common/base/attempt.ts';
import { parseProperties } from '../../common/base/properties.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import type { Derivation } from './derivation.ts';

const NOT_ASCII = /[^\0-\x7f]/gu;

/** A directory that ZooKeeper may have used in place of `dataDir` or `dataLogDir`. */
export interface Latin1Directory {
  readonly key: 'dataDir' | 'dataLogDir';
  readonly path: string;
}

export function deriveLatin1Directories(d: Derivation): Latin1Directory[] {
  return (['dataDir', 'dataLogDir'] as const).flatMap((key) => {
    const own = d.settings.text(key);
    if (own === undefined) return [];
    // The value counts too, because the image writes escapes where ZooKeeper's writes UTF-8.
    const read = [readByJava(d, key) ?? own, asLatin1(own)];
    // In the C locale, Java writes a question mark for each such character of a file's name.
    const paths = new Set([...read, ...read.map((path) => path.replace(NOT_ASCII, '?'))]);
    paths.delete(own);
    return [...paths].map((path) => ({ key, path }));
  });
}

/** Undefined unless the value is from a file. */
function readByJava({ settings, readFile }: Derivation, key: string): string | undefined {
  const source = settings.sourceOf(key);
  if (source.kind !== 'file') return undefined;
  const text = attempt(() => readFile(source.path)) ?? '';
  // Java does not trim a no-break space, which is also the second byte of "à".
  const trim = (padded: string): string => padded.replace(/^[\0- ]+|[\0- ]+$/g, '');
  const { lines } = parseProperties(asLatin1(text), trim);
  return lines.find((one) => one.line === source.line && one.key === key)?.value;
}

function asLatin1(text: string): string {
  return text.replace(NOT_ASCII, (char) => String.fromCharCode(...utf8Encode(char)));
}
