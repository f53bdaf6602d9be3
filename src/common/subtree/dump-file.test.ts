import { readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { OPEN_ACL } from '../protocol/acl.ts';
import { dumpLines, parseDump } from './dump-file.ts';

const SAMPLE = readFileSync(new URL('testdata/version-1.dump', import.meta.url), 'utf8');
const parse = (text: string) => parseDump(Buffer.from(text));
const znode = (path, data, acl, isEphemeral = false) => ({ path, data, acl, isEphemeral });

const SUBTREE = {
  root: '/app',
  znodes: [
    znode('/app', null, OPEN_ACL),
    znode('/app/binary', Buffer.of(0x1f, 0x8b, 0, 0xff), OPEN_ACL),
    znode('/app/café', Buffer.from('größe=5\r\n"€"\x1a\ufeff\ufffd\u0085\n'), [
      { scheme: 'world', id: 'anyone', perms: 1 },
    ]),
    znode('/app/node-2', Buffer.of(), [
      { scheme: 'digest', id: 'user:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=', perms: 31 },
      { scheme: 'x509', id: 'CN=a,O=b', perms: 1 },
    ]),
    znode('/app/node-10', Buffer.from('{"port":9092}'), null),
    znode(
      '/app/node-10/live',
      Buffer.from('1'),
      [{ scheme: 'ip', id: '10.0.0.0/8', perms: 3 }],
      true,
    ),
  ],
};

it('reads and writes the pinned sample of version 1', async () => {
  expect(await parse(SAMPLE)).toEqual(SUBTREE);
  expect([...dumpLines(SUBTREE, false)].join('')).toBe(SAMPLE);
});

it.each([
  ['a byte order mark and CRLF', Buffer.from(`\ufeff${SAMPLE.replaceAll('\n', '\r\n')}`)],
  ['no escapes', Buffer.from(SAMPLE.replace('\\ufeff\\ufffd\\u0085', '\ufeff\ufffd\u0085'))],
  ['other indentation', Buffer.from(SAMPLE.replaceAll(', "', ',\n\t"'))],
])('reads a file that was saved with %s', async (_, bytes) => {
  expect(await parseDump(bytes)).toEqual(SUBTREE);
});

it.each(['latin1', 'utf16le'] as const)('refuses a file in %s', async (encoding) => {
  await expect(parseDump(Buffer.from(SAMPLE, encoding))).rejects.toMatchObject({
    code: 'badFile',
    message: expect.stringContaining('save it as UTF-8'),
  });
});

it('keeps every byte of any data', async () => {
  const text = fc.string({ unit: 'binary' }).map((one) => Buffer.from(one));
  const property = fc.asyncProperty(
    fc.oneof(text, fc.uint8Array().map(Buffer.from)),
    async (data) => {
      const subtree = { root: '/', znodes: [znode('/', data, OPEN_ACL)] };
      expect(await parse([...dumpLines(subtree, false)].join(''))).toEqual(subtree);
    },
  );
  await fc.assert(property);
});

it('rejects a file that is cut off at any point', async () => {
  const bytes = Buffer.from(SAMPLE.trimEnd());
  for (let length = 1; length < bytes.length; length++) {
    await expect(parseDump(bytes.subarray(0, length))).rejects.toThrow('incomplete');
  }
});

it.each([
  ['"version": 1', '"version": 3', 'line 1: the dump has version 3'],
  ['quoll-subtree', 'other', 'not a subtree dump'],
  ['{"format"', 'dumped\n{"format"', 'does not begin with {'],
  ['"base64"', '\n"data"', 'line 4: /app/binary has the unknown key "data"'],
  ['H4sA/w==', 'not base64!', 'line 3: "base64" of /app/binary is not valid base64'],
  ['"base64"', '"text": "", "base64"', 'line 3: /app/binary has both'],
  ['/app/binary', '/other', 'line 3: /other is outside'],
  ['/app/binary', '/app/../x', 'line 3: znode 2 has no valid "path"'],
  ['/app/binary', '/app/a/b', 'line 3: the parent of /app/a/b'],
  ['/app/binary', '/app/node-2', 'line 5: /app/node-2 is listed twice'],
  ['anyone:r', 'anyone:q', 'line 4: "acl" of /app/café: Unknown perm type: q'],
  ['"text": "1"', '"text": 1', 'line 7: "text" of /app/node-10/live is not a valid string'],
  ['"text": ""', '"text" ""', 'line 5: invalid JSON'],
  ['"text": ""', '"text": secret', 'line 5: invalid JSON: Unexpected "s"'],
  ['"text": ""', '"text": "C:\\data"', 'line 5: invalid JSON: Bad escaped'],
  ['"text": ""', '"text": "a\nb"', 'line 5: invalid JSON: Bad control'],
  ['"text": ""', '// "text": ""', 'line 5: invalid JSON: Expected double-quoted'],
  ['}\n]}', '},\n]}', 'line 8: invalid JSON: Unexpected "]"'],
  ['}\n]}', '}\n}', 'line 8: invalid JSON'],
  ['\n]}\n', '\n]}\n\x1a', 'line 9: invalid JSON: Unexpected non-whitespace'],
])('rejects %s replaced by %s', async (from, to, message) => {
  await expect(parse(SAMPLE.replace(from, to))).rejects.toThrow(message);
});

it('reads and writes the pinned sample of version 2', async () => {
  const sample = readFileSync(new URL('testdata/version-2.dump', import.meta.url), 'utf8');
  const subtree = await parse(sample);
  expect(subtree.znodes).toMatchObject([
    { counter: 250_000, stat: { version: 3, aversion: 1 }, lifetime: { mode: 'container' } },
    { stat: { version: -1, ctime: 1_700_000_000_001 }, lifetime: { ttlMs: 60_000 } },
  ]);
  expect([...dumpLines(subtree, true)].join('')).toBe(sample);
});

const children = Array.from({ length: 3_000 }, (_, index) =>
  znode(`/big/n-${index}`, Buffer.from('{"a": [1]},\n'.repeat(100)), OPEN_ACL),
);
const LARGE = { root: '/big', znodes: [znode('/big', null, OPEN_ACL), ...children] };
const LARGE_TEXT = [...dumpLines(LARGE, false)].join('');

it.each([
  ['as written', LARGE_TEXT],
  ['with a byte order mark and CRLF', `\ufeff${LARGE_TEXT.replaceAll('\n', '\r\n')}`],
  ['with other indentation', JSON.stringify(JSON.parse(LARGE_TEXT), null, 2)],
])('lets the event loop run while it parses a large dump %s', async (_, text) => {
  const spy = vi.spyOn(JSON, 'parse');
  let turns = 0;
  let next = setImmediate(function count() {
    turns++;
    next = setImmediate(count);
  });
  onTestFinished(() => {
    clearImmediate(next);
    spy.mockRestore();
  });
  const subtree = await parse(text);
  expect(turns).toBeGreaterThanOrEqual(4);
  expect(Math.max(...spy.mock.calls.map(([piece]) => piece.length))).toBeLessThan(text.length / 4);
  expect([...dumpLines(subtree, false)].join('') === LARGE_TEXT).toBe(true);
});

it.each([0, 2])('parses a large dump in pieces, when it is indented by %i', async (indent) => {
  // Data that looks like the end of a znode.
  const text = `${'},{"path":"/x"},\n{'.repeat(50)}},{`;
  const children = Array.from({ length: 4_000 }, (_, i) => ({ text, path: `/a/${i}` }));
  const znodes = [{ path: '/a' }, ...children];
  const file = JSON.stringify(
    { znodes, format: 'quoll-subtree', version: 1, root: '/a' },
    null,
    indent,
  );
  const parsing = vi.spyOn(JSON, 'parse');
  const subtree = await parse(file);
  const longest = Math.max(...parsing.mock.calls.map(([piece]) => piece.length));
  parsing.mockRestore();
  expect(longest).toBeLessThan(file.length / 3);
  expect(subtree.znodes.filter(({ data }) => `${data}` === text)).toHaveLength(4_000);
});

it('decodes each piece of a large dump as UTF-8, and shares equal ACLs', async () => {
  const { znodes } = await parse(LARGE_TEXT.replaceAll('[1]', 'é€😀'));
  const values = new Set(znodes.slice(1).map(({ data }) => `${data}`));
  expect([...values]).toEqual(['{"a": é€😀},\n'.repeat(100)]);
  expect(new Set(znodes.map(({ acl }) => acl)).size).toBe(1);
});

it.each(['latin1', 'utf16le'] as const)('refuses a large dump in %s', async (encoding) => {
  const bytes = Buffer.from(LARGE_TEXT.replace('n-2000', 'é'), encoding);
  await expect(parseDump(bytes)).rejects.toThrow('save it as UTF-8');
});

it('reads a large dump in small parts', async () => {
  const bytes = Buffer.from(LARGE_TEXT);
  const subarray = vi.fn((from: number, to: number) => bytes.subarray(from, to));
  expect((await parseDump({ length: bytes.length, subarray })).znodes).toHaveLength(3_001);
  expect(Math.max(...subarray.mock.calls.map(([from, to]) => to - from))).toBeLessThan(70_000);
});

it('reports the problems of a large dump', async () => {
  await expect(parse(LARGE_TEXT.slice(0, -3))).rejects.toThrow('incomplete');
  await expect(parse(LARGE_TEXT.replace(/\n]}\n$/, ',\n]}'))).rejects.toThrow('invalid JSON');
  await expect(parse(LARGE_TEXT.replace('n-2000",', 'n-2000"'))).rejects.toThrow('line 2003');
  await expect(parse(LARGE_TEXT.replace('n-2000', '..'))).rejects.toThrow('line 2003');
  const latin1 = Buffer.from(LARGE_TEXT.replace('n-2000', 'é'), 'latin1');
  await expect(parseDump(latin1)).rejects.toThrow('line 2003: the file is not UTF-8');
  await expect(parseDump(Buffer.from(LARGE_TEXT), 1_000_000)).rejects.toThrow('JSON values');
});

it.each([
  ['that has its znodes first', '{"znodes": [', '}'],
  [
    'whose znodes have versions',
    LARGE_TEXT.slice(0, LARGE_TEXT.indexOf('[') + 1),
    ', "version": 7}',
  ],
])('reports a large dump %s as incomplete, if it ends after a znode', async (_, head, tail) => {
  const znodes = LARGE_TEXT.slice(LARGE_TEXT.indexOf('[') + 1, LARGE_TEXT.lastIndexOf('"]') + 2);
  await expect(parse(head + znodes + tail)).rejects.toThrow('incomplete');
});

it('reports a large file of another format', async () => {
  const text = LARGE_TEXT.replace('quoll-subtree', 'other');
  await expect(parse(text)).rejects.toThrow('not a subtree dump');
});
