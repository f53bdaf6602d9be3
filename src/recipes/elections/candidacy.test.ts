import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import type { Client } from '../../client/client.ts';
import { errorOf } from '../../client/errors.ts';
import { Err } from '../../protocol/constants.ts';
import { captureWarnings } from '../../test-kit/recipes/recipes.test-helper.ts';
import {
  inSimulatedTime,
  pass,
  REACTION_MS,
  SimulatedRecipeTestbed,
  soon,
} from '../../test-kit/recipes/simulated.test-helper.ts';
import { firstOf } from '../common/waiting.ts';
import type { Contest } from '../locks/contender.ts';
import type { HeldNode } from '../locks/held-node.ts';
import { candidacy, isAbortOf } from './candidacy.ts';

let zk: Client;
let elections = 0;
const it = inSimulatedTime(async () => {
  zk = await (await SimulatedRecipeTestbed.standalone()).client();
});

/** An election without rivals. It has a new path, because a process warns only once of each. */
function unopposed(beforeGrant = () => {}): Contest {
  const grant = async () => {
    beforeGrant();
    return 'first' as const;
  };
  return { directory: `/election-${++elections}`, own: String, gate: () => ({ pass: grant }) };
}

const untilRevoked = ({ signal }: HeldNode) => firstOf([signal]);
const NO_AUTH = errorOf({ code: Err.noAuth, operation: 'delete', path: '/election' });

it('does not lead if it is closed just as it is elected', async () => {
  const lead = vi.fn(async () => {});
  const loop = candidacy(
    zk,
    unopposed(() => void loop.close()),
    lead,
  );
  await Promise.allSettled([loop.start(), loop.ended]);
  expect(lead).not.toHaveBeenCalled();
});

it('fires the signal of a term that has ended by itself, and keeps no listener for it', async () => {
  const terms: { signal: AbortSignal; listeners: number }[] = [];
  const loop = candidacy(zk, unopposed(), async (leadership) => {
    const listeners = getEventListeners(loop.closing, 'abort').length;
    if (terms.push({ signal: leadership.signal, listeners }) === 2) await untilRevoked(leadership);
  });
  await loop.start();
  await soon(() => terms).toHaveLength(2);
  expect(terms.map(({ signal }) => signal.aborted)).toEqual([true, false]);
  expect(terms[1].listeners).toBe(terms[0].listeners);
});

it.each([
  ['to its callback while it runs', false, 1, 0],
  ['in a warning when it closes', true, 0, 1],
])('reports a refused release %s', async (_, closes, failures, warned) => {
  const warnings = captureWarnings();
  const onFailure = vi.fn();
  const lead = vi.fn(untilRevoked);
  const loop = candidacy(zk, unopposed(), lead, onFailure);
  await loop.start();
  await soon(() => lead.mock.calls).toHaveLength(1);
  vi.spyOn(zk, 'delete').mockRejectedValueOnce(NO_AUTH);
  if (closes) await loop.close();
  else lead.mock.calls[0][0].revoke('for the test');
  await pass(REACTION_MS);
  expect([onFailure.mock.calls.length, warnings.length]).toEqual([failures, warned]);
});

it('with a callback for failures, starts although its first attempt is refused', async () => {
  vi.spyOn(zk, 'createWithStat').mockRejectedValueOnce(NO_AUTH);
  const [lead, onFailure] = [vi.fn(untilRevoked), vi.fn()];
  await candidacy(zk, unopposed(), lead, onFailure).start();
  await soon(() => lead.mock.calls).toHaveLength(1);
  expect(onFailure.mock.calls).toEqual([[NO_AUTH]]);
});

test('an error is taken for an abort only if the signal has fired', () => {
  const [fired, quiet] = [AbortSignal.abort('reason'), new AbortController().signal];
  const errors = ['reason', new DOMException('', 'AbortError'), new Error('other'), null];
  expect(errors.map((error) => isAbortOf(fired, error))).toEqual([true, true, false, false]);
  expect(errors.map((error) => isAbortOf(quiet, error))).toEqual([false, false, false, false]);
});
