// Generates ZooKeeper data directories without a JVM, and keeps them in .tmp for later runs.
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { projectRoot } from '../../test/lib/servers.mjs';
import { bundle } from '../../tools/bundle-sim.mjs';
import { DATA } from './fill.mjs';

/** Returns a dataDir with one snapshot of at least `znodes`, and no log. */
export async function zooKeeperDirectory(znodes) {
  assert(znodes >= 1, '--znodes must be a positive number');
  const parents = Math.ceil(znodes / 1000);
  const dataDir = `${projectRoot}/.tmp/bench-zookeeper-${parents}k`;
  if (existsSync(`${dataDir}/version-2`)) return dataDir;
  const partial = `${dataDir}/partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true });
  const source = 'src/server/datadir/zookeeper/large-snapshot.test-helper.ts';
  const { largeSnapshot } = await import(await bundle(source, 'large-snapshot'));
  const zxid = 2 ** 32 + parents;
  for (const { bytes } of largeSnapshot(parents, DATA, zxid))
    appendFileSync(`${partial}/snapshot.${zxid.toString(16)}`, bytes);
  for (const name of ['currentEpoch', 'acceptedEpoch']) writeFileSync(`${partial}/${name}`, '1');
  renameSync(partial, `${dataDir}/version-2`);
  return dataDir;
}
