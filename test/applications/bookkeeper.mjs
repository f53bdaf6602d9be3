// BookKeeper: three bookies with auto-recovery, and ledgers that have two copies.
import { deepEqual, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { assignments } from '../lib/java-peer.mjs';
import { jarsFromMaven } from '../lib/maven.mjs';
import { freePort } from '../lib/servers.mjs';
import { homeOf, until } from './site.mjs';

const JARS = homeOf('bookkeeper');

export function install() {
  return jarsFromMaven(JARS, ['org.apache.bookkeeper:bookkeeper-server:4.17.3']);
}

/** Returns the bookie's id, which is also the name of its process. */
async function startBookie(site, metadataServiceUri) {
  const bookiePort = await freePort();
  const settings = {
    metadataServiceUri,
    bookiePort,
    allowLoopback: true,
    listeningInterface: 'lo',
    advertisedAddress: '127.0.0.1',
    journalDirectories: join(site.directory, `journal-${bookiePort}`),
    ledgerDirectories: join(site.directory, `ledgers-${bookiePort}`),
    diskUsageThreshold: 0.999,
    diskUsageWarnThreshold: 0.998,
    autoRecoveryDaemonEnabled: true,
  };
  const config = site.write(`bookie-${bookiePort}.conf`, assignments(settings).join('\n'));
  const id = `127.0.0.1:${bookiePort}`;
  site.start(id, site.java(['org.apache.bookkeeper.server.Main', '--conf', config]));
  return id;
}

export async function test(site) {
  await site.useJava(JARS, ['BookKeeperPeer'], { 'log4j2.level': 'INFO' });
  const uri = `zk+hierarchical://${site.servers.replaceAll(',', ';')}/ledgers`;
  const client = site.peer('client', 'BookKeeperPeer');
  const bookies = [];
  const ledgers = new Map();
  const write = async () => {
    for (let count = 0; count < 5; count++) {
      const entries = Array.from({ length: 10 }, (_, n) => `entry ${n} of ${ledgers.size}`);
      ledgers.set(await client('write', { entries }), entries);
    }
  };
  const expectEntries = async () => {
    for (const [id, entries] of ledgers) {
      deepEqual((await client('read', { id })).split(','), entries);
    }
  };
  const holders = async () => {
    const lists = await Promise.all([...ledgers.keys()].map((id) => client('holders', { id })));
    return new Set(lists.join().split(','));
  };
  let auditor;

  await site.step('bookies register and elect an auditor, and ledgers are written', async () => {
    await client('format', { uri });
    for (let count = 0; count < 3; count++) bookies.push(await startBookie(site, uri));
    await until('three are writable', async () => (await client('writable')) === '3');
    await until('three have voted', async () => {
      return (await site.zk.getChildren('/ledgers/underreplication/auditorelection')).length === 3;
    });
    auditor = await client('auditor');
    await write();
    await site.expectLoopback();
  });

  await site.step("ledgers are written while Quoll's servers are killed", async () => {
    await site.killEachServer(write);
    await expectEntries();
  });

  await site.step('a new auditor has the ledgers of the killed auditor copied', async () => {
    ok((await holders()).has(auditor));
    await site.kill(auditor);
    await until('no ledger names it', async () => !(await holders()).has(auditor));
    const survivors = bookies.filter((id) => id !== auditor);
    ok(survivors.includes(await client('auditor')));
    await write();
    // The last bookie has every entry only if the copies are complete.
    await site.kill(survivors[0]);
    await expectEntries();
  });
}
