// The disk of one server takes no write any more and reports no error, of a follower or of the
// leader: the others go on without it, and its clients find their way to them.

import { eventually } from '../../lib/waiting.mjs';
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
          const hasSaid = () => ensemble.member(victim).log.includes('disconnecting clients');
          await eventually('it sends its clients away', hasSaid, 15_000);
        },
        mend: () => ensemble.stall(victim, false),
        untouched: ensemble.ids.filter((id) => id !== victim),
      });
      scenario.reportGaps(`hanging disk of ${kind}`);
    }
  });
}
