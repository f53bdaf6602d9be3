import { setFlagsFromString } from 'node:v8';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { skipUnlessLinux } from '../../../base/platform.test-helper.ts';
import { loadLibc } from '../libc.ts';

vi.mock('node:v8', async (importOriginal) => ({
  ...(await importOriginal<object>()),
  setFlagsFromString: vi.fn(() => {
    throw new Error('not implemented');
  }),
}));
vi.mock('../libc.ts', () => ({ loadLibc: vi.fn() }));

// The module keeps the collector and the allocator that it has found.
beforeEach(() => void vi.resetModules());

it('does not fail in a runtime that can neither expose its collector nor call C', async () => {
  vi.stubGlobal('gc', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.mocked(loadLibc).mockRejectedValue(new Error('no koffi'));
  const { releaseMemory } = await import('./release-memory.ts');
  await expect(releaseMemory()).resolves.toBeUndefined();
  expect(setFlagsFromString).toHaveBeenCalled();
});

it.each(['gc', 'malloc_trim'])('does not fail if %s throws', async (name) => {
  const func = (declaration: string) => () => {
    if (declaration.includes(name)) throw new Error('not implemented');
    return 1;
  };
  vi.stubGlobal('gc', func('gc'));
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.mocked(loadLibc).mockResolvedValue({ func } as never);
  const { releaseMemory } = await import('./release-memory.ts');
  await expect(releaseMemory()).resolves.toBeUndefined();
});

it('trims without a free file descriptor', async (context) => {
  skipUnlessLinux(context, 'malloc_trim');
  const memoryUsage = vi.spyOn(process, 'memoryUsage').mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  onTestFinished(() => memoryUsage.mockRestore());
  const trim = vi.fn();
  const func = (declaration: string) => (declaration.includes('malloc_trim') ? trim : () => 1);
  vi.mocked(loadLibc).mockResolvedValue({ func } as never);
  const { releaseMemory } = await import('./release-memory.ts');
  await releaseMemory();
  expect(trim).toHaveBeenCalled();
});
