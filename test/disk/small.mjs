// A small volume that holds nothing else: the server's own files must never fill it.
import { randomBytes } from 'node:crypto';
import { Connection } from '../lib/wire.mjs';
import { Place } from './lib/place.mjs';
import { SmallDisk } from './lib/small-disk.mjs';

const write = {
  kind: 'set',
  path: '/',
  data: randomBytes(187_500).toString('base64'),
  version: -1,
};
const writers = 4;

/** Overwrites a znode `count` times; returns the problem, or null. */
async function overwrite(port, count) {
  const connection = await Connection.open(port);
  for (let i = 0; i < count; i += 1) {
    const { err } = await connection.write(write);
    if (err !== 0) return `write ${i} failed with code ${err}`;
  }
  await connection.closeSession();
  return null;
}

async function runOn(report, { binary, volume }, { megabytes, writes, retained, warns }) {
  const settings = { 'autopurge.snapRetainCount': retained };
  const place = await Place.create(`small-${megabytes}`, binary, settings);
  const disk = new SmallDisk(place.dataDirectory, megabytes, volume);
  const why = disk.mount();
  if (why !== null) {
    report.miss('small volume', `mount of a tmpfs: ${why}`);
    return;
  }
  const failedBefore = report.failed;
  try {
    await place.start();
    const loads = Array.from({ length: writers }, () => overwrite(place.port, writes / writers));
    report.check(`${megabytes} MiB take ${writes} writes of 250 kB, snapRetainCount=${retained}`, [
      ...(await Promise.all(loads)),
      warns && !place.log.includes('keeping fewer snapshots') ? 'no warning was logged' : null,
    ]);
  } finally {
    await place.dispose(true);
    disk.unmount();
    await place.dispose(report.failed > failedBefore);
  }
}

export async function run(report, parameters) {
  await runOn(report, parameters, { megabytes: 100, writes: 2000, retained: 3, warns: false });
  await runOn(report, parameters, { megabytes: 1024, writes: 5000, retained: 30, warns: true });
}
