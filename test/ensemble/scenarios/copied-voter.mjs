// A copy of a voter runs at another address, with a file that names the other voters. It does not
// displace the original, and votes only after the voters have decided that the server has moved.
import { eventually } from '../../lib/waiting.mjs';
import {
  configAt,
  copyDirectory,
  create,
  expectNoWrite,
  expectVote,
  expectZnodes,
} from '../lib/accidents.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

const copiedId = 3;

/** `moved` is the ensemble with the copy in place of server 3. */
async function runCopy(report, ensemble, moved) {
  const copy = moved.member(copiedId);
  await ensemble.kill(copiedId, 'SIGTERM');
  copyDirectory(ensemble.member(copiedId).dataDirectory, copy.dataDirectory);
  await ensemble.start(copiedId);
  for (const id of [1, 2]) moved.members.set(id, ensemble.member(id));
  moved.configure(copy);

  await moved.start(copiedId, { wait: false });
  report.check('the copy is refused while the original runs', [
    await expectNoWrite(moved, [copiedId]),
    await expectVote(ensemble, copiedId),
  ]);

  await ensemble.kill(copiedId);
  await create(moved, copiedId, '/through-the-copy');
  await ensemble.kill(2);
  report.check('without the original, the copy follows but does not vote', [
    await expectNoWrite(moved, [1, copiedId]),
  ]);

  await ensemble.start(copiedId);
  await create(ensemble, copiedId, '/through-the-original');
  await ensemble.start(2);
  report.check(
    'the original returns and votes, and no write is lost',
    await expectZnodes(ensemble, ['/through-the-copy', '/through-the-original']),
  );

  await ensemble.kill(copiedId);
  for (const id of [1, 2]) {
    moved.configure(moved.member(id));
    await moved.kill(id, 'SIGTERM');
    await moved.start(id);
  }
  const isMoved = async () => (await configAt(moved, 1)).includes(`:${copy.quorumPort}:`);
  await eventually('the new address is in the configuration', isMoved);
  report.check('the copy votes once all files have its address', [
    await expectVote(moved, copiedId),
  ]);
}

export async function run(context) {
  await withEnsemble(context, 'original', { size: 3 }, async (ensemble) => {
    await create(ensemble, copiedId, '/before');
    await withEnsemble(context, 'copy', { size: 3, starts: () => [] }, (moved) =>
      runCopy(context.report, ensemble, moved),
    );
  });
}
