import { expect, it } from 'vitest';
import { viewOf } from '../base/bytes.ts';
import { TAGGED_KIND } from '../base/tagged-kind.ts';
import { SimDisk } from '../io/memory/disk.ts';
import { TAGGED_SEGMENT_VERSION } from './segment.ts';
import {
  adopt,
  append,
  crashEach,
  entriesBehind,
  random,
  recover,
  runUntilCrash,
} from './storage.test-helper.ts';

const TAGGED_BODY = new Uint8Array(1_500).fill(7);

/** The files with a tagged record that an older version would take for corrupt. */
function unmarkedFiles(disk: SimDisk): string[] {
  return disk.paths().filter((path) => {
    const bytes = disk.contentOf(path);
    if (!/\.(qlog|adopt)$/.test(path) || !Buffer.from(bytes).includes(Buffer.from(TAGGED_BODY)))
      return false;
    return viewOf(bytes).getUint32(8) !== TAGGED_SEGMENT_VERSION;
  });
}

it('after a crash at any point, tagged records are only in files of format 2', async () => {
  await crashEach(1, 1, 0, async (_, crashAt) => {
    const disk = new SimDisk();
    const { storage } = await recover(disk);
    const [kept] = await append(storage, [new Uint8Array(100), new Uint8Array(100)]);
    const bodies = Array.from({ length: 8 }, () => TAGGED_BODY);
    const entries = entriesBehind(kept ?? expect.fail(), bodies, TAGGED_KIND);
    const hasCrashed = await runUntilCrash(disk, disk.operations + crashAt, () =>
      adopt(storage, { fromSlot: 2, entries, state: storage.state, decidedSlot: 0 }),
    );
    const rebooted = disk.reboot(random(crashAt));
    expect(unmarkedFiles(rebooted)).toEqual([]);
    expect(hasCrashed ? [2, 9] : [9]).toContain((await recover(rebooted)).entries.length);
    expect(unmarkedFiles(rebooted)).toEqual([]);
    return hasCrashed;
  });
});
