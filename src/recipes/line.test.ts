import { describe, expect, it } from 'vitest';
import { curatorName, inFrontOf, kazooName } from './line.ts';

const RIVALS = /(?:lock-|__lock__)(-?\d{10})$/;

describe('the wait queue of a lock', () => {
  it('makes each contender wait for the nearest one ahead, in either naming scheme', () => {
    const names = ['_c_b-lock-0000000007', 'a__lock__0000000009', 'leases', 'x-0000000010'];
    expect(inFrontOf(7, names, RIVALS).nearest).toBeNull();
    expect(inFrontOf(9, names, RIVALS).nearest).toBe('_c_b-lock-0000000007');
    expect(inFrontOf(11, names, RIVALS).nearest).toBe('a__lock__0000000009');
  });

  it('keeps its order when the 32-bit counter overflows', () => {
    const names = ['lock-2147483646', 'lock-2147483647', 'lock--2147483648', 'lock--2147483647'];
    expect(inFrontOf(2147483646, names, RIVALS).nearest).toBeNull();
    expect(inFrontOf(-2147483648, names, RIVALS).nearest).toBe('lock-2147483647');
    expect(inFrontOf(-2147483647, names, RIVALS).nearest).toBe('lock--2147483648');
  });

  it('uses the znode names of Curator and kazoo', () => {
    const id = '0a1b2c3d-0000-0000-0100-00000000abcd';
    expect(curatorName('lock-')(id)).toBe(`_c_${id}-lock-`);
    expect(kazooName('__lock__')(id)).toBe('0a1b2c3d00000000010000000000abcd__lock__');
  });
});
