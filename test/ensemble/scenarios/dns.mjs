// The name servers fail, and then stay silent, while connections break and servers restart.
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addressOf } from '../../lib/ensemble.mjs';
import { fourLetterWord } from '../../lib/servers.mjs';
import { eventually, waitUnderLoad } from '../../lib/waiting.mjs';
import { copyDirectory, create, expectZnodes } from '../lib/accidents.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

async function expectLog(member, text) {
  return (await waitUnderLoad(() => member.log.includes(text), 20_000)) ? null : `no "${text}"`;
}

/** Gossip falls back to TCP, since the links carry no UDP. */
async function openGossipLinks({ ids, links, members }) {
  for (const { id: to, electionPort: port } of members.values()) {
    for (const from of ids.filter((id) => id !== to)) {
      const front = { host: addressOf(from, to), port };
      await links.open(from, to, front, { host: addressOf(to, to), port });
    }
  }
}

async function expectGossip(ensemble) {
  const isComplete = async () =>
    (await fourLetterWord(ensemble.port(1), 'mbrs'))?.match(/^alive\t/gm)?.length === 3;
  return (await waitUnderLoad(isComplete, 20_000)) ? null : 'gossip does not report three servers';
}

export async function run(context) {
  const { report } = context;
  const cleanUp = () => delete process.env.QUOLL_TEST_DNS;
  const options = { size: 3, proxied: true, starts: () => [], cleanUp };
  await withEnsemble(context, 'dns', options, async (ensemble) => {
    const { ids, links } = ensemble;
    const outage = join(ensemble.directory, 'dns-outage');
    process.env.QUOLL_TEST_DNS = outage;
    await openGossipLinks(ensemble);
    await ensemble.startAll();
    await create(ensemble, 1, '/before');

    writeFileSync(outage, 'EAI_AGAIN');
    for (const id of ids) links.cutBoth(id, (id % 3) + 1);
    await eventually('the leader is lost', async () => (await ensemble.roleOf(1)) === null);
    links.heal();
    await create(ensemble, 2, '/reconnected');
    report.check('the servers reconnect, and the log names DNS', [
      ...(await expectZnodes(ensemble, ['/reconnected'])),
      await expectLog(ensemble.member(1), 'DNS lookup failed; using the last known addresses'),
    ]);

    for (const id of ids) await ensemble.kill(id);
    writeFileSync(outage, 'silent');
    await ensemble.startAll();
    await create(ensemble, 3, '/restarted');
    report.check('the servers restart, and gossip', [
      ...(await expectZnodes(ensemble, ['/before', '/restarted'])),
      await expectGossip(ensemble),
    ]);

    await ensemble.kill(3);
    const copy = ensemble.member(3);
    copyDirectory(copy.dataDirectory, `${copy.dataDirectory}.copy`);
    rmSync(copy.dataDirectory, { recursive: true });
    renameSync(`${copy.dataDirectory}.copy`, copy.dataDirectory);
    writeFileSync(outage, 'EAI_AGAIN');
    await ensemble.start(3, { wait: false });
    report.check('a copy of a data directory gets no saved address', [
      await expectLog(copy, 'ignoring the saved DNS answers'),
      await expectLog(copy, "waiting for this server's host name to resolve"),
    ]);
    rmSync(outage);
    await create(ensemble, 3, '/after');
  });
}
