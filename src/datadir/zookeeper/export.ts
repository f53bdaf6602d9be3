import { JUTE_MAXBUFFER_DEFAULT } from '../../base/limits.ts';
import type { Disk } from '../../io/disk.ts';
import { hasDerivedPassword } from '../../replica/sessions/passwords.ts';
import { kindOf, NodeKind } from '../../state/node-kind.ts';
import type { State } from '../../state/state.ts';
import { nextInPreorder } from '../../state/tree/preorder.ts';
import { writeMarker } from '../../storage/directory/marker.ts';
import { refuseUnfinished } from '../../storage/directory/unfinished.ts';
import { createAtomically, listIfThere, writeAll } from '../../storage/files.ts';
import { markExported } from '../export-fence.ts';
import { copyMyid, type Directories, type OfflineIo, requireData } from '../offline.ts';
import type { OnProgress } from '../progress.ts';
import { loadStopped, type Rescued } from '../rescue.ts';
import { withTargetLock } from '../target-lock.ts';
import { unusable } from '../unusable.ts';
import { VERSION_DIRECTORY } from './directory.ts';
import { epochOf } from './format.ts';
import { largestDataBytes, REQUEST_OVERHEAD_BYTES } from './largest-znode.ts';
import { snapshotBlocks } from './snapshot-writer.ts';

/** ZooKeeper takes this file for a corrupt log and exits, instead of starting empty. */
const UNFINISHED = 'log.7ffffffffffffffe';
export const EXPORT_MARKER: string = `${VERSION_DIRECTORY}/${UNFINISHED}`;
const UNFINISHED_TEXT = '"quoll export" did not finish writing this directory. Run it again.\n';

export interface ExportOptions extends OfflineIo {
  readonly from: Directories;
  readonly into: string;
  /** False lets Quoll start on the source again. */
  readonly fence?: boolean;
  /** Allows the export of data that has a tenant policy, without it. */
  readonly dropPolicy?: boolean;
  readonly onProgress?: OnProgress;
}

export interface Exported extends Rescued {
  readonly zxid: number;
  readonly sessions: number;
  /** Those whose passwords ZooKeeper accepts. It reports the others as expired. */
  readonly resumableSessions: number;
  /** JVM flags without which ZooKeeper would misread the data. */
  readonly requiredFlags: readonly string[];
  /** Subtrees that an interrupted command has left incomplete. ZooKeeper has no guards. */
  readonly guarded: readonly string[];
}

/** Writes the data of a stopped server as a ZooKeeper data directory. */
export async function exportZooKeeper(options: ExportOptions): Promise<Exported> {
  const { disk, from, into } = options;
  const directory = `${into}/${VERSION_DIRECTORY}`;
  await requireData(options, from);
  await refuseUnfinished(disk, from.dataDir);
  // Also before the lock, which creates the directory and a file.
  await findLeftovers(disk, into, directory);
  return withTargetLock(disk, directory, async (locked) => {
    const files = await findLeftovers(locked, into, directory);
    for (const name of files) await locked.remove(`${directory}/${name}`);
    await writeMarker(locked, directory, UNFINISHED, UNFINISHED_TEXT);
    // The source has data, so the marker stays after any error, or ZooKeeper would start empty.
    const exported = await write({ ...options, disk: locked }, directory);
    await removeMarker(locked, directory);
    return exported;
  });
}

async function write(options: ExportOptions, directory: string): Promise<Exported> {
  const { disk, from, into, fence = true, onProgress } = options;
  onProgress?.({ step: `reading ${from.dataDir}`, done: 0, total: 0 });
  const {
    state,
    parent: _,
    ...position
  } = await loadStopped(options, from, async ({ policy }) => {
    if (policy !== null && !options.dropPolicy) {
      const what = 'the data has a tenant policy, which ZooKeeper cannot enforce';
      const advice =
        'Every client could use all znodes that their ACLs leave open. To accept that, pass --drop-policy';
      throw unusable(from.dataDir, what, advice);
    }
    if (fence) await markExported(disk, from.dataDir);
  });
  // The zxid stays exact: ZooKeeper servers with equal zxids assume that their trees are equal.
  const { zxid } = state;
  if (state.membership !== null) state.disband();
  state.zxid = zxid;
  await createAtomically(disk, directory, `snapshot.${zxid.toString(16)}`, async (file) => {
    let offset = 0;
    for (const { bytes, znodes } of snapshotBlocks(state)) {
      await writeAll(file, [bytes], offset);
      offset += bytes.length;
      onProgress?.({ step: `writing ${directory}`, done: znodes, total: state.tree.count });
    }
  });
  for (const name of ['acceptedEpoch', 'currentEpoch'])
    await writeMarker(disk, directory, name, String(epochOf(zxid)));
  await copyMyid(disk, from.dataDir, into);
  const guarded = state.guards.map(({ path }) => path);
  const sessions = [...state.sessions.values()];
  const resumable = sessions.filter((session) => hasDerivedPassword(options.secrets, session));
  const counts = { sessions: sessions.length, resumableSessions: resumable.length };
  return { ...position, zxid, ...counts, requiredFlags: requiredFlags(state), guarded };
}

/** What an interrupted export has left. Throws if the target has other data. */
async function findLeftovers(disk: Disk, into: string, directory: string): Promise<string[]> {
  const names = await listIfThere(disk, directory);
  const others = names.filter((name) => !name.startsWith(UNFINISHED) && !name.startsWith('lock-'));
  const isOwn = (name: string): boolean =>
    names.includes(UNFINISHED) && /^(snapshot\.|(accepted|current)Epoch)/.test(name);
  if (!others.every(isOwn) || (await listIfThere(disk, into)).includes('quoll')) {
    throw unusable(
      into,
      'target directory already contains data',
      'Specify a directory that is empty or does not exist',
    );
  }
  return others;
}

async function removeMarker(disk: Disk, directory: string): Promise<void> {
  await disk.remove(`${directory}/${UNFINISHED}`);
  await disk.syncDirectory(directory);
}

function requiredFlags({ tree }: State): string[] {
  let hasTtl = false;
  const largest = largestDataBytes(tree);
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) {
    hasTtl ||= kindOf(tree.ownerHigh(row), tree.ownerLow(row)) === NodeKind.ttl;
  }
  return [
    ...(hasTtl ? ['-Dzookeeper.extendedTypesEnabled=true'] : []),
    ...(largest > JUTE_MAXBUFFER_DEFAULT
      ? [`-Djute.maxbuffer=${largest + REQUEST_OVERHEAD_BYTES}`]
      : []),
  ];
}
