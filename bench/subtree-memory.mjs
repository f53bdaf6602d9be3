// The peak resident memory and the CPU time of the commands that hold a subtree, beside the last
// release. The builds alternate, each on a new server, and must print the same.
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '../dist/client.js';
import { buildRelease, scratchDirectory } from '../test/lib/builds.mjs';
import { quoll, quollBinary } from '../test/lib/commands.mjs';
import { freePort, startServer, writeConfig } from '../test/lib/servers.mjs';
import { median } from './lib/stats.mjs';

const CHILDREN = 1_000;
const REPORT_USAGE = `process.on('exit', () =>
  require('node:fs').writeFileSync(__filename + '.json', JSON.stringify(process.resourceUsage())));`;

const { values: options } = parseArgs({
  options: {
    znodes: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '3' },
  },
});
const builds = [buildRelease().binary, quollBinary].map((binary) => ({ binary, rounds: [] }));
const FORMATS = { plain: ['--plain'], exact: [] };

async function fill(zk) {
  await zk.create('/app');
  for (let parent = 0; parent * CHILDREN < Number(options.znodes); parent++) {
    const multi = zk.multi().create(`/app/group-${parent}`);
    for (let i = 1; i < CHILDREN; i++)
      multi.create(`/app/group-${parent}/node-${i}`, `${parent} ${i} `.padEnd(100, 'x'));
    await multi.commit();
  }
}

/** Returns each command's figures and output, by its title. */
async function measure(build, zk, server, directory) {
  const results = {};
  const hook = join(directory, 'usage.cjs');
  writeFileSync(hook, REPORT_USAGE);
  const env = { ...process.env, NODE_OPTIONS: `--require "${hook}"`, TMPDIR: directory };
  const run = async (title, ...args) => {
    const settings = { binary: build.binary, cwd: directory, env, maxBuffer: 2 ** 30 };
    const output = await quoll([...args, '--server', server.address], settings);
    const { maxRSS, userCPUTime, systemCPUTime } = JSON.parse(readFileSync(`${hook}.json`, 'utf8'));
    results[title] = { output, mib: maxRSS / 1024, ms: (userCPUTime + systemCPUTime) / 1000 };
  };
  await fill(zk);
  const until = `0x${zk.lastZxid.toString(16)}`;
  for (const format of ['plain', 'exact']) {
    await run(`dump, ${format}`, 'dump', '/app', format, ...FORMATS[format]);
    const text = readFileSync(join(directory, format), 'utf8');
    results[`dump, ${format}`].output = text.replace(/time": \d+/g, '');
    await run(`diff with a dump, ${format}`, 'diff', format, '/app');
  }
  await zk.deleteRecursive('/app');
  const dataDir = join(directory, 'data');
  await run('undo of a deletion', 'undo', '/app', '--from', dataDir, '--until', until, '--yes');
  for (const format of ['plain', 'exact'])
    await run(`load, ${format}`, 'load', format, `/${format}`);
  await run('cp', 'cp', '/app', '/copy');
  await run('diff of two subtrees', 'diff', '/app', '/copy');
  return results;
}

async function onNewServer(build) {
  const directory = scratchDirectory('subtree-memory');
  const port = await freePort();
  const server = await startServer('quoll', writeConfig(directory, port, {}, true), port);
  try {
    const zk = await connect(server.address);
    return await measure(build, zk, server, directory).finally(() => zk.close());
  } finally {
    await server.stop(0);
    rmSync(directory, { recursive: true });
  }
}

for (let round = 0; round < Number(options.rounds); round++) {
  for (const build of round % 2 ? builds.toReversed() : builds)
    build.rounds.push(await onNewServer(build));
}
console.log('| Command | Memory, last release | Now | Ratio | CPU, last release | Now | Ratio |');
console.log('| --- | --- | --- | --- | --- | --- | --- |');
for (const title of Object.keys(builds[0].rounds[0])) {
  const outputs = builds.flatMap(({ rounds }) => rounds.map((one) => one[title].output));
  assert(new Set(outputs).size === 1, `the outputs of "${title}" differ`);
  const cells = Object.entries({ mib: 'MiB', ms: 'ms' }).flatMap(([key, unit]) => {
    const [then, now] = builds.map(({ rounds }) => median(rounds.map((one) => one[title][key])));
    return [`${Math.round(then)} ${unit}`, `${Math.round(now)} ${unit}`, (now / then).toFixed(2)];
  });
  console.log(`| ${title} | ${cells.join(' | ')} |`);
}
