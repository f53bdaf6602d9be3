import { setFlagsFromString } from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { collectGarbage } from './collect-garbage.ts';

vi.mock('node:v8', () => ({
  setFlagsFromString: vi.fn(() => {
    throw new Error('not implemented');
  }),
}));

it('does not fail in a runtime that cannot expose its collector', () => {
  vi.stubGlobal('gc', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(collectGarbage).not.toThrow();
  expect(setFlagsFromString).toHaveBeenCalledOnce();
});
