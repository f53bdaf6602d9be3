import { expect, it } from 'vitest';
import { decodeTextFile } from './text-file.ts';

const TEXT = 'dataDir=/données\nclientPort=1\n';

it.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['Latin-1', Buffer.from(TEXT, 'latin1')],
  ['PowerShell output', Buffer.from(`\uFEFF${TEXT.replaceAll('\n', '\r\n')}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\uFEFF${TEXT}`, 'utf16le').swap16()],
  ['UTF-16 without a byte order mark', Buffer.from(TEXT, 'utf16le')],
  ['CR line endings and Ctrl-Z', Buffer.from(`${TEXT.replaceAll('\n', '\r')}\x1a`)],
])('decodes %s', (_, bytes) => {
  expect(decodeTextFile(bytes)).toBe(TEXT);
});

it.each(['\r\n', '\r\r\n', '\r'])('joins blocks at any offset in the line ending %j', (end) => {
  for (let length = 8_188; length < 8_196; length++) {
    const line = 'é'.repeat(length);
    for (const encoding of ['utf8', 'latin1', 'utf16le'] as const) {
      const bytes = Buffer.from(`${line}${end}${line}${end}`, encoding);
      expect(decodeTextFile(bytes)).toBe(`${line}\n${line}\n`);
    }
  }
});
