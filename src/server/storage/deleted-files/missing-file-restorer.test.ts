import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { skipOnWindows } from '../../../common/base/platform.test-helper.ts';
import { NodeClock } from '../../../common/io/node/clock.ts';
import { NodeDisk } from '../../../common/io/node/disk.ts';
import { writeJoined } from '../directory/joined.ts';
import { writePublishedLine } from '../directory/published-line.ts';
import {
  adopt,
  append,
  entriesBehind,
  readAll,
  recover,
  storageOptions,
} from '../storage.test-helper.ts';
import { DataDirGuardedDisk } from './guarded-disk.ts';

const BODY = new Uint8Array(100).fill(7);
const ACTIVE = '0000000000000000.qlog';

beforeEach((context) => skipOnWindows(context, 'the removal and renaming of open files'));

/** Open storage with two entries, on the real file system. */
async function opened() {
  const top = mkdtempSync(`${tmpdir()}/quoll-needed-`);
  onTestFinished(() => rmSync(top, { recursive: true, force: true }));
  const dataDir = `${top}/data`;
  const open = () => recover(new NodeDisk(), { dataDir });
  const disk = new DataDirGuardedDisk(new NodeDisk(), dataDir);
  const { storage } = await readAll(await disk.openStorage(storageOptions({ dataDir })));
  await append(storage, [BODY, BODY]);
  return { storage, disk, files: storage.neededFiles, dataDir, own: `${dataDir}/quoll`, open };
}

it('restores deleted superblocks, and later promises reach the new files', async () => {
  const { storage, files, own, open } = await opened();
  expect(await files.inspect()).toMatchObject({ paths: [], isLogBroken: false });
  for (const copy of [0, 1, 2]) rmSync(`${own}/superblock.${copy}`);
  await files.restore(await files.inspect());
  await new Promise((resolve) => storage.saveState(Uint8Array.of(9), resolve));
  await storage.close();
  const next = await open();
  expect([...next.storage.state]).toEqual([9]);
  await next.storage.close();
});

it('sets a file aside that has replaced the active segment, and keeps all entries', async () => {
  const { storage, files, own, open } = await opened();
  writeFileSync(`${own}/other`, 'other');
  renameSync(`${own}/other`, `${own}/log/${ACTIVE}`);
  const missing = await files.inspect();
  expect(missing).toMatchObject({ isLogBroken: true, needsSnapshot: true, isDetached: false });
  await files.restore(missing);
  await append(storage, [BODY]);
  await storage.close();
  expect(readdirSync(`${own}/log`)).toContain(`${ACTIVE}.lost`);
  const next = await open();
  expect(next.entries).toHaveLength(3);
  await next.storage.close();
});

it('restores nothing into a copy that has replaced its directory', async () => {
  const { storage, files, own } = await opened();
  renameSync(own, `${own}.old`);
  cpSync(`${own}.old/log`, `${own}/log`, { recursive: true });
  const missing = await files.inspect();
  expect(missing).toMatchObject({ isDetached: true, takesSnapshots: false });
  await files.restore(missing);
  expect(readdirSync(own)).toEqual(['log']);
  rmSync(own, { recursive: true });
  renameSync(`${own}.old`, own);
  expect(await files.inspect()).toMatchObject({ paths: [], isDetached: false });
  await storage.close();
});

it('small files go only into the directory that storage opened, also after it closed', async () => {
  const { storage, disk, dataDir, own } = await opened();
  const refusal = { code: 'ENOENT', message: expect.stringContaining('unmounted or replaced') };
  renameSync(own, `${own}.old`);
  await expect(writeJoined(disk, dataDir, ['zk1:2888'])).rejects.toMatchObject(refusal);
  expect(existsSync(own)).toBe(false);

  cpSync(`${own}.old/superblock.0`, `${own}/superblock.0`);
  await expect(writePublishedLine(disk, dataDir, 'zk1')).rejects.toMatchObject(refusal);
  await expect(disk.remove(`${own}/superblock.0`)).rejects.toMatchObject(refusal);
  expect(readdirSync(own)).toEqual(['superblock.0']);

  rmSync(own, { recursive: true });
  renameSync(`${own}.old`, own);
  await storage.close();
  await writePublishedLine(disk, dataDir, 'zk1');
  expect(readdirSync(own)).toContain('published-line');
  renameSync(own, `${own}.old`);
  await expect(writeJoined(disk, dataDir, ['zk1:2888'])).rejects.toMatchObject(refusal);
});

it('small files are written while deleted superblocks can still be restored', async () => {
  const { storage, disk, dataDir, own } = await opened();
  for (const name of readdirSync(own)) if (name.startsWith('superblock')) rmSync(`${own}/${name}`);
  await writePublishedLine(disk, dataDir, 'zk1');
  expect(readdirSync(own)).toContain('published-line');
  rmSync(`${own}/log`, { recursive: true });
  await expect(writeJoined(disk, dataDir, ['zk1:2888'])).rejects.toMatchObject({ code: 'ENOENT' });
  await storage.close();
});

it('an adoption waits for a directory that was moved away', async () => {
  const clock = new NodeClock();
  const { storage: first, dataDir, own, open } = await opened();
  await first.close();
  const {
    storage,
    entries: [kept],
  } = await recover(new NodeDisk(), { dataDir, clock });
  const missed = new Promise<void>((resolve) => storage.neededFiles.watch(resolve));
  renameSync(own, `${own}.old`);
  const entries = entriesBehind(kept, [BODY, BODY]);
  const adopted = adopt(storage, { fromSlot: 2, entries, state: storage.state, decidedSlot: 0 });
  await missed;
  renameSync(`${own}.old`, own);
  await adopted;
  await storage.close();
  const next = await open();
  expect(next.entries).toHaveLength(3);
  await next.storage.close();
});

it('wrong bytes in myid are an edit only if the file was written', async () => {
  const { storage, files, dataDir } = await opened();
  const path = `${dataDir}/myid`;
  writeFileSync(path, '1');
  utimesSync(path, 1, 1);
  await files.inspect();
  utimesSync(path, 2, 2);
  expect(await files.metadataCopies.findCorrupt()).toEqual([]);

  // Once the file has left the page cache, every read returns the device's bytes.
  const open = NodeDisk.prototype.open.bind(new NodeDisk());
  const corrupt = vi.spyOn(NodeDisk.prototype, 'open').mockImplementation(async (name, mode) => {
    const file = await open(name, mode);
    if (name === path) file.read = async (target) => target.fill(0x5a).length;
    return file;
  });
  const found = await files.metadataCopies.findCorrupt().finally(() => corrupt.mockRestore());
  expect(found).toMatchObject([{ path }]);

  writeFileSync(path, '2');
  expect(await files.metadataCopies.findCorrupt()).toEqual([]);
  await storage.close();
});
