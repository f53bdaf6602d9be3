import { setFlagsFromString } from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { releaseMemory } from './release-memory.ts';

vi.mock('node:v8', () => ({
  setFlagsFromString: vi.fn(() => {
    throw new Error('not implemented');
  }),
}));
vi.mock('./libc.ts', () => ({ loadLibc: () => Promise.reject(new Error('no koffi')) }));

it('does not fail in a runtime that can neither expose its collector nor call C', async () => {
  vi.stubGlobal('gc', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  await expect(releaseMemory()).resolves.toBeUndefined();
  expect(setFlagsFromString).toHaveBeenCalledOnce();
});
