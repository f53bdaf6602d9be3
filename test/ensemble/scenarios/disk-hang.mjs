// The disk of one server takes no write any more and reports no error, of a follower or of the
// leader: writes go on without it, its clients stay connected, and a leader hands over.
// Killed in that state, it loses nothing that it has answered.

import { eventually, pauseMs } from '../../lib/waiting.mjs';
import { withCrowd } from '../lib/scenario.mjs';

export async function run(context) {
  await withCrowd(context, 'disk-hang', { stallable: true }, async (scenario) => {
    const { ensemble, random } = scenario;
    for (const kind of ['follower', 'leader']) {
      const leader = await ensemble.leader();
      const others = ensemble.ids.filter((id) => id !== leader);
      const victim = kind === 'leader' ? leader : random.pick(others);
      await scenario.fault(`the disk of ${kind} ${victim} hangs`, {
        strike: async () => {
          ensemble.stall(victim);
          await scenario.crowd.allAnswered();
          if (kind === 'follower') return;
          const hasSaid = () => ensemble.member(victim).log.includes('transferring leadership');
          await eventually('it transfers leadership', hasSaid, 15_000);
        },
        mend: () => ensemble.stall(victim, false),
        untouched: ensemble.ids,
      });
      scenario.reportGaps(`hanging disk of ${kind}`);
    }
    await killAhead(scenario);
  });
}

async function killAhead(scenario) {
  const { ensemble, crowd } = scenario;
  const victim = await ensemble.leader();
  await scenario.fault(`leader ${victim} is killed while its disk hangs`, {
    strike: async () => {
      ensemble.stall(victim);
      await crowd.pace.fullDuring(pauseMs(500));
      await crowd.allAnswered();
      await ensemble.kill(victim);
    },
    mend: async () => {
      ensemble.stall(victim, false);
      await ensemble.start(victim);
    },
    untouched: ensemble.ids.filter((id) => id !== victim),
  });
  const isAccused = ensemble.member(victim).log.includes('was rolled back');
  scenario.report.check('it does not count as rolled back', [isAccused ? 'it does' : null]);
}
