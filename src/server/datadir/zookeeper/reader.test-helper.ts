import { compress } from 'snappyjs';
import { Writer } from '../../../common/base/writer.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { nodeGunzip } from '../../../common/io/node/files/gunzip.ts';
import { StateLoader } from '../../../core/state/loader.ts';
import type { State } from '../../../core/state/state.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import { zooKeeperDirectories } from './directory.ts';
import { TransactionLogBuilder, writeFiles } from './history.test-helper.ts';
import { type ZooKeeperData, ZooKeeperReader } from './reader.ts';

export type Files = Record<string, Uint8Array>;

export const DIRECTORY = '/zk/version-2';

/** Two epochs with sessions, a quota, an ACL, and a subtree that is deleted and created again. */
export function sample(): TransactionLogBuilder {
  const history = new TransactionLogBuilder();
  const first = history.openSession();
  history.create('/a', 'first');
  history.create('/a/b');
  history.create('/gone', '', { owner: first });
  history.delete('/a/b');
  history.delete('/a');
  history.create('/a', 'second');
  for (const name of ['', '/zookeeper_limits', '/zookeeper_stats'])
    history.create(`/zookeeper/quota/a${name}`, 'count=9,bytes=-1');
  history.newEpoch();
  history.create('/a/c', 'abc', { acl: [{ perms: 1, scheme: 'ip', id: '127.0.0.1' }] });
  history.create('/a/lock', '', { owner: history.openSession(4000) });
  history.closeSession(first);
  history.setData('/a', 'third');
  return history;
}

export async function readerOf(
  files: Files,
  options = {},
): Promise<{ disk: SimDisk; reader: ZooKeeperReader }> {
  const disk = new SimDisk();
  await writeFiles(disk, DIRECTORY, files);
  const reader = new ZooKeeperReader({
    disk,
    secrets: new NodeSecrets(),
    gunzip: nodeGunzip,
    directories: zooKeeperDirectories('/zk'),
    maxTreeBytes: 2 ** 28,
    ...options,
  });
  return { disk, reader };
}

export async function read(files: Files, options = {}): Promise<ZooKeeperData> {
  return (await readerOf(files, options)).reader.finish();
}

export function rowOf(state: State, path: string): number {
  return state.find(Buffer.from(path), 0, Buffer.byteLength(path));
}

/** The digest and the znodes, after a snapshot load that verifies the tree's structure. */
export function contents(state: State): {
  digestHigh: number;
  digestLow: number;
  znodes: string[];
} {
  const loader = new StateLoader({ seed: [3, 4] });
  const image = state.beginSnapshot();
  for (let slice = image.next(65_536); slice !== null; slice = image.next(65_536))
    loader.accept(slice);
  image.end();
  const { tree, digestHigh, digestLow } = loader.finish();
  const znodes = [];
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    const data = new Writer();
    tree.writeData(row, data);
    znodes.push(`${tree.pathString(row)}=${Buffer.from(data.written())}`);
  }
  return { digestHigh, digestLow, znodes: znodes.sort() };
}

export function snappy(bytes: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [Buffer.from('82534e41505059000000000100000001', 'hex')];
  for (let at = 0; at < bytes.length; at += 100) {
    const block = compress(bytes.slice(at, at + 100));
    parts.push(Buffer.of(0, 0, 0, block.length), block);
  }
  return Buffer.concat(parts);
}
