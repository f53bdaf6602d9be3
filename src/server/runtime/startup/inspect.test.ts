import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { newDirectory } from '../../../../test/kit/running-server.test-helper.ts';
import { skipUnlessLinux } from '../../../common/base/platform.test-helper.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeDisk } from '../../../common/io/node/disk.ts';
import { configOf } from '../../config/load.test-helper.ts';
import { writeMarker } from '../../storage/directory/marker.ts';
import { inspectDirectory } from './inspect.ts';
import { planStart } from './plan.ts';

const checksums = new NodeChecksums();
const TAKE_OVER = 'quoll.takeOver=true';

async function diskWith(...files: [directory: string, name: string][]) {
  const disk = new SimDisk();
  for (const [directory, name] of files) {
    // Unlike a real disk, the simulated one takes a path literally.
    for (const folder of [`${directory}/version-2`, `${directory}//version-2`]) {
      await disk.makeDirectory(folder);
      await writeMarker(disk, folder, name, 'data');
    }
  }
  return disk;
}

/** The message of the refusal, or where the data comes from. */
async function outcome(disk, ...lines: string[]) {
  const config = configOf(...lines);
  const plan = planStart(config, await inspectDirectory({ disk, checksums }, config));
  return plan.kind === 'refuse' ? plan.error.message : plan.source.kind;
}

const advisedLines = (message: string) =>
  [...message.matchAll(/"(data\w+=[ -~]+?)"/g)].map(([, line]) => line);

describe.each([
  ['/données', '/donnÃ©es'],
  ['/données', '/donn??es'],
  ['/josé/data', '/josÃ©/data'],
  ['/data #数据', '/data #æ\x95°æ\x8d®'],
  ['/voilà', '/voilÃ\xa0'],
  ['/data\xa0', '/dataÂ\xa0'],
  ['/\\u00e4é', '/äÃ©'],
  ['/donn\\u00e9es', '/donnÃ©es'],
  ['/donn\\u00e9es', '/donn?es'],
])('with dataDir=%s, and data in %j', (written, used) => {
  it.each([
    '',
    TAKE_OVER,
    'quoll.takeOver=preload',
    `${TAKE_OVER}\nquoll.firstInstall=true`,
    'gossip.join=127.0.0.1:2888',
    'quoll.archive.url=/a\nquoll.archive.restoreAtBootstrap=true',
  ])('a start with %j prints the line that finds it', async (more) => {
    const disk = await diskWith([used, 'snapshot.0']);
    const message = await outcome(disk, `dataDir=${written}`, more);
    expect(message).toContain('Latin-1');
    expect(message).not.toContain('firstInstall');
    expect(await outcome(disk, ...advisedLines(message), TAKE_OVER)).toBe('take-over');
  });
});

it('takes over no snapshots without their log', async () => {
  const disk = await diskWith(['/d', 'snapshot.0'], ['/Ã©', 'log.1']);
  const message = await outcome(disk, 'dataLogDir=/é', TAKE_OVER);
  expect(advisedLines(message)).toEqual(['dataLogDir=/\\u00c3\\u00a9']);
});

it('takes over no copy that ZooKeeper does not use', async () => {
  const disk = await diskWith(['/é', 'snapshot.0'], ['/Ã©', 'snapshot.5']);
  expect(await outcome(disk, 'dataDir=/é', TAKE_OVER)).toContain('Latin-1');
});

it('starts empty if the other directory has no data', async () => {
  expect(await outcome(await diskWith(['/Ã©', 'notes']), 'dataDir=/é')).toBe('empty');
});

it('keeps serving a tree that exists', async () => {
  const disk = await diskWith(['/Ã©', 'snapshot.0']);
  await disk.makeDirectory('/é/quoll');
  await writeMarker(disk, '/é/quoll', 'superblock.0', 'any');
  expect(await outcome(disk, 'dataDir=/é')).toBe('stored');
});

it('accepts a link between the two names, and a name that cannot exist', async (context) => {
  skipUnlessLinux(context, 'these limits on file names');
  const root = newDirectory();
  mkdirSync(`${root}/Ã©/version-2`, { recursive: true });
  writeFileSync(`${root}/Ã©/version-2/snapshot.0`, 'data');
  symlinkSync('Ã©', `${root}/é`);
  expect(await outcome(new NodeDisk(), `dataDir=${root}/é`, TAKE_OVER)).toBe('take-over');
  expect(await outcome(new NodeDisk(), `dataDir=${root}/${'é'.repeat(100)}`)).toBe('empty');
});
