// Each fault lasts for a while, and leaves a whole ensemble behind.
import { eventually, pauseMs } from '../lib/waiting.mjs';
import { applyPolicy, memberOf } from '../tenants/policy.mjs';
import { TENANT } from './callers.mjs';

/** Longer than a ping interval, the client's request timeout and the HTTP port's idle timeout. */
const FAULT_MS = 4_500;
/** Long enough for each caller to begin a write. */
const GATHER_MS = 1_200;

export const FAULTS = {
  async 'rate-limit'(ensemble) {
    await limitRate(ensemble, { writesPerSecond: 2 });
    await pauseMs(2 * FAULT_MS);
    await limitRate(ensemble, {});
  },

  async 'kill-leader'(ensemble) {
    await restart(ensemble, [await ensemble.leader()], 'SIGKILL');
  },

  async 'stalled-disk'(ensemble) {
    await whileStalled(ensemble, [await ensemble.leader()], () => pauseMs(FAULT_MS));
  },

  /** The leader is left with writes that only it has stored. */
  async 'lost-quorum'(ensemble) {
    const followers = await ensemble.followers();
    await whileStalled(ensemble, followers, async () => {
      await pauseMs(GATHER_MS);
      await Promise.all(followers.map((id) => ensemble.kill(id)));
    });
    await pauseMs(FAULT_MS);
    await ensemble.startAll(followers);
  },

  async 'all-disks-stalled'(ensemble, random) {
    await whileStalled(ensemble, ensemble.ids, () => pauseMs(random.between(1, 3) * FAULT_MS));
  },

  async 'kill-all'(ensemble) {
    await restart(ensemble, ensemble.ids, 'SIGKILL');
  },

  async 'restart-under-rate-limit'(ensemble, random) {
    await limitRate(ensemble, { writesPerSecond: 5 });
    await pauseMs(GATHER_MS);
    await restart(ensemble, [random.pick(ensemble.ids)], random.pick(['SIGTERM', 'SIGKILL']));
    await limitRate(ensemble, {});
  },
};

async function restart(ensemble, ids, signal) {
  await Promise.all(ids.map((id) => ensemble.kill(id, signal)));
  await pauseMs(GATHER_MS);
  await ensemble.startAll(ids);
}

async function whileStalled(ensemble, ids, during) {
  for (const id of ids) ensemble.stall(id);
  await during();
  for (const id of ids) ensemble.stall(id, false);
}

/** An election makes the command fail, so it is repeated. */
function limitRate(ensemble, limits) {
  const tenants = [{ name: TENANT, members: [memberOf(TENANT)], ...limits }];
  const apply = () =>
    applyPolicy(ensemble.member(1).dataDirectory, tenants).then(
      () => true,
      (error) => console.error(error.message),
    );
  return eventually('the policy is applied', apply, 60_000, 1_000);
}
