// Measures the pause when three ZooKeeper servers are taken over under writes.
// Usage: node bench/take-over.mjs [--znodes 1000000] [--zookeeper VERSION] [--cold] [--keep]
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { fourLetterWord, projectRoot } from '../test/lib/servers.mjs';
import { keepWriting, TakeOver } from '../test/lib/take-over.mjs';
import { record } from './lib/figures.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';
import { ZOOKEEPER_VERSION } from './lib/servers.mjs';
import { zooKeeperDirectory } from './lib/zookeeper-directory.mjs';

const { values } = parseArgs({
  options: {
    znodes: { type: 'string', default: '1000000' },
    zookeeper: { type: 'string', default: ZOOKEEPER_VERSION },
    cold: { type: 'boolean' },
    keep: { type: 'boolean' },
  },
});
const znodes = Number(values.znodes);
const directory = `${projectRoot}/.tmp/bench-take-over`;
console.log(describeMachine(machineFacts(true)));
const site = await TakeOver.create(directory, {
  kind: `zookeeper-${values.zookeeper}`,
  jvm: [`-Xmx${400 + Math.ceil(znodes / 1500)}m`, '-XX:+UseSerialGC'],
  settings: () => ({ maxSessionTimeout: 600_000 }),
  data: await zooKeeperDirectory(znodes),
});
if (!values.cold) await site.preload();
const client = await connect(site.servers(), {
  sessionTimeoutMs: 600_000,
  requestTimeoutMs: 600_000,
});
await client.create('/writes');
const writer = keepWriting(client, '/writes');
await writer.progress();
// The logs then end at different zxids, as when servers are stopped a moment apart.
const modes = await site.each(({ port }) => fourLetterWord(port, 'srvr'));
await site.machines[modes.findIndex((text) => text.includes('Mode: follower'))].zooKeeper.stop();
await writer.progress();
const pauseMs = await site.cutOver();
await writer.progress();
const acknowledged = await writer.stop();
const names = new Set(await client.getChildren('/writes'));
assert(acknowledged.every((name) => names.has(name)));
assert((await client.getAllChildrenNumber('/')) > znodes);
await client.close();
await site.stop();
record('pause', 'ms', { quoll: pauseMs });
const { fetches } = site;
if (!values.keep) rmSync(directory, { recursive: true });
console.log(
  `${znodes} znodes, ${values.cold ? 'not ' : ''}preloaded: ${pauseMs} ms from SIGTERM until all three serve; ${fetches} fetched a snapshot`,
);
