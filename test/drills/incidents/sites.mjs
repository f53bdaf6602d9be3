// The main site is lost with its quorum, and returns later. The commands are the manual's.
import assert from 'node:assert/strict';
import { blocksOf } from '../../lib/manual.mjs';
import { CONFIG } from '../machine.mjs';
import { passes } from '../site.mjs';

const PAGE = 'docs/operating/leader-placement.md';
const [RECOVER, MOVE_ASIDE] = blocksOf(PAGE, 'Lose the site that has the quorum');

async function failOverAndBack(site, main, standby) {
  const [survivor] = standby;
  for (const one of standby) await site.write(one);
  await site.expectAllWrites();
  await site.each((one) => one.stop('SIGKILL'), main);

  // With ZooKeeper, these two steps are enough.
  const lostLines = `^server\\.[${main.map(({ id }) => id).join('')}]=`;
  await site.each((one) => one.run(`sed -i '/${lostLines}/d; s/:observer//' ${CONFIG}`), standby);
  await site.each((one) => one.restart(), standby);
  await passes(async () => {
    const { text } = await survivor.attempt(`quoll status --config ${CONFIG}`);
    assert.match(text, /quoll\s+recover/);
  });
  await passes(() => survivor.run(RECOVER, 'yes\n'));
  for (const one of standby) await site.write(one);

  await site.each((one) => one.run(MOVE_ASIDE), main);
  await site.onWorkstation('for n in 1 2 3; do scp zoo.cfg zk$n:/etc/quoll/; done');
  site.start();
  for (const one of standby) {
    await one.restart();
    await site.write(one);
  }
}

export const drills = {
  async 'main-site-lost'(site) {
    const [first, second, standby] = await site.form();
    await failOverAndBack(site, [first, second], [standby]);
  },
};
