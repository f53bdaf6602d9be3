import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { afterAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { skipUnlessLinux } from '../../../base/platform.test-helper.ts';
import { probeWriters } from './file-writers.ts';

vi.mock('node:fs/promises', { spy: true });

const directory = mkdtempSync(`${tmpdir()}/quoll-writers-`);
const path = `${directory}/log`;
writeFileSync(path, '');
afterAll(() => rmSync(directory, { recursive: true }));

const UNKNOWN = { unknown: expect.any(String) };

it('reports a failure as unknown', async () => {
  expect(await probeWriters(`${directory}/missing`)).toEqual(UNKNOWN);
  expect(await probeWriters(directory)).toEqual(UNKNOWN);
});

describe('on Linux', () => {
  beforeEach((context) => skipUnlessLinux(context, 'file leases'));

  it('finds the writer in another process until it is killed, and ignores readers', async () => {
    const reader = openSync(path, 'r');
    const writer = openSync(path, 'a');
    const child = spawn(process.execPath, ['-e', 'process.stdin.resume()'], {
      stdio: ['pipe', writer],
    });
    closeSync(writer);
    expect(await probeWriters(path)).toBe('open');
    child.kill('SIGKILL');
    await once(child, 'exit');
    expect(await probeWriters(path)).toBe('closed');
    closeSync(reader);
  });

  it('survives a process that breaks the lease', async () => {
    // A non-blocking open fails only if it meets the lease, and then the holder is signalled.
    const script = `
      const { openSync, closeSync, constants: { O_WRONLY, O_NONBLOCK } } = require('node:fs');
      for (;;) closeSync(openSync(process.argv[1], O_WRONLY | O_NONBLOCK));`;
    const child = spawn(process.execPath, ['-e', script, path], { stdio: 'ignore' });
    try {
      for (let probes = 0; probes < 5_000 && child.exitCode === null; probes++)
        expect(await probeWriters(path)).toBeTypeOf('string');
    } finally {
      child.kill('SIGKILL');
    }
  });

  it('does not trust NFS', async () => {
    const writer = openSync(path, 'a');
    vi.mocked(statfs).mockResolvedValueOnce({ type: 0x6969n } as never);
    expect(await probeWriters(path)).toEqual({ unknown: 'unsupported file system type 0x6969' });
    closeSync(writer);
  });

  it('does not need koffi', async () => {
    vi.resetModules();
    vi.doMock('koffi', () => Promise.reject(new Error('not installed')));
    const fresh = await import('./file-writers.ts');
    expect(await fresh.probeWriters(path)).toEqual({ unknown: expect.stringContaining('koffi') });
  });
});
