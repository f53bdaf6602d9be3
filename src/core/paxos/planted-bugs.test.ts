import { describe, expect, it } from 'vitest';
import { findBug, PLANTED_BUGS } from './planted-bugs.test-helper.ts';

describe('planted bugs', () => {
  it.each(PLANTED_BUGS)('finds that $name', (bug) => {
    expect(findBug(bug, bug.seedsMax)).not.toBeNull();
  });
});
