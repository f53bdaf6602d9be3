/** The commands of a take-over from ZooKeeper. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { DebianMachine, type Layout } from '../../src/cli/migration/debian/machine.test-helper.ts';
import { escapePath } from '../../src/common/base/platform.test-helper.ts';
import { NodeDisk } from '../../src/common/io/node/disk.ts';
import { TakeOverCancelWindow } from '../../src/server/runtime/seed/cancel.ts';
import { writeMarker } from '../../src/server/storage/directory/marker.ts';
import { readFence, writeFence } from '../../src/server/storage/directory/zookeeper-fence.ts';
import type { SweepRow } from './contract.ts';
import { atFileWrite } from './stops.ts';

const disk = new NodeDisk();

const cutover: SweepRow = {
  command: 'cutover',
  variant: 'a ready server',
  stopper: atFileWrite,
  kind: 'repeatable',
  /** The command knows a preloading server only by its lock and its status file. */
  async prepare(testbed) {
    const own = testbed.file('quoll');
    mkdirSync(own);
    const lock = await disk.lock(own);
    testbed.cleanups.push(() => lock.release());
    await writeMarker(disk, own, 'preload', 'ready');
    return [testbed.files];
  },
};

const cancel: SweepRow = {
  command: 'cancel-take-over',
  variant: 'an observer without data',
  stopper: atFileWrite,
  kind: 'steps',
  async prepare(testbed) {
    const { files } = testbed;
    const window = new TakeOverCancelWindow(disk, files);
    await window.open();
    await writeFence(disk, files, 'complete');
    await window.release();
    writeFileSync(testbed.file('version-2/log.1'), 'ZKLG');
    writeFileSync(`${files}.cfg`, `dataDir=${escapePath(files)}\nclientPort=0\n`);
    return [`${files}.cfg`];
  },
  async observe(testbed) {
    const observed = testbed.listing();
    const fence = await readFence(disk, testbed.files);
    // A rerun that finds no fence must keep this marker, because its dataLogDir may be wrong.
    if (fence === null) delete observed['file quoll/take-over/cancellable'];
    return { ...observed, fence: fence ?? 'none' };
  },
};

function moveFromDebian(variant: string, layout: Layout): SweepRow {
  let machine: DebianMachine;
  return {
    command: 'move-from-debian',
    variant,
    stopper: atFileWrite,
    kind: 'steps',
    changesUser: true,
    async prepare(testbed) {
      machine = await DebianMachine.create(testbed.files, layout);
      testbed.cleanups.push(() => machine.remove());
      testbed.setVariable('PATH', machine.path);
      return ['--root', testbed.files];
    },
    observe: async () => machine.observe(),
  };
}

export const TAKE_OVER_ROWS: readonly SweepRow[] = [
  cutover,
  cancel,
  moveFromDebian('a rename, and a log that stays', { dataLogDir: '/srv/log' }),
  moveFromDebian('a copy of data and log', {
    dataLogDir: '/var/lib/zookeeper/log',
    isOnOtherFileSystem: true,
  }),
];
