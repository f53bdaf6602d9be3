// Quoll and ZooKeeper on slow links, with little CPU time and on slow disks. See README.md.
import '../test/slow/lib/private-network.mjs';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { CONDITION_NAMES, conditionOf } from '../test/slow/lib/conditions.mjs';
import { measure } from '../test/slow/lib/measure.mjs';
import { describeHardware, machineFacts } from './machine.mjs';

const { values } = parseArgs({
  options: {
    conditions: { type: 'string', default: CONDITION_NAMES.join() },
    servers: { type: 'string', default: 'quoll,zookeeper-3.10.0' },
    seconds: { type: 'string', default: '15' },
    markdown: { type: 'string' },
  },
});
const START = '<!-- slow: written by node bench/slow.mjs --markdown -->';
const END = '<!-- end of slow -->';
const HEADINGS = ['Condition', 'Server', 'Failed writes', 'Slowest write', 'Leader changes'];
/** The outage is longer than `syncLimit`, so that ZooKeeper has to connect again too. */
const DURATIONS = { seconds: Number(values.seconds), outageMs: 12_000, limitMs: 40_000 };

if (!(DURATIONS.seconds > 0)) throw new Error('--seconds must be a positive number');
const conditions = values.conditions.split(',').map(conditionOf);
const page = values.markdown === undefined ? null : readFileSync(values.markdown, 'utf8');
if (page !== null && !(page.includes(START) && page.includes(END)))
  throw new Error(`${values.markdown} has no section between ${START} and ${END}`);

const line = (cells) => `| ${cells.join(' | ')} |`;
const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

function cellsOf({ writes, failed, slowestMs, leaderChanges, lostSessions, recoveryMs }) {
  const recovery =
    recoveryMs === null ? `over ${DURATIONS.limitMs / 1_000} s` : seconds(recoveryMs);
  return [
    `${failed} of ${writes}`,
    seconds(slowestMs),
    leaderChanges ?? 'no leader',
    lostSessions,
    recovery,
  ];
}

async function rowOf(directory, condition, kind, hasTls) {
  const server = `${kind.replace('quoll', 'Quoll').replace(/zookeeper.*/, 'ZooKeeper')}${hasTls ? ', TLS' : ''}`;
  const cells = await measure(directory, { kind, hasTls, condition, ...DURATIONS }).then(
    cellsOf,
    (error) => {
      console.error(`${condition.title}, ${server}: ${error.message}`);
      process.exitCode = 1;
      return ['did not start', '', '', '', ''];
    },
  );
  const row = line([condition.title, server, ...cells]);
  console.error(row);
  return row;
}

const directory = mkdtempSync(join(tmpdir(), 'quoll-slow-'));
const headings = [...HEADINGS, 'Lost sessions', 'First write after a partition'];
const rows = [line(headings), line(headings.map(() => '---'))];
for (const condition of conditions) {
  // The ensembles of one condition run at the same time, because they mostly wait.
  const runs = values.servers
    .split(',')
    .flatMap((kind) => [false, true].map((hasTls) => rowOf(directory, condition, kind, hasTls)));
  rows.push(...(await Promise.all(runs)));
}
if (process.exitCode) console.error(`the logs are in ${directory}`);
else rmSync(directory, { recursive: true });
const text = `${rows.join('\n')}\n\nMeasured on ${describeHardware(machineFacts(true))}.`;
console.log(text);
if (page !== null && !process.exitCode) {
  const [before, after] = [page.slice(0, page.indexOf(START)), page.slice(page.indexOf(END))];
  writeFileSync(values.markdown, `${before}${START}\n\n${text}\n\n${after}`);
}
// Clients whose ensemble has stopped serving may still be reconnecting.
process.exit();
