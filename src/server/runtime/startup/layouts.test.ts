import { describe, expect, it } from 'vitest';
import { escapePath } from '../../../common/base/platform.test-helper.ts';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import { State } from '../../../core/state/state.ts';
import { requireData } from '../../datadir/offline.ts';
import { rescueInPlace } from '../../datadir/rescue-in-place.ts';
import { seedDirectory } from '../../datadir/seed.ts';
import { setAside } from '../../datadir/set-aside.ts';
import { TransactionLogBuilder, writeFiles } from '../../datadir/zookeeper/history.test-helper.ts';
import { importZooKeeper } from '../../datadir/zookeeper/import.ts';
import { checkStorage } from '../../storage/checking/check.ts';
import { takeInventory } from '../../storage/directory/inventory.ts';
import { strayFiles } from '../../storage/directory/unloaded-data.ts';
import { writeFence } from '../../storage/directory/zookeeper-fence.ts';
import { pathsOf } from '../../storage/files.ts';
import {
  append,
  checksums,
  ManualClock,
  random,
  recover,
  runUntilCrash,
  snapshotAtTail,
} from '../../storage/storage.test-helper.ts';
import { inspectDirectory } from './inspect.ts';
import { configWith, THREE } from './plan.test-helper.ts';
import { planStart } from './plan.ts';

type Step = (disk: SimDisk) => Promise<unknown>;

const CONFIGURED = { dataDir: '/d', dataLogDir: '/l' };
const history = new TransactionLogBuilder();
history.create('/app');
const SNAPSHOT = { 'snapshot.0': history.snapshot(0) };
const LOG = { 'log.100000001': history.log() };
const TEXT = utf8Encode('some text');

const ioOf = (disk: SimDisk) => ({
  disk,
  checksums,
  clock: new ManualClock(),
  secrets: new NodeSecrets(),
  storageSizes: { segmentBytesFirst: 4096, reserveBytes: 2048 },
});
const put =
  (folder: string, files: Record<string, Uint8Array>): Step =>
  (disk) =>
    writeFiles(disk, folder, files);
const fence =
  (directory: string, kind: 'pending' | 'complete' = 'complete'): Step =>
  (disk) =>
    writeFence(disk, directory, kind);
const lose =
  (pattern: RegExp): Step =>
  async (disk) => {
    for (const path of disk.paths()) if (pattern.test(path)) await disk.remove(path);
  };
const quoll =
  (dataDir: string, dataLogDir: string, content: 'nothing' | 'log' | 'snapshot' = 'log'): Step =>
  async (disk) => {
    const { storage } = await recover(disk, { dataDir, dataLogDir });
    if (content !== 'nothing') await append(storage, [TEXT]);
    if (content === 'snapshot') await snapshotAtTail(storage, TEXT);
    await storage.close();
  };
/** Formats regardless of the other files, as release 0.4.0 did with swapped directories. */
const beside =
  (step: Step): Step =>
  async (disk) => {
    const other = new SimDisk();
    await step(other);
    for (const path of other.paths()) {
      const [, folder = '', name = ''] = /^(.*)\/(.*)$/.exec(path) ?? [];
      await writeFiles(disk, folder, { [name]: other.contentOf(path) });
    }
  };
const zooKeeper = (dataDir: string, dataLogDir: string): Step[] => [
  put(`${dataDir}/version-2`, SNAPSHOT),
  put(`${dataLogDir}/version-2`, LOG),
];

async function diskWith(steps: readonly Step[]): Promise<SimDisk> {
  const disk = new SimDisk();
  for (const directory of Object.values(CONFIGURED)) await disk.makeDirectory(directory);
  for (const step of steps) await step(disk);
  return disk.copy();
}

async function planned(disk: SimDisk, lines: readonly string[] = []): Promise<string> {
  const config = configWith(['dataLogDir=/l', ...lines]);
  const plan = planStart(config, await inspectDirectory(ioOf(disk), config));
  if (plan.kind === 'refuse') return `refuse: ${plan.error.message}`;
  return plan.kind === 'start' ? plan.source.kind : plan.kind;
}

function seed(disk: SimDisk) {
  const state = new State({ seed: [1, 2], maxBytes: 1_000_000 });
  return seedDirectory(ioOf(disk), CONFIGURED, 'restore', async () => ({ state }));
}

function imported(disk: SimDisk) {
  const options = { from: CONFIGURED, into: null, gunzip: null, maxTreeBytes: 10_000_000 };
  return importZooKeeper({ ...ioOf(disk), ...options });
}

const TAKE_OVER = ['quoll.takeOver=true'];
const FIRST_INSTALL = [...TAKE_OVER, 'quoll.firstInstall=true'];
const SWAPPED = /\/l\/quoll\/superblock.0: .* seem to be swapped.* dataDir=\/l$/;
const ORPHAN = /contains data \(.*\) but no superblock. If the disk of dataDir is not mounted/;

describe('a dataDir without a superblock', () => {
  it.each<[string, Step[], RegExp]>([
    ['swapped directories', [quoll('/l', '/d')], SWAPPED],
    ['swapped directories without entries', [quoll('/l', '/d', 'nothing')], SWAPPED],
    ['all data in dataLogDir', [quoll('/l', '/l')], SWAPPED],
    [
      'swapped directories after a take-over',
      [quoll('/l', '/d'), ...zooKeeper('/l', '/d'), fence('/d')],
      SWAPPED,
    ],
    [
      'only a snapshot, in dataLogDir',
      [quoll('/l', '/d', 'snapshot'), lose(/superblock|qlog/)],
      /\/l\/quoll\/snapshots\/\w+.qsnap: .* seem to be swapped/,
    ],
    ['an unmounted dataDir', [quoll('/d', '/l'), lose(/^\/d/)], ORPHAN],
    ['only a snapshot', [quoll('/d', '/l', 'snapshot'), lose(/superblock|qlog/)], ORPHAN],
    ['a log from before dataLogDir was added', [quoll('/d', '/d'), lose(/superblock/)], ORPHAN],
    [
      'a log beside a renamed superblock',
      [quoll('/d', '/l'), lose(/superblock/), put('/d/quoll', { 'superblock.0.bak': TEXT })],
      ORPHAN,
    ],
    [
      'dataDir set to the quoll directory',
      [put('/d', { 'superblock.1': TEXT })],
      /\/d\/superblock.1: .* not to "quoll" itself/,
    ],
  ])('is refused with %s', async (_, steps, message) => {
    const disk = await diskWith(steps);
    const before = disk.paths();
    for (const lines of [[], THREE, TAKE_OVER, FIRST_INSTALL, ['gossip.join=127.0.0.1:2888']])
      expect(await planned(disk, lines)).toMatch(message);
    await expect(recover(disk, CONFIGURED)).rejects.toThrow(message);
    await expect(seed(disk)).rejects.toThrow(/^\/d: target directory (already )?contains/);
    expect(disk.paths()).toEqual(before);
  });

  it('is explained to the commands that read it, if the directories are swapped', async () => {
    const disk = await diskWith([quoll('/l', '/d')]);
    await expect(requireData(ioOf(disk), CONFIGURED)).rejects.toThrow(SWAPPED);
    const { problems } = await checkStorage(disk, { checksums, ...CONFIGURED });
    expect(problems).toMatchObject([{ advice: expect.stringContaining('seem to be swapped') }]);
  });

  it.each<[string, Step[]]>([
    ['nothing', []],
    ['unused segments', [quoll('/d', '/l', 'nothing'), lose(/superblock/)]],
    ['unused segments in dataDir', [quoll('/d', '/d', 'nothing'), lose(/superblock/)]],
    [
      'temporary and staged files',
      ['/d', '/l'].flatMap((directory) => [
        put(`${directory}/quoll`, { 'superblock.0.tmp': TEXT, 'preloaded-snapshot': TEXT }),
        put(`${directory}/quoll/snapshots`, { '0000000000000001.install.tmp': TEXT }),
        put(`${directory}/quoll/log`, { '0000000000000001.adopt': TEXT }),
        put(`${directory}/version-2`, { 'snapshot.1.tmp': TEXT, currentEpoch: TEXT }),
      ]),
    ],
    ['set-aside data', [quoll('/d/quoll/set-aside/1', '/l/quoll/set-aside/1', 'snapshot')]],
    ["other servers' subdirectories", [quoll('/d/2', '/l/2'), ...zooKeeper('/d/3', '/l/3')]],
    ['a backup and a rotated text log', [put('/d', { 'a.qsnap': TEXT, 'log.1': TEXT })]],
    ["other programs' snapshots", [put('/d', { 'snapshot.db': TEXT, 'snapshot.20240101': TEXT })]],
  ])('is empty with %s', async (_, steps) => {
    const disk = await diskWith(steps);
    expect(await planned(disk)).toBe('empty');
    await seed(disk.copy());
    await quoll('/d', '/l')(disk);
    expect(strayFiles(await takeInventory(ioOf(disk), pathsOf('/d', '/l')))).toEqual([]);
  });

  it.each([
    ['one directory', { dataDir: '/d', dataLogDir: '/d' }],
    ['two directories', CONFIGURED],
  ])('can be formatted in %s after a crash at any step of formatting', async (_, directories) => {
    const { dataDir, dataLogDir } = directories;
    const lines = [`dataLogDir=${escapePath(dataLogDir)}`];
    const outcomes = new Set<string>();
    for (let crashAt = 1, crashed = true; crashed; crashAt++) {
      const disk = new SimDisk();
      crashed = await runUntilCrash(disk, crashAt, () =>
        quoll(dataDir, dataLogDir, 'nothing')(disk),
      );
      for (const schedule of crashed ? [1, 2] : []) {
        const after = disk.reboot(random(crashAt * 4 + schedule));
        outcomes.add(await planned(after, lines));
        await quoll(dataDir, dataLogDir)(after);
        const { storage, entries } = await recover(after, directories);
        await storage.close();
        expect(entries).toHaveLength(1);
      }
    }
    expect([...outcomes].sort()).toEqual(['empty', 'stored']);
  });
});

describe("ZooKeeper's files", () => {
  const later = { 'log.100000002': history.log().subarray(0, 16) };

  it.each<[string, Step[], RegExp]>([
    ['swapped by 3.4.11', zooKeeper('/l', '/d'), /\/l\/version-2\/snapshot.0: .*3.4.11.* Exchange/],
    ['all in dataLogDir', zooKeeper('/l', '/l'), /\/l\/version-2\/snapshot.0: .*only from dataDir/],
    [
      'all in dataDir',
      [...zooKeeper('/d', '/d'), put('/l/version-2', {})],
      /\/d\/version-2\/log.100000001: .*only from dataLogDir/,
    ],
    [
      'from before and after a swap',
      [...zooKeeper('/d', '/l'), ...zooKeeper('/l', '/d')],
      /3.4.11/,
    ],
    [
      'with a later log in dataDir',
      [...zooKeeper('/d', '/l'), put('/d/version-2', later)],
      /\/d\/version-2\/log.100000002: /,
    ],
    [
      'swapped, with a pending fence',
      [...zooKeeper('/l', '/d'), fence('/l', 'pending')],
      /seem to be swapped/,
    ],
    [
      'compressed by hand',
      [put('/l/version-2', { 'log.1.gz': TEXT })],
      /log.1.gz: .* original names/,
    ],
  ])('are not loaded if they are %s', async (_, steps, message) => {
    const disk = await diskWith(steps);
    for (const lines of [[], TAKE_OVER, FIRST_INSTALL, [...THREE, 'quoll.takeOver=preload']])
      expect(await planned(disk, lines)).toMatch(message);
    await expect(imported(disk)).rejects.toThrow(message);
  });

  it('keep a server from starting in version-2 itself, which an import accepts', async () => {
    const disk = await diskWith([put('/d', SNAPSHOT), put('/l', LOG)]);
    for (const lines of [[], TAKE_OVER, THREE])
      expect(await planned(disk, lines)).toMatch(/\/d\/snapshot.0: .* not to "version-2" itself/);
    await expect(seed(disk)).rejects.toThrow("contains ZooKeeper's files (/d/snapshot.0)");
    expect(await imported(disk)).toMatchObject({ zxid: history.zxid, warnings: [] });
  });

  it.each<[string, Step[], string[]]>([
    ['nothing else', [], []],
    ['an older log in dataDir', [put('/d/version-2', { 'log.1': TEXT })], ['/d/version-2/log.1']],
    ['a copy of a snapshot', [put('/d', SNAPSHOT)], ['/d/snapshot.0']],
  ])('are loaded beside %s', async (_, steps, ignored) => {
    const disk = await diskWith([...zooKeeper('/d', '/l'), ...steps]);
    expect(await planned(disk, TAKE_OVER)).toBe('take-over');
    expect(await planned(disk)).toContain('found a ZooKeeper data file and no Quoll data');
    expect(await imported(disk)).toMatchObject({
      zxid: history.zxid,
      warnings: ignored.map((path) => expect.stringContaining(`ignored ${path},`)),
    });
  });

  it.each<[string, Step[]]>([
    ['in dataLogDir', [...zooKeeper('/d', '/l'), fence('/l')]],
    ['from before dataLogDir was added', [...zooKeeper('/d', '/d'), fence('/d')]],
  ])('are not data with a complete fence %s', async (_, steps) => {
    const disk = await diskWith(steps);
    expect(await planned(disk, [...THREE, ...TAKE_OVER])).toBe('spent-seed');
    expect(await planned(disk, TAKE_OVER)).toContain('had Quoll data, which is now missing');
    await seed(disk);
    expect(strayFiles(await takeInventory(ioOf(disk), pathsOf('/d', '/l')))).toEqual([]);
  });
});

describe('a dataDir with its own data', () => {
  const afterSwap = beside(quoll('/l', '/d', 'snapshot'));

  it.each<[string, Step[], string[]]>([
    [
      'the data of a start with swapped directories',
      [afterSwap],
      [
        '/l/quoll/superblock.0',
        '/l/quoll/snapshots/0000000000000001.qsnap',
        '/d/quoll/log/0000000000000000.qlog',
      ],
    ],
    [
      "ZooKeeper's swapped files",
      zooKeeper('/l', '/d'),
      ['/l/version-2/snapshot.0', '/d/version-2/log.100000001'],
    ],
  ])('opens beside %s', async (_, steps, stray) => {
    const disk = await diskWith([quoll('/d', '/l'), ...steps]);
    expect(await planned(disk)).toBe('stored');
    const { storage, entries } = await recover(disk, CONFIGURED);
    await storage.close();
    expect(entries).toHaveLength(1);
    expect(strayFiles(await takeInventory(ioOf(disk), pathsOf('/d', '/l')))).toEqual(stray);
  });

  it('opens after a restore if dataLogDir can be entered but not listed', async () => {
    const disk = await diskWith([seed]);
    disk.fault = (operation, path) => (operation === 'list' && path === '/l' ? 'OTHER' : null);
    expect(await planned(disk)).toBe('spent-seed');
  });

  it('is listed without reading its log a second time', async () => {
    const disk = await diskWith([quoll('/d', '/l')]);
    const reads: string[] = [];
    disk.fault = (operation, path) => {
      if (operation === 'read') reads.push(path);
      return null;
    };
    await takeInventory(ioOf(disk), pathsOf('/d', '/l'));
    expect(reads).toEqual(['/l/quoll/log/0000000000000000.qlog']);
  });

  it('can join its peers after it has been set aside with stray data', async () => {
    const disk = await diskWith([quoll('/d', '/l'), afterSwap]);
    await setAside(ioOf(disk), CONFIGURED, { reason: 'test' });
    expect(await planned(disk, THREE)).toBe('spent-seed');
    expect(disk.paths().filter((path) => path.endsWith('.qsnap'))).toHaveLength(1);
  });

  it.each<[string, Step[]]>([
    ['/d/version-2/snapshot.0', zooKeeper('/d', '/l')],
    ['/d/superblock.0', [put('/d', { 'superblock.0': TEXT })]],
  ])('is not moved by a recovery that %s would stop', async (file, steps) => {
    const disk = await diskWith([seed, ...steps]);
    const before = disk.paths();
    await expect(rescueInPlace(ioOf(disk), CONFIGURED, 1)).rejects.toThrow(file);
    expect(disk.paths()).toEqual(before);
  });
});
