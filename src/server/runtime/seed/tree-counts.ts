import type { TreeCounts } from '../../cluster/bootstrap/seeds.ts';
import { type Directories, type OfflineIo, replayAll, withStorage } from '../../datadir/offline.ts';
import { countTree } from '../../datadir/zookeeper/count-trail.ts';
import type { Platform } from '../io.ts';
import { PreviousTree } from '../previous-tree.ts';

/** Loads an import to count it, and frees its memory for the tree that the server will serve. */
export async function countStoredTree(
  io: OfflineIo & Pick<Platform, 'logger' | 'releaseMemory'>,
  directories: Directories,
): Promise<TreeCounts> {
  const loaded = new PreviousTree();
  const counts = await withStorage(io, directories, null, async (storage) => {
    const { state } = await replayAll(storage, io);
    loaded.note(state.tree);
    return countTree(state.tree);
  });
  await loaded.release(io);
  return counts;
}
