// How often a read on one server misses a write that another server has just acknowledged.
// Usage: node bench/stale-reads.mjs [--peer] [--tries N] [--root BUILT_CHECKOUT]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Connection, Flag } from '../test/lib/wire.mjs';
import { OwnEnsemble } from './lib/ensemble.mjs';
import { median } from './lib/stats.mjs';

const { values: options } = parseArgs({
  options: {
    peer: { type: 'boolean', default: false },
    tries: { type: 'string', default: '2000' },
    root: { type: 'string', default: fileURLToPath(new URL('..', import.meta.url)) },
  },
});
const tries = Number(options.tries);
if (!Number.isInteger(tries) || tries < 1) throw new Error('--tries must be a positive integer');

async function measure(writer, reader, prefix) {
  const [writesMs, readsMs] = [[], []];
  let stale = 0;
  for (let i = 0; i < tries; i++) {
    const path = `${prefix}-${i}`;
    const startedMs = performance.now();
    const { err } = await writer.write({ kind: 'create', path, data: '', flags: Flag.persistent });
    if (err !== 0) throw new Error(`create ${path}: error ${err}`);
    const writtenMs = performance.now();
    const node = await reader.getData(path);
    readsMs.push(performance.now() - writtenMs);
    writesMs.push(writtenMs - startedMs);
    if (node !== null) continue;
    stale++;
    // Each try starts from a server that is up to date.
    while ((await reader.getData(path)) === null);
  }
  return [(100 * stale) / tries, median(writesMs), median(readsMs)];
}

async function measureRoutes(ensemble) {
  const [first, second, leader] = ensemble.ordered;
  const routes = {
    'leader to follower': [leader, first],
    'follower to leader': [first, leader],
    'follower to follower': [first, second],
  };
  for (const [route, members] of Object.entries(routes)) {
    const [writer, reader] = await Promise.all(members.map(({ port }) => Connection.open(port)));
    const figures = await measure(writer, reader, `/${route}`);
    const cells = [ensemble.name, route, ...figures.map((figure) => figure.toFixed(2))];
    process.stdout.write(`| ${cells.join(' | ')} |\n`);
    await Promise.all([writer.closeSession(), reader.closeSession()]);
  }
}

process.stdout.write('| Server | Route | Stale, % | Median write, ms | Median read, ms |\n');
process.stdout.write('| --- | --- | --- | --- | --- |\n');
for (const name of options.peer ? ['quoll', 'zookeeper'] : ['quoll']) {
  const directory = mkdtempSync(join(tmpdir(), 'quoll-stale-reads-'));
  const ensemble = new OwnEnsemble(name, options.root, directory, 3);
  try {
    ensemble.wipe();
    await ensemble.start('/');
    await measureRoutes(ensemble);
  } finally {
    await ensemble.stop('SIGKILL');
    rmSync(directory, { recursive: true, force: true });
  }
}
