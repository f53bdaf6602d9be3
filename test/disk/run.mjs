// Faults of the disk under a real server process.
//   node test/disk/run.mjs [--only full,small,power,errors,damage,sectors] [--rounds N] [--seed N]
//        [--volume ext4|ext4-journal|btrfs|btrfs-zstd] [--binary FILE] [--limit-s N]
import { rmSync, writeSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { testWithReport } from '../lib/report.mjs';
import { SEED } from '../lib/seed.mjs';
import { chosen } from '../lib/testing.mjs';
import { LoopVolume, lackOfKernel } from './lib/loop-volume.mjs';
import { Place } from './lib/place.mjs';

const { values: options } = parseArgs({
  options: {
    only: { type: 'string' },
    rounds: { type: 'string', default: '12' },
    seed: { type: 'string', default: String(SEED) },
    volume: { type: 'string' },
    binary: { type: 'string', default: 'dist/quoll.cjs' },
    'limit-s': { type: 'string', default: '900' },
  },
});

writeSync(2, `seed ${options.seed}\n`);
const { binary, volume } = options;
const skip = volume !== undefined && lackOfKernel(volume);
if (volume !== undefined && !skip) {
  // For the parts that mount no volume of their own.
  Place.parent += `/${process.pid}-${volume}`;
  const shared = new LoopVolume(Place.parent, volume, 4_096);
  process.on('exit', () => {
    shared.unmount();
    if (!process.exitCode)
      for (const path of [shared.path, shared.image]) rmSync(path, { recursive: true });
  });
}
const parameters = { binary, volume, seed: Number(options.seed), rounds: Number(options.rounds) };
for (const name of chosen(options.only, [
  'damage',
  'errors',
  'full',
  'small',
  'power',
  'sectors',
])) {
  testWithReport(name, { timeout: options['limit-s'] * 1000, skip }, async (report) => {
    const part = await import(`./${name}.mjs`);
    await part.run(report, parameters);
  });
}
