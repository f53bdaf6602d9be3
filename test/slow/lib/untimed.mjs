// Variants of the scenarios whose outcome does not depend on the machine's speed. A fault lasts
// until it has had its effect, and the timeouts are far longer than any delay that it causes.
import { scenarioOf } from './scenarios.mjs';

const SESSION_SECONDS = 180;
/** With these sessions, a server without a leader then keeps its clients for 40 s. */
const LONG_SYNC_LIMIT = { syncLimit: 20 };
/** The CPU quota is the one with which the server's start would have taken this long. */
const STARVED_START_MS = 25_000;

function untimed(name, { action, settings } = {}) {
  const scenario = scenarioOf(name);
  return {
    ...scenario,
    isUntimed: true,
    sessionSeconds: [SESSION_SECONDS],
    settings: { ...scenario.settings, ...settings },
    steps: action === undefined ? scenario.steps : [{ ...scenario.steps[0], actions: [action] }],
  };
}

export const UNTIMED = {
  outage: untimed('outage-servers-5', { settings: LONG_SYNC_LIMIT }),
  leaderCut: untimed('leader-cut', { action: ['cutUntilClientsMove'] }),
  followerCut: untimed('follower-cut', { action: ['cutUntilClientsMove'] }),
  leaderPauses: untimed('leader-pauses', {
    action: ['pauseUntilReplaced'],
    settings: LONG_SYNC_LIMIT,
  }),
  import: untimed('import', { settings: LONG_SYNC_LIMIT }),
};

/** `name` is that of a scenario with lasting conditions. */
export function untimedCondition(name) {
  const scenario = untimed(name);
  const forSessions = (action) =>
    action[0] === 'values' ? action.with(1, SESSION_SECONDS) : action;
  return {
    ...scenario,
    condition: { ...scenario.condition, starvedStartMs: STARVED_START_MS },
    steps: scenario.steps.map((step) => ({ ...step, actions: step.actions.map(forSessions) })),
  };
}
