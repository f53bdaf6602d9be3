import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readCodeCache, saveCodeCache } from './code-cache.ts';

describe('the code cache', () => {
  let directory = '';
  let path = '';
  const data = Buffer.from('what V8 made of it');

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'quoll-compiled-'));
    path = join(directory, 'program.cache');
  });

  afterEach(() => rmSync(directory, { recursive: true }));

  it('is found at the next start', async () => {
    expect(readCodeCache(path)).toBeUndefined();
    await saveCodeCache(path, () => data);
    expect(readCodeCache(path)).toEqual(data);
    expect(readdirSync(directory)).toHaveLength(1);
  });

  it('is ignored if it is corrupt or truncated, because V8 would crash', async () => {
    await saveCodeCache(path, () => data);
    const whole = readFileSync(path);
    for (let length = 0; length < whole.length; length++) {
      writeFileSync(path, whole.subarray(0, length));
      expect(readCodeCache(path)).toBeUndefined();
      writeFileSync(path, whole.with(length, (whole[length] as number) ^ 4));
      expect(readCodeCache(path)).toBeUndefined();
    }
  });

  it('never causes a failure', async () => {
    const fail = (): Buffer => {
      throw new Error('no memory');
    };
    await saveCodeCache(path, fail);
    await saveCodeCache(join(directory, 'missing', 'program.cache'), () => data);
    expect(readdirSync(directory)).toEqual([]);
    mkdirSync(path);
    await saveCodeCache(path, () => data);
    expect(readCodeCache(path)).toBeUndefined();
  });
});
