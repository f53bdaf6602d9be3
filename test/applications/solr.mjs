// SolrCloud: two nodes, and a collection of two shards with a replica on each node.
import { deepEqual, equal } from 'node:assert/strict';
import { dirname } from 'node:path';
import { jarsFromMaven } from '../lib/maven.mjs';
import { freePort } from '../lib/servers.mjs';
import { homeOf, until } from './site.mjs';

const JARS = homeOf('solr');
const SOLR_XML = `<solr><solrcloud>
  <str name="host">127.0.0.1</str>
  <int name="hostPort">\${hostPort}</int>
  <str name="hostContext">solr</str>
  <int name="zkClientTimeout">15000</int>
</solrcloud></solr>`;
const CONFIG_SET = {
  'solrconfig.xml': `<config>
    <luceneMatchVersion>9.12</luceneMatchVersion>
    <updateHandler class="solr.DirectUpdateHandler2"><updateLog/></updateHandler>
    <requestHandler name="/select" class="solr.SearchHandler"/>
  </config>`,
  'managed-schema.xml': `<schema name="test" version="1.7">
    <fieldType name="string" class="solr.StrField"/>
    <fieldType name="long" class="solr.LongPointField"/>
    <field name="id" type="string"/>
    <field name="_version_" type="long"/>
    <uniqueKey>id</uniqueKey>
  </schema>`,
};

export function install() {
  const names = ['core', 'test-framework'];
  return jarsFromMaven(
    JARS,
    names.map((name) => `org.apache.solr:solr-${name}:9.10.1`),
  );
}

class Node {
  constructor(site, port) {
    this.site = site;
    this.port = port;
    this.name = `127.0.0.1:${port}_solr`;
  }

  start() {
    const { site, port, name } = this;
    const home = dirname(site.write(`solr-${port}/solr.xml`, SOLR_XML));
    const properties = { zkHost: site.servers, hostPort: port, 'solr.install.dir': home };
    return site.peer(name, 'SolrPeer', properties)('start', { home, port });
  }

  async request(path, json) {
    const post = { method: 'POST', headers: { 'content-type': 'application/json' } };
    const options = json === undefined ? {} : { ...post, body: JSON.stringify(json) };
    const response = await fetch(`http://127.0.0.1:${this.port}/solr/${path}`, options);
    const text = await response.text();
    equal(response.status, 200, `${path}: ${text}`);
    return JSON.parse(text);
  }

  admin(query) {
    return this.request(`admin/collections?${new URLSearchParams(query)}`);
  }

  async replicas() {
    const { shards } = (await this.admin({ action: 'CLUSTERSTATUS' })).cluster.collections.books;
    return Object.values(shards).flatMap(({ replicas }) => Object.values(replicas));
  }

  /** The ids in this node's own replicas. */
  async ids() {
    const own = (await this.replicas()).filter((replica) => replica.node_name === this.name);
    const query = 'select?q=*:*&rows=1000&distrib=false';
    const replies = await Promise.all(own.map(({ core }) => this.request(`${core}/${query}`)));
    return replies.flatMap(({ response }) => response.docs.map(({ id }) => id)).sort();
  }
}

export async function test(site) {
  await site.useJava(JARS, ['SolrPeer'], { 'log4j2.level': 'INFO' });
  const nodes = [new Node(site, await freePort()), new Node(site, await freePort())];
  const ids = [];
  /** A node refuses updates while it is disconnected. Repeating one is harmless. */
  const index = async (node, fields = {}) => {
    const added = Array.from({ length: 20 }, (_, n) => ({ id: `b${ids.length + n}`, ...fields }));
    await until('the update is accepted', () => node.request('books/update?commit=true', added));
    ids.push(...added.map(({ id }) => id));
  };
  const expectReplicated = async () => {
    await until('four replicas are active', async () => {
      const states = (await nodes[0].replicas()).map(({ state }) => state);
      return states.join() === 'active,active,active,active';
    });
    await nodes[0].request('books/update?commit=true', []);
    for (const node of nodes) deepEqual(await node.ids(), ids.toSorted());
  };
  const overseer = async (node) => (await node.admin({ action: 'OVERSEERSTATUS' })).leader;

  await site.step('a collection is created and filled', async () => {
    for (const [name, text] of Object.entries(CONFIG_SET)) {
      await site.zk.createRecursive(`/configs/books/${name}`, text);
    }
    await Promise.all(nodes.map((node) => node.start()));
    const layout = { numShards: 2, replicationFactor: 2, 'collection.configName': 'books' };
    await nodes[0].admin({ action: 'CREATE', name: 'books', ...layout });
    await index(nodes[0]);
    await expectReplicated();
    await site.expectLoopback();
  });

  await site.step("Solr's status page shows the ensemble", async () => {
    const { zkStatus } = await nodes[0].request('admin/zookeeper/status');
    const roles = zkStatus.details.map((server) => server.zk_server_state).sort();
    deepEqual(roles, ['follower', 'follower', 'leader']);
    equal(zkStatus.status, 'green', JSON.stringify(zkStatus.errors));
  });

  await site.step("no document is lost while Quoll's servers are killed", async () => {
    await site.killEachServer(() => index(nodes[0]));
    await expectReplicated();
  });

  await site.step('a schema change reaches both nodes', async () => {
    await nodes[0].request('books/schema', { 'add-field': { name: 'title', type: 'string' } });
    await index(nodes[1], { title: 'Emma' });
    equal((await nodes[1].request('books/select?q=title:Emma')).response.numFound, 20);
  });

  const leader = await overseer(nodes[0]);
  const [killed, survivor] = leader === nodes[0].name ? nodes : nodes.toReversed();
  await site.step('the other node takes over from a killed overseer', async () => {
    await site.kill(killed.name);
    await until('it leads both shards', async () => {
      const leaders = (await survivor.replicas()).filter((replica) => replica.leader === 'true');
      return leaders.filter((replica) => replica.node_name === survivor.name).length === 2;
    });
    equal(await overseer(survivor), survivor.name);
    await index(survivor);
    deepEqual(await survivor.ids(), ids.toSorted());
  });

  await site.step('the killed node returns and catches up', async () => {
    await killed.start();
    await expectReplicated();
  });
}
