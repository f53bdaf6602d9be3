import { expect, it, vi } from 'vitest';
import { HEALTHY, serviceState } from '../health/service-state.ts';
import { oncePerTurn } from './once-per-turn.ts';

it('computes the state once in each turn, unless it is read-only', () => {
  const tasks: (() => void)[] = [];
  let facts = HEALTHY;
  const compute = vi.fn(() => serviceState(facts));
  const service = oncePerTurn({ afterTurn: (task) => tasks.push(task) }, compute);
  expect([service().clients, service().clients]).toEqual(['served', 'served']);
  expect(compute).toHaveBeenCalledTimes(1);

  facts = { ...HEALTHY, isReadOnly: true };
  for (const task of tasks.splice(0)) task();
  expect(service().clients).toBe('read-only');
  facts = HEALTHY;
  expect(service().clients).toBe('served');
});
