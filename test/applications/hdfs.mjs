// HDFS with two NameNodes, their failover controllers, a JournalNode and a DataNode.
import { deepEqual, equal } from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from '../lib/commands.mjs';
import { jarsFromMaven } from '../lib/maven.mjs';
import { freePort } from '../lib/servers.mjs';
import { writeHadoopFiles } from './hadoop-files.mjs';
import { homeOf, until } from './site.mjs';

const JARS = homeOf('hdfs');
const NAME_NODE = 'org.apache.hadoop.hdfs.server.namenode.NameNode';
const CONTROLLER = 'org.apache.hadoop.hdfs.tools.DFSZKFailoverController';
const LOCK = '/hadoop-ha/test/ActiveStandbyElectorLock';
const NODES = ['nn1', 'nn2'];

export function install() {
  const names = ['common', 'hdfs', 'hdfs-client'];
  return jarsFromMaven(
    JARS,
    names.map((name) => `org.apache.hadoop:hadoop-${name}:3.4.2`),
  );
}

const address = async () => `127.0.0.1:${await freePort()}`;

async function configure(site, journal) {
  const settings = {
    'fs.defaultFS': 'hdfs://test',
    'hadoop.tmp.dir': site.directory,
    'ha.zookeeper.quorum': site.servers,
    'dfs.nameservices': 'test',
    'dfs.ha.namenodes.test': NODES.join(','),
    'dfs.ha.automatic-failover.enabled': true,
    // The JournalNode rejects a deposed NameNode's edits, so fencing has nothing left to do.
    'dfs.ha.fencing.methods': 'shell(true)',
    'dfs.namenode.shared.edits.dir': `qjournal://${journal}/test`,
    'dfs.journalnode.rpc-address': journal,
    'dfs.journalnode.http-address': await address(),
    'dfs.journalnode.edits.dir': join(site.directory, 'journal'),
    'dfs.journalnode.enable.sync': false,
    'dfs.datanode.address': await address(),
    'dfs.datanode.ipc.address': await address(),
    'dfs.datanode.http.address': await address(),
    'dfs.replication': 1,
    'dfs.heartbeat.interval': 1,
    'dfs.namenode.safemode.extension': 0,
    'dfs.client.failover.sleep.max.millis': 2000,
    'dfs.client.failover.max.attempts': 60,
    'dfs.client.failover.proxy.provider.test':
      'org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider',
  };
  for (const node of NODES) {
    settings[`dfs.namenode.rpc-address.test.${node}`] = await address();
    settings[`dfs.namenode.http-address.test.${node}`] = await address();
    settings[`dfs.namenode.name.dir.test.${node}`] = `file://${site.directory}/${node}`;
    settings[`dfs.ha.zkfc.port.test.${node}`] = await freePort();
  }
  // Both NameNodes run on one host, so each takes its id from a system property.
  settings['dfs.ha.namenode.id'] = `\${node}`;
  writeHadoopFiles(site, 'core-site.xml', settings);
  // hdfs-default.xml overrides core-site.xml.
  writeHadoopFiles(site, 'hdfs-site.xml', settings);
  // The daemons do not start without their web applications, which the jars lack.
  for (const name of ['hdfs', 'journal', 'datanode', 'static']) {
    site.write(`classes/webapps/${name}/WEB-INF/web.xml`, '<web-app/>\n');
  }
}

function startNode(site, node) {
  site.start(node, site.java([NAME_NODE], { node }));
  site.start(`${node}-controller`, site.java([CONTROLLER], { node }));
}

async function startCluster(site, journal) {
  const format = (...args) => {
    const [java, ...rest] = site.java([...args, '-nonInteractive'], { node: 'nn1' });
    return outputOf(java, rest);
  };
  site.start('journal', site.java(['org.apache.hadoop.hdfs.qjournal.server.JournalNode']));
  await format(CONTROLLER, '-formatZK');
  await until('the JournalNode listens', async () => (await site.listeners()).includes(journal));
  await format(NAME_NODE, '-format');
  cpSync(join(site.directory, 'nn1'), join(site.directory, 'nn2'), { recursive: true });
  for (const node of NODES) startNode(site, node);
  site.start('data', site.java(['org.apache.hadoop.hdfs.server.datanode.DataNode']));
}

export async function test(site) {
  const journal = await address();
  await configure(site, journal);
  await site.useJava(JARS, ['HdfsPeer']);
  const client = site.peer('client', 'HdfsPeer');
  const stateOf = (node) => client('state', { node });
  const files = [];
  const writeFiles = async () => {
    for (let count = 0; count < 3; count++) {
      const name = `file-${files.length}`;
      await client('write', { name, text: `text of ${name}` });
      files.push(`${name}: text of ${name}`);
    }
  };
  const expectFiles = async () => deepEqual((await client('read')).split(',').sort(), files.sort());
  let first;
  let second;

  await site.step('the controllers elect one active NameNode', async () => {
    await startCluster(site, journal);
    [first, second] = await until('one NameNode is active and one standby', async () => {
      const states = [await stateOf('nn1'), await stateOf('nn2')].join();
      return { 'active,standby': NODES, 'standby,active': NODES.toReversed() }[states];
    });
    await until('the DataNode has registered', async () => (await client('dataNodes')) === '1');
    await writeFiles();
    await site.expectLoopback();
  });

  await site.step("the NameNode stays active while Quoll's servers are killed", async () => {
    const lock = await site.zk.exists(LOCK);
    await site.killEachServer(writeFiles);
    deepEqual(await site.zk.exists(LOCK), lock);
    deepEqual([await stateOf(first), await stateOf(second)], ['active', 'standby']);
  });

  await site.step("the standby takes over when the active one's session expires", async () => {
    // The controller goes first, or it would notice the failure and close its session.
    await site.kill(`${first}-controller`, first);
    await until('the standby is active', async () => (await stateOf(second)) === 'active');
    await writeFiles();
    await expectFiles();
  });

  await site.step('the killed NameNode returns as standby, and takes over on request', async () => {
    startNode(site, first);
    await until('it is standby', async () => (await stateOf(first)) === 'standby');
    equal(await stateOf(second), 'active');
    // Its controller refuses until it has found the NameNode healthy.
    await until('the failover is accepted', () => client('failover', { node: first }));
    deepEqual([await stateOf(first), await stateOf(second)], ['active', 'standby']);
    await until('it has left safe mode', async () => (await client('dataNodes')) === '1');
    await writeFiles();
    await expectFiles();
  });
}
