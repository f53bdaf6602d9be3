import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { gunzip, gzip } from './gzip.ts';

it('expands and compresses gzip data', async () => {
  expect(Buffer.from((await gunzip(gzipSync('grüße')))!).toString()).toBe('grüße');
  expect(gunzipSync(await gzip(Buffer.from('grüße'))).toString()).toBe('grüße');
});

it('leaves plain, truncated and oversized data alone', async () => {
  const all = [
    Buffer.from('a'),
    gzipSync('abc').subarray(0, -3),
    gzipSync(Buffer.alloc(16 * 2 ** 20 + 1)),
  ];
  for (const bytes of all) expect(await gunzip(bytes)).toBeNull();
});
