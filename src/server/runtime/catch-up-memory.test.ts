import { randomBytes } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { ensembleOf, type TestEnsemble } from '../../../test/kit/ensemble.test-helper.ts';
import type { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { State } from '../../core/state/state.ts';
import { TreeLoader } from '../../core/state/tree/loader.ts';
import type { Tree } from '../../core/state/tree/tree.ts';
import { connect } from '../../entry/client.ts';
import { TestCa } from '../security/tls/certificates.test-helper.ts';

const MIB = 2 ** 20;
/** The limit that marks the trees of the server that catches up. */
const LIMIT = 12 * MIB;
const LINES = ['forceSync=no', 'quoll.historyBytes=0', 'standaloneEnabled=false'];
const VALUE = Buffer.alloc(MIB / 2, 1);
const VALUES = 21;

/**
 * For each snapshot that the marked server loads, the bytes of its earlier trees that have not been
 * freed by then. Vitest's spies would keep those trees alive.
 */
function recordHeldBytes(): number[] {
  const trees: WeakRef<Tree>[] = [];
  const held: number[] = [];
  const { createShrinker } = State.prototype;
  const { accept } = TreeLoader.prototype;
  const loaders = new WeakSet<TreeLoader>();
  State.prototype.createShrinker = function (tuning) {
    if (this.tree.maxBytes === LIMIT) trees.push(new WeakRef(this.tree));
    return createShrinker.call(this, tuning);
  };
  TreeLoader.prototype.accept = function (slice) {
    if (!loaders.has(this) && trees.length > 0) {
      held.push(trees.reduce((sum, tree) => sum + (tree.deref()?.bytesUsed ?? 0), 0));
    }
    loaders.add(this);
    accept.call(this, slice);
  };
  onTestFinished(() => {
    State.prototype.createShrinker = createShrinker;
    TreeLoader.prototype.accept = accept;
  });
  return held;
}

async function write(run: TestRun, values: number, data: Buffer): Promise<void> {
  const zk = await connect(`127.0.0.1:${run.server.port}`, { sessionTimeoutMs: 40_000 });
  for (let i = 0; i < values; i++) {
    if ((await zk.exists(`/v${i}`)) === null) await zk.create(`/v${i}`, data);
    else await zk.setData(`/v${i}`, data);
  }
  await zk.close();
}

async function caughtUp(ensemble: TestEnsemble, run: TestRun): Promise<void> {
  const zxidOf = async (one: TestRun) => /Zxid: (\S+)/.exec(await one.word('srvr'))?.[1];
  await until(async () => (await zxidOf(run)) === (await zxidOf(ensemble.run(1))));
}

/** The keys and certificates belong to the process, so their listeners could keep the tree. */
async function secured(): Promise<string[]> {
  const ca = await TestCa.create();
  const own = await ca.issue('member', { hosts: ['127.0.0.1'] });
  writeFileSync(`${ca.directory}/keys`, randomBytes(32).toString('base64'));
  return [
    'sslQuorum=true',
    `ssl.quorum.keyStore.location=${escapePath(own.path)}`,
    `ssl.quorum.trustStore.location=${escapePath(ca.path)}`,
    `gossip.keyFile=${escapePath(ca.directory)}/keys`,
  ];
}

it('a server with a nearly full tree frees it before it loads the snapshot of a peer, over TLS', async () => {
  const ensemble = await ensembleOf([...LINES, ...(await secured())], {
    size: 2,
    role: (id) => (id === 2 ? ':observer' : ''),
    linesOf: (id) =>
      id === 2 ? [`quoll.maxTreeBytes=${LIMIT}`] : ['snapSizeLimitInKb=4096', 'quoll.undoBytes=0'],
  });
  const voter = ensemble.run(1);
  await write(voter, VALUES, VALUE);
  await caughtUp(ensemble, ensemble.run(2));
  expect(await ensemble.run(2).figure('quoll_tree_bytes')).toBeGreaterThan(0.9 * LIMIT);
  await ensemble.stopServer(2);
  const segments = (): string[] =>
    readdirSync(`${voter.directory}/data/quoll/log`)
      .filter((name) => name.endsWith('.qlog'))
      .sort();
  const known = new Set(segments());
  // Until the voter has trimmed the log that server 2 would need.
  while (segments().some((name) => known.has(name))) await write(voter, 4, VALUE);
  const held = recordHeldBytes();
  await ensemble.startServer(2);
  await caughtUp(ensemble, ensemble.run(2));
  expect(held).toEqual([0]);
  expect(await ensemble.run(2).figure('quoll_tree_bytes')).toBeGreaterThan(0.9 * LIMIT);
  await until(async () => (await ensemble.run(2).word('mbrs')).match(/^alive/gm)?.length === 2);
}, 120_000);
