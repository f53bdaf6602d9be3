// One voter has grown to three, and is rolled back to when it was the only one. Its file lists all
// three, so it must not lead while its peers do not answer.
import { eventually } from '../../lib/waiting.mjs';
import {
  configAt,
  create,
  expectNoWrite,
  expectVoteAfterRepair,
  expectZnodes,
  snapshot,
} from '../lib/accidents.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

export async function run(context) {
  const { report } = context;
  const options = {
    size: 3,
    settings: { standaloneEnabled: false },
    prepare: (ensemble) => ensemble.configure(ensemble.member(1), [1]),
    starts: () => [1],
  };
  await withEnsemble(context, 'rollback-before-growth', options, async (ensemble) => {
    await create(ensemble, 1, '/alone');
    await ensemble.kill(1, 'SIGTERM');
    const rollBack = snapshot(ensemble.member(1));
    ensemble.configure(ensemble.member(1));
    await ensemble.startAll();
    const hasGrown = async () => (await configAt(ensemble, 2)).match(/participant/g).length === 3;
    await eventually('there are three voters', hasGrown);
    await ensemble.kill(1, 'SIGTERM');
    await create(ensemble, 2, '/grown');

    rollBack();
    for (const id of [2, 3]) ensemble.signal(id, 'SIGSTOP');
    await ensemble.start(1, { wait: false });
    report.check('it accepts no write while its peers are silent', [
      // Any starting server waits five seconds for silent peers.
      await expectNoWrite(ensemble, [1], 5000),
    ]);

    for (const id of [2, 3]) ensemble.signal(id, 'SIGCONT');
    report.check('it catches up', await expectZnodes(ensemble, ['/alone', '/grown']));
    report.check('it votes again', [await expectVoteAfterRepair(ensemble, 1)]);
  });
}
