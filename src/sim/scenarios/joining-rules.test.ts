import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SEED } from '../../../test/lib/seed.mjs';
import { MemberAdmission } from '../../server/cluster/admission/member-admission.ts';
import { EnsembleWithSpares, STAGING } from './ensemble-with-spares.test-helper.ts';
import { RULES, runCase } from './joining-rules.test-helper.ts';

describe.each(Object.entries(RULES))('rule %s', (_, accidents) => {
  it.each(Object.entries(accidents))('%s', async (_, accident) => {
    await expect(runCase(accident, SEED)).resolves.toBeUndefined();
  });
});

it('after a move, a lagging voter whose version names no addresses catches up', async () => {
  const { isForeignTo } = MemberAdmission.prototype;
  const spy = vi.spyOn(MemberAdmission.prototype, 'isForeignTo');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: MemberAdmission) {
    return isForeignTo.call(this, null);
  });
  const site = await EnsembleWithSpares.formed(SEED);
  site.copy(2, 5);
  for (const name of ['a', 'b', 'c']) await site.create(1, `/${name}`);
  await site.wait(2);
  site.copy(1, 4);
  site.runAt([4, 5], STAGING);
  expect(await site.names(4, 5)).toEqual(['a b c data', 'a b c data']);
});
