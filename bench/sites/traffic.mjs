// The bytes on the link between the voters' site and the observers' site.
import { randomBytes } from 'node:crypto';
import { eventually } from '../../test/lib/waiting.mjs';
import { Connection } from '../../test/lib/wire.mjs';
import { PING_AFTER_MS } from '../lib/open-loop.mjs';
import { sleep } from '../lib/processes.mjs';
import { VALUE, write } from './operations.mjs';

const IDLE_SECONDS = 5;
const SMALL = { count: 500, bytes: 1_000 };
const LARGE = { count: 1, bytes: 500_000 };
const PAUSE_MS = 10;
/** Further copies of a write may still be on their way when every observer has it. */
const STRAGGLERS_MS = 2_000;

export async function measureTraffic(ensemble) {
  const servers = [await ensemble.find('leader'), ...ensemble.observers];
  const [writer, ...readers] = await Promise.all(servers.map((one) => Connection.open(one)));
  const pings = [writer, ...readers].map((one) =>
    setInterval(() => one.ping(), PING_AFTER_MS).unref(),
  );
  const kilobytesOf = async (work) => {
    const before = await ensemble.farBytes();
    await work();
    return ((await ensemble.farBytes()) - before) / 1_000;
  };
  const replicate = async ({ count, bytes }) => {
    const writes = Array.from({ length: count }, async (_, i) => {
      await sleep(i * PAUSE_MS);
      const data = randomBytes(bytes / 2).toString('hex');
      await write(writer, { kind: 'set', path: VALUE, data, version: -1 });
    });
    await Promise.all(writes);
    for (const reader of readers) {
      const hasAll = async () =>
        (await reader.getChildren('/')) && reader.lastZxid >= writer.lastZxid;
      await eventually('an observer has the writes', hasAll, 30_000, 200);
    }
    await sleep(STRAGGLERS_MS);
  };
  const idle = await kilobytesOf(() => sleep(1_000 * IDLE_SECONDS));
  const small = await kilobytesOf(() => replicate(SMALL));
  const large = await kilobytesOf(() => replicate(LARGE));
  for (const timer of pings) clearInterval(timer);
  for (const connection of [writer, ...readers]) connection.drop();
  return {
    'idle-bytes': { unit: 'kB', value: idle / IDLE_SECONDS },
    'small-bytes': { unit: 'kB', value: small / SMALL.count },
    'large-bytes': { unit: 'kB', value: large / LARGE.count },
  };
}
