import { expect, it } from 'vitest';
import type { Membership } from '../../core/state/membership.ts';
import { STANDALONE_CONFIGURATION } from '../cluster/voters.ts';
import { isFromVoter } from './peer-inbox.ts';

it('promises count once the stop-sign that named the voters has been applied, however long it has been in force', () => {
  const counts = (id: number, applied: number | null, type = 'promise') => {
    const membership = applied === null ? null : ({ number: applied } as Membership);
    const configuration = { ...STANDALONE_CONFIGURATION, id };
    return isFromVoter({ type: type as 'promise' }, { configuration }, { membership });
  };
  expect([counts(2, 1), counts(2, 2)]).toEqual([false, true]);
  // A joining replica knows the configuration before it has any log.
  expect([counts(3, null), counts(3, 1), counts(3, 2), counts(3, 3)]).toEqual([
    ...[false, false, false],
    true,
  ]);
  // The first election precedes any apply, and messages other than promises always pass.
  expect([counts(1, null), counts(3, 1, 'accept')]).toEqual([true, true]);
});
