import { expect, it } from 'vitest';
import { lateRollbackAdvice } from './recovery-advice.ts';

/** Servers 1, 2 and so on each report one of the reasons. */
function adviceFor(...reasons: object[]): string | null {
  const members = reasons.map((one, i) => ({ id: i + 1, service: { reasons: [one] } }));
  return lateRollbackAdvice({ members } as never);
}

it('after a late rollback, several conflicting logs must be compared', () => {
  const code = 'rolled-back-with-conflict';
  expect(adviceFor({ code, servers: [4, 5] })).toContain('the newest of server 4 and server 5');
  expect(adviceFor({ code, servers: [5] }, { code, servers: [5] })).toMatch(/^To keep/);
});

it('after a late rollback, several set-aside directories must be compared', () => {
  const emptied = { code: 'set-aside-without-leader', detail: 'set-aside/1' };
  expect(adviceFor({ code: 'rolled-back' }, emptied, emptied)).toContain(
    'the newest of DATADIR/quoll/set-aside/1 on server 2 and DATADIR/quoll/set-aside/1 on server 3',
  );
  expect(adviceFor({ code: 'rolled-back' }, emptied)).toMatch(/^To keep/);
});
