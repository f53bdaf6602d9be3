// Compares `quoll import` with ZooKeeper's own start on a directory that ZooKeeper wrote.
// Usage: node bench/import.mjs [--znodes 1000000] [--runs 3] [--zookeeper VERSION] [--generated]
// --generated imports a generated snapshot instead, and needs no JVM.
import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { outputOf } from '../test/lib/commands.mjs';
import { freePort, projectRoot, startServer, writeConfig } from '../test/lib/servers.mjs';
import { Connection } from '../test/lib/wire.mjs';
import { describeMachine, machineFacts } from './lib/machine.mjs';
import { environment, peakResidentBytes, settledResidentBytes } from './lib/processes.mjs';
import { ZOOKEEPER_VERSION } from './lib/servers.mjs';
import { median } from './lib/stats.mjs';
import { zooKeeperDirectory } from './lib/zookeeper-directory.mjs';

const CHILDREN = 1000;
const DATA = 'x'.repeat(100);
/** On average, half of a log at the default snapCount follows the newest snapshot. */
const LOGGED_WRITES = 37_000;
const MIB = 2 ** 20;

const { values } = parseArgs({
  options: {
    znodes: { type: 'string', default: '1000000' },
    runs: { type: 'string', default: '3' },
    zookeeper: { type: 'string', default: ZOOKEEPER_VERSION },
    generated: { type: 'boolean' },
  },
});
const parents = Math.ceil(Number(values.znodes) / CHILDREN);
assert(parents >= 1 && Number(values.runs) >= 1, '--znodes and --runs must be positive numbers');
const zookeeper = `zookeeper-${values.zookeeper}`;
const root = join(projectRoot, '.tmp/bench-import');
const [source, copy, imported] = ['source', 'copy', 'imported'].map((name) => join(root, name));

async function start(kind, directory) {
  const port = await freePort();
  const options = {
    jvmFlags: [`-Xmx${1024 + parents}m`],
    env: environment,
    startTimeoutMs: 900_000,
  };
  return startServer(kind, writeConfig(directory, port), port, options);
}

async function writeBatches(count, batch) {
  const server = await start(zookeeper, source);
  const connection = await Connection.open(server.port);
  for (let i = 0; i < count; i++) {
    const replies = await Promise.all(
      batch(`/parent-${i % parents}`).map((write) => connection.write(write)),
    );
    assert(replies.every(({ err }) => err === 0));
  }
  await connection.closeSession();
  await server.stop();
}

/** The restart between the two steps makes ZooKeeper write a snapshot of the whole tree. */
async function writeSource() {
  const kept = join(projectRoot, `.tmp/bench-${zookeeper}-${parents}k`);
  if (existsSync(kept)) return kept;
  const paths = (parent) => [
    parent,
    ...Array.from({ length: CHILDREN - 1 }, (_, i) => `${parent}/child-${i}`),
  ];
  const create = (path) => ({ kind: 'create', path, data: DATA, flags: 0 });
  const update = (path) => ({ kind: 'set', path, data: DATA, version: -1 });
  await writeBatches(parents, (parent) => [{ kind: 'multi', parts: paths(parent).map(create) }]);
  await writeBatches(Math.min(parents, LOGGED_WRITES / CHILDREN), (parent) =>
    paths(parent).map(update),
  );
  renameSync(join(source, 'data'), kept);
  return kept;
}

async function measureImport() {
  const [hook, status] = [join(root, 'peak.cjs'), join(root, 'status')];
  const save = `fs.writeFileSync(${JSON.stringify(status)}, fs.readFileSync('/proc/self/status'))`;
  writeFileSync(hook, `const fs = require('fs'); process.on('exit', () => ${save});`);
  const command = [
    join(projectRoot, 'dist/quoll.cjs'),
    'import',
    dataDir,
    '--data-log-dir',
    dataDir,
    '--into',
    join(imported, 'data'),
  ];
  const startedMs = performance.now();
  const output = await outputOf(process.execPath, ['--require', hook, ...command], {
    env: environment,
  });
  const importMs = performance.now() - startedMs;
  assert.match(output, new RegExp(`Znodes +${parents * CHILDREN + 4},`));
  return {
    importMs,
    importBytes: 1024 * Number(/VmHWM:\s+(\d+)/.exec(readFileSync(status, 'utf8'))[1]),
  };
}

async function measure() {
  for (const directory of [copy, imported]) rmSync(directory, { recursive: true, force: true });
  const result = await measureImport();
  const quoll = await start('quoll', imported);
  const servingBytes = await settledResidentBytes(quoll.child.pid, 10_000);
  await quoll.stop();
  if (values.generated) return { ...result, servingBytes };
  cpSync(dataDir, join(copy, 'data'), { recursive: true });
  const startedMs = performance.now();
  const server = await start(zookeeper, copy);
  const startMs = performance.now() - startedMs;
  const startBytes = peakResidentBytes(server.child.pid);
  await server.stop();
  return { ...result, servingBytes, startMs, startBytes };
}

rmSync(root, { recursive: true, force: true });
console.log(describeMachine(machineFacts(true)));
mkdirSync(root, { recursive: true });
const dataDir = await (values.generated ? zooKeeperDirectory(parents * CHILDREN) : writeSource());
const runs = [];
while (runs.length < Number(values.runs)) runs.push(await measure());
rmSync(root, { recursive: true });
const of = (name, unit = 1, digits = 0) =>
  (median(runs.map((one) => one[name])) / unit).toFixed(digits);
console.log(`
${parents * CHILDREN} znodes of ${DATA.length} bytes, median of ${runs.length} runs

| | Time | Resident memory |
| --- | --- | --- |
| \`quoll import\` | ${of('importMs', 1000, 2)} s | ${of('importBytes', MIB)} MiB at peak |
| Quoll serving the result | | ${of('servingBytes', MIB)} MiB |

Import memory / serving memory: ${of('importBytes', of('servingBytes'), 2)} (goal: at most 1.5)`);
if (!values.generated) {
  console.log(`
ZooKeeper ${values.zookeeper} starts in ${of('startMs', 1000, 2)} s, with ${of('startBytes', MIB)} MiB at peak
Import time / ZooKeeper's start: ${of('importMs', of('startMs'), 2)} (goal: at most 0.5)`);
}
