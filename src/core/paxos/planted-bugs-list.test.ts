import { describe, expect, it } from 'vitest';
import { testChain } from './chain.test-helper.ts';
import { Paxos } from './paxos.ts';
import { PLANTED_BUGS } from './planted-bugs.test-helper.ts';
import { singleNodeOptions } from './single-node.test-helper.ts';

describe('planted bugs of the core', () => {
  it.each(PLANTED_BUGS)('can be planted: $name', ({ hooks }) => {
    expect(hooks.create(singleNodeOptions(testChain))).toBeInstanceOf(Paxos);
  });
});
