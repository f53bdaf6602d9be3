// Copies of an ensemble's data directories are started with other server lines. They must not send
// a byte to the addresses in their logs.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { copyDirectory, create, expectNoWrite, expectZnodes } from '../lib/accidents.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

/** Listens on the peer ports of a stopped ensemble. The result closes them and lists all contacts. */
async function watchPorts(ensemble) {
  const contacts = new Set();
  const sockets = [];
  for (const { id, quorumPort, electionPort } of ensemble.members.values()) {
    for (const port of [quorumPort, electionPort]) {
      const tcp = createServer((socket) => {
        contacts.add(`a connection to server ${id}`);
        socket.destroy();
      });
      const udp = createSocket('udp4', () => contacts.add(`a packet to server ${id}`));
      sockets.push(tcp.listen(port, '127.0.0.1'), udp.bind(port, '127.0.0.1'));
      await Promise.all([once(tcp, 'listening'), once(udp, 'listening')]);
    }
  }
  return async () => {
    await Promise.all(sockets.map((socket) => new Promise((done) => socket.close(done))));
    return [...contacts];
  };
}

async function startCopies(report, production, staging) {
  const copy = (id) =>
    copyDirectory(production.member(id).dataDirectory, staging.member(id).dataDirectory);

  let contacts = await watchPorts(production);
  copy(3);
  staging.configure(staging.member(3), [3]);
  await staging.start(3, { wait: false });
  let problem = await expectNoWrite(staging, [3]);
  await staging.kill(3);
  report.check('a copy with only its own line stays apart', [problem, ...(await contacts())]);

  contacts = await watchPorts(production);
  for (const id of staging.ids) copy(id);
  staging.configure(staging.member(3));
  await staging.start(3, { wait: false });
  problem = await expectNoWrite(staging, [3]);
  await staging.startAll([1, 2]);
  await create(staging, 3, '/staging');
  report.check('copies of all servers form their own ensemble', [problem, ...(await contacts())]);

  await production.startAll();
  await create(production, 1, '/production');
  report.check('each ensemble has only its own writes', [
    ...(await expectZnodes(production, ['/before', '/production'], ['/staging'])),
    ...(await expectZnodes(staging, ['/before', '/staging'], ['/production'])),
  ]);
}

export async function run(context) {
  const settings = { standaloneEnabled: false };
  await withEnsemble(context, 'production', { size: 3, settings }, async (production) => {
    await create(production, 1, '/before');
    for (const id of production.ids) await production.kill(id, 'SIGTERM');
    await withEnsemble(context, 'staging', { size: 3, settings, starts: () => [] }, (staging) =>
      startCopies(context.report, production, staging),
    );
  });
}
