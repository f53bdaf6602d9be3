// Each server is behind a port mapping, as with Docker's -p. Its own line has the ports that it
// binds, and the other servers' files have the published ones.
import { readFileSync, writeFileSync } from 'node:fs';
import { Links } from '../../lib/faults/links.mjs';
import { freePort } from '../../lib/servers.mjs';
import { create, expectVote, expectZnodes } from '../lib/accidents.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

const host = '127.0.0.1';

/** Publishes the server's ports, and puts them into the other servers' files. */
async function publish(ensemble, links, member) {
  const others = [...ensemble.members.values()].filter((other) => other !== member);
  for (const port of [member.quorumPort, member.electionPort]) {
    const published = await freePort();
    await links.open('outside', member.id, { host, port: published }, { host, port });
    for (const { configPath } of others) {
      const text = readFileSync(configPath, 'utf8');
      writeFileSync(configPath, text.replace(`:${port}:`, `:${published}:`));
    }
  }
}

export async function run(context) {
  const { report } = context;
  const links = new Links();
  const options = { size: 3, starts: () => [], cleanUp: () => links.close() };
  await withEnsemble(context, 'port-mapping', options, async (ensemble) => {
    for (const member of ensemble.members.values()) await publish(ensemble, links, member);
    await ensemble.startAll();
    await create(ensemble, 1, '/formed');
    report.check('the ensemble forms', await expectZnodes(ensemble, ['/formed']));
    report.check('every server votes, also after a restart', [
      await expectVote(ensemble, 3),
      await expectVote(ensemble, 1),
    ]);
  });
}
