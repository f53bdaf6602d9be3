// node bench/clients/run.mjs [--rounds N --seconds S --only NAME,NAME --markdown]
// Clients of one Quoll server, each in a process of its own, in turn. Processor time for each call
// tells more than calls in a second where others use the machine, or where the server is the limit.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { killAll } from '../../test/lib/commands.mjs';
import { OwnServer } from '../lib/servers.mjs';
import { median } from '../lib/stats.mjs';
import { directory, packages } from './packages.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const root = fileURLToPath(new URL('../../', import.meta.url));
const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    only: { type: 'string', default: 'quoll,node-zookeeper-client,zookeeper,kazoo' },
    markdown: { type: 'boolean', default: false },
  },
});

/** `zookeeper` compiles the C client; where it can't be built it is left out. */
const VERSIONS = { 'node-zookeeper-client': '1.1.3', zookeeper: '7.3.0' };

function isThere(name) {
  if (name === 'quoll') return true;
  try {
    if (name === 'kazoo') execFileSync('/usr/bin/python3', ['-c', 'import kazoo']);
    else install(name);
    return true;
  } catch (error) {
    console.error(`without ${name}: ${String(error.message).split('\n')[0]}`);
    return false;
  }
}

function install(name) {
  mkdirSync(directory, { recursive: true });
  if (!existsSync(packages)) {
    writeFileSync(packages, JSON.stringify({ private: true, allowScripts: { zookeeper: true } }));
  }
  if (!existsSync(join(directory, 'node_modules', name))) {
    const wanted = `${name}@${VERSIONS[name]}`;
    execFileSync('npm', ['install', wanted], { cwd: directory });
  }
  execFileSync(process.execPath, ['-e', `require('${name}')`], { cwd: directory });
}

function measure(name, { address, pid }) {
  const [command, args] =
    name === 'kazoo'
      ? ['/usr/bin/python3', [join(here, 'measure_kazoo.py'), address, options.seconds]]
      : [
          process.execPath,
          ['--expose-gc', join(here, 'measure.mjs'), name, address, pid, options.seconds],
        ];
  const output = execFileSync(command, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return JSON.parse(output.slice(output.indexOf('{')));
}

const round = (value, digits = 0) =>
  value.toLocaleString('en', { maximumFractionDigits: digits, minimumFractionDigits: digits });

function cell(samples) {
  if (samples.some((sample) => sample === undefined)) return '';
  const of = (key) => median(samples.map((sample) => sample[key]));
  if (samples[0].bytes !== undefined) return `${round(of('bytes'))} bytes`;
  return `${round(of('perSecond'))}/s, ${round(of('cpuUs'), 1)} µs`;
}

function print(names, results) {
  const kinds = Object.keys(results.get(names[0])[0]);
  const rows = [
    ['', ...names],
    ...kinds.map((kind) => [
      kind,
      ...names.map((name) => cell(results.get(name).map((one) => one[kind]))),
    ]),
  ];
  if (options.markdown)
    rows.splice(
      1,
      0,
      rows[0].map(() => '---'),
    );
  for (const row of rows) {
    const cells = row.map((text, i) => (options.markdown ? text : text.padEnd(i === 0 ? 28 : 26)));
    console.log(options.markdown ? `| ${cells.join(' | ')} |` : cells.join(''));
  }
}

const scratch = join(root, '.tmp', `bench-client-${process.pid}`);
const server = new OwnServer('quoll', root, scratch);
try {
  const names = options.only.split(',').filter(isThere);
  const results = new Map(names.map((name) => [name, []]));
  server.wipe();
  await server.start();
  for (let i = 0; i < Number(options.rounds); i++) {
    for (const name of names) results.get(name).push(measure(name, server));
  }
  print(names, results);
} finally {
  killAll();
  rmSync(scratch, { recursive: true, force: true });
}
