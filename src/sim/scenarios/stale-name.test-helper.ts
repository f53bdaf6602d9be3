import { assert } from '../../common/base/assert.ts';
import { KEEP_CHOICES } from '../../server/cluster/lineage/sides.ts';
import {
  ALL,
  EnsembleWithSpares,
  expectSame,
  STAGING,
} from './ensemble-with-spares.test-helper.ts';

export type SecondEnsemble = 'unrelated' | 'clone' | 'restored copy' | 'successor' | 'sibling';

/** What the ensemble on the spare machines is to production. Each leaves both serving. */
const SECOND_ENSEMBLES: Readonly<
  Record<SecondEnsemble, (site: EnsembleWithSpares) => Promise<void>>
> = {
  unrelated: async (site) => site.runAt(STAGING, STAGING),
  clone: async (site) => {
    for (const id of ALL) site.copy(id, id + 3);
    site.runAt(STAGING, STAGING);
  },
  'restored copy': (site) => site.restoreToStaging(),
  successor: async (site) => {
    site.copy(1, 4);
    await site.succeed(4);
    site.runAt(STAGING, STAGING);
  },
  sibling: async (site) => {
    await site.restoreToStaging();
    await site.recoverProduction();
  },
};
export const SECOND_ENSEMBLE_KINDS = Object.keys(SECOND_ENSEMBLES) as SecondEnsemble[];

/** Runs one of the commands that the status of these servers advises. True if it was accepted. */
async function followAdvice(
  site: EnsembleWithSpares,
  machines: readonly number[],
): Promise<boolean> {
  const { prng } = site.world;
  const machine = prng.pick(machines.filter((one) => site.server(one).process !== null));
  const { reasons = [] } = site.statuses.get(machine)?.service() ?? {};
  const advice = reasons.map((one) => one.advice).join();
  const advised = KEEP_CHOICES.filter((keep) => advice.includes(`resolve --keep ${keep}`));
  if (advised.length === 0) return false;
  const asked = site.ask(machine, { command: 'resolve', keep: prng.pick(advised) });
  return asked.then(Boolean, () => false);
}

/** While a server of `own` is stopped, its name leads to a server of `other`. */
async function misdirect(
  site: EnsembleWithSpares,
  [own, other]: readonly [readonly number[], readonly number[]],
  operate: () => Promise<void>,
): Promise<void> {
  const { prng } = site.world;
  const index = prng.below(own.length);
  const stopped = own[index] as number;
  const rest = own.filter((one) => one !== stopped);
  const restartsAll = prng.chance(0.4);
  site.kill(...(restartsAll ? own : [stopped]));
  // Only a server with the same id is dialled as a member.
  const target = prng.chance(0.7) ? (other[index] as number) : prng.pick(other);
  const correct = site.misdirect(stopped, target);
  if (restartsAll) site.runAt(rest, own);
  await site.wait(prng.pick([1, 5, 8]));
  if (prng.chance(0.7)) await operate();
  correct();
  site.runAt([stopped], own);
  await site.wait(prng.pick([0.5, 4, 15]));
  if (prng.chance(0.5)) await operate();
}

/**
 * Twice, a name leads for some seconds from one ensemble to another that it does not name, and the
 * owner of one of them follows the advice of `quoll status`. Throws if an ensemble on which no
 * command has run sets data aside, or is not healthy a minute later.
 */
export async function runStaleName(seed: number, kind?: SecondEnsemble): Promise<void> {
  const site = await EnsembleWithSpares.formed(seed);
  const { prng } = site.world;
  await SECOND_ENSEMBLES[kind ?? prng.pick(SECOND_ENSEMBLE_KINDS)](site);
  await site.untilVoters(4, 3);
  await site.create(4, '/second');
  // An idle production has no later write that would protect it.
  if (prng.chance(0.5)) await site.create(1, '/later');
  await site.wait(2);
  const trees = await site.names(...ALL, ...STAGING);
  const operated = prng.pick([ALL, STAGING]);
  let hasGivenUp = false;
  const operate = async (): Promise<void> => {
    if (hasGivenUp || !(await followAdvice(site, operated))) return;
    await site.wait(2);
    hasGivenUp = site.setAside(...operated).some(Boolean);
  };
  for (let i = 0; i < 2 && !hasGivenUp; i++)
    await misdirect(site, prng.pick([[ALL, STAGING] as const, [STAGING, ALL] as const]), operate);
  // An owner who has given up an ensemble's data has asked for that.
  const spared = [...ALL, ...STAGING].filter((one) => !hasGivenUp || !operated.includes(one));
  const problems = () => spared.flatMap((one) => site.reasons(one).map((code) => `${one} ${code}`));
  for (let second = 0; second < 60 && problems().length > 0; second++) await site.wait(1);
  assert(problems().length === 0, `not healthy after a minute: ${problems().join(', ')}`);
  expectSame(site.setAside(...spared).join(''), '', 'set aside');
  const expected = spared.map((machine) => trees[machine - 1]);
  expectSame(await site.names(...spared), expected, 'the trees');
}
