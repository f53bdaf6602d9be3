// HBase on local files: two masters, two region servers and a table of four regions.
import { deepEqual, equal } from 'node:assert/strict';
import { jarsFromMaven } from '../lib/maven.mjs';
import { freePort } from '../lib/servers.mjs';
import { writeHadoopFiles } from './hadoop-files.mjs';
import { homeOf, until } from './site.mjs';

const JARS = homeOf('hbase');
const MASTER = 'org.apache.hadoop.hbase.master.HMaster';
const REGION_SERVER = 'org.apache.hadoop.hbase.regionserver.HRegionServer';

export function install() {
  return jarsFromMaven(JARS, ['org.apache.hbase:hbase-server:2.6.4-hadoop3']);
}

function configure(site) {
  writeHadoopFiles(site, 'hbase-site.xml', {
    'hbase.cluster.distributed': true,
    'hbase.zookeeper.quorum': site.servers,
    'zookeeper.session.timeout': 15_000,
    'hbase.rootdir': `file://${site.directory}/hbase`,
    // The default local file system buffers the write-ahead log, so a kill would lose its end.
    'fs.file.impl': 'org.apache.hadoop.fs.RawLocalFileSystem',
    'hbase.unsafe.stream.capability.enforce': false,
    'hbase.wal.provider': 'filesystem',
    'hbase.master.wait.on.regionservers.mintostart': 2,
    'hbase.master.hostname': 'localhost',
    'hbase.master.ipc.address': '127.0.0.1',
    'hbase.master.port': `\${port}`,
    'hbase.unsafe.regionserver.hostname': 'localhost',
    'hbase.regionserver.ipc.address': '127.0.0.1',
    'hbase.regionserver.port': `\${port}`,
    // The jars lack the web applications.
    'hbase.master.info.port': -1,
    'hbase.regionserver.info.port': -1,
  });
}

/** Starts two processes, and returns their ports, which are also their names. */
async function startTwo(site, mainClass) {
  const ports = [String(await freePort()), String(await freePort())];
  for (const port of ports) site.start(port, site.java([mainClass, 'start'], { port }));
  return ports;
}

export async function test(site) {
  configure(site);
  await site.useJava(JARS, ['HBasePeer']);
  const client = site.peer('client', 'HBasePeer');
  const masters = await startTwo(site, MASTER);
  const regionServers = await startTwo(site, REGION_SERVER);
  const rows = [];
  const put = async () => {
    // The first digit spreads the rows over the regions.
    const added = Array.from({ length: 40 }, (_, n) => `${n % 4}-${rows.length + n}`);
    await client('put', { rows: added });
    rows.push(...added);
  };
  const expectRows = async () => {
    const expected = rows.toSorted().map((row) => `${row}: value of ${row}`);
    deepEqual((await client('scan')).split(','), expected);
  };
  const hosts = async () => (await client('hosts', { table: 'books' })).split(',');
  let active;

  await site.step('a table is created on both region servers and filled', async () => {
    await until('a master is ready', () => client('create', { table: 'books' }));
    active = await client('master');
    deepEqual(await hosts(), regionServers.toSorted());
    await put();
    await expectRows();
    await site.expectLoopback();
  });

  await site.step("the master stays active while Quoll's servers are killed", async () => {
    await site.killEachServer(put);
    equal(await client('master'), active);
    await expectRows();
  });

  await site.step('the backup master takes over from a killed master', async () => {
    await site.kill(active);
    const backup = masters.find((port) => port !== active);
    await until('the backup is active', async () => (await client('master')) === backup);
    await until('it creates a table', () => client('create', { table: 'authors' }));
    await put();
  });

  await site.step('no row is lost when the region server of hbase:meta is killed', async () => {
    const killed = await client('hosts', { table: 'hbase:meta' });
    await site.kill(killed);
    const survivor = regionServers.find((port) => port !== killed);
    await until('the regions have moved', async () => (await hosts()).join() === survivor);
    await put();
    await expectRows();
  });
}
