// Quoll and ZooKeeper with thousands of sessions, millions of watches and a large tree.
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { projectRoot } from '../test/lib/builds.mjs';
import { requireLts } from './lib/lts.mjs';
import { busyness, machineFacts } from './lib/machine.mjs';
import { CLIENT_ROWS } from './scale/client-rows.mjs';
import {
  describeResult,
  latestResults,
  readResults,
  report,
  SERVERS,
  writeReport,
} from './scale/report.mjs';
import { runRow } from './scale/run-row.mjs';
import { Site } from './scale/site.mjs';
import { STANDALONE_MARKER, standaloneReport } from './scale/standalone-report.mjs';
import { STANDALONE_ROWS } from './scale/standalone-rows.mjs';
import { TREE_ROWS } from './scale/tree-rows.mjs';

const ENSEMBLE = {
  plans: { ...CLIENT_ROWS, ...TREE_ROWS },
  systems: SERVERS,
  report,
  file: 'scale.jsonl',
};
const STANDALONE = {
  plans: STANDALONE_ROWS,
  systems: { quoll: SERVERS.quoll },
  report: standaloneReport,
  file: 'scale-standalone.jsonl',
  marker: STANDALONE_MARKER,
};
const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
const USAGE = `Usage: npm run bench:scale -- [options]

  --rows A,B        ${Object.keys(ENSEMBLE.plans).join(', ')} (all)
  --standalone      one Quoll server at the largest sizes instead, with the rows
                    ${Object.keys(STANDALONE.plans).join(', ')}, a results file and a table of their own
  --until STEP      end each row after this step, such as backup
  --servers A,B     ${Object.keys(SERVERS).join(', ')} (both)
  --scale F         a fraction of the full size, above 0 and at most 1 (1)
  --heap GIB        the heap limit of each ZooKeeper server (6)
  --limit SECONDS   the time after which a step fails, including its preparation (1200)
  --results FILE    the file to which results are appended (.tmp/bench/scale.jsonl)
  --report          measure nothing, and print the latest results at this scale
  --markdown FILE   also write the table to its section of this file, where rows without a result
                    keep their figures; the results must be from the Node.js LTS`;

function refuse(message) {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function namesOf(option, text, known) {
  const names = text?.split(',') ?? Object.keys(known);
  const unknown = names.find((name) => !Object.hasOwn(known, name));
  if (unknown !== undefined) refuse(`--${option} has no "${unknown}"`);
  return names;
}

function parseOptions() {
  const text = (value) => ({ type: 'string', default: value });
  const { values } = parseArgs({
    options: {
      rows: text(),
      until: text(),
      servers: text(),
      scale: text('1'),
      heap: text('6'),
      limit: text('1200'),
      results: text(),
      markdown: text(),
      standalone: { type: 'boolean' },
      report: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  const [scale, heapGiB, limit] = [values.scale, values.heap, values.limit].map(Number);
  if (!(scale > 0 && scale <= 1)) refuse('--scale must be above 0 and at most 1');
  if (!(Number.isInteger(heapGiB) && heapGiB > 0)) refuse('--heap must be a positive integer');
  if (!(limit > 0)) refuse('--limit must be a positive number');
  const suite = values.standalone ? STANDALONE : ENSEMBLE;
  const rows = namesOf('rows', values.rows, suite.plans);
  const servers = namesOf('servers', values.servers, suite.systems);
  const results = values.results ?? join(projectRoot, '.tmp/bench', suite.file);
  const lacking = rows.find((row) => !Object.hasOwn(suite.plans[row](scale).steps, values.until));
  if (values.until !== undefined && lacking !== undefined)
    refuse(`--until: the row ${lacking} has no step "${values.until}"`);
  return { ...values, suite, results, rows, servers, scale, heapGiB, limitMs: limit * 1000 };
}

/** A step needs the earlier ones, so a row can only be shortened at its end. */
function planUntil(plan, last) {
  if (last === undefined) return plan;
  const steps = Object.entries(plan.steps);
  const count = steps.findIndex(([name]) => name === last) + 1;
  return { ...plan, steps: Object.fromEntries(steps.slice(0, count)) };
}

async function measure({ suite, rows, until, servers, scale, heapGiB, limitMs, results }) {
  mkdirSync(dirname(results), { recursive: true });
  const busy = busyness(machineFacts(false));
  if (busy !== null) console.error(`Warning: ${busy.message}`);
  for (const row of rows) {
    for (const server of servers) {
      const machine = machineFacts(true);
      const save = (result) => {
        const record = { row, server, scale, version, machine, ...result };
        appendFileSync(results, `${JSON.stringify(record)}\n`);
      };
      const plan = planUntil(suite.plans[row](scale), until);
      // If this process is killed, the report must not show the figures of an earlier run.
      for (const step of Object.keys(plan.steps)) save({ step, failure: 'it was interrupted' });
      const directory = join(projectRoot, '.tmp/bench/scale', `${row}-${server}`);
      const site = new Site(server, directory, { ...plan, heapGiB, scale });
      await runRow(site, plan, limitMs, (result) => {
        save(result);
        console.error(`${row} ${result.step} ${server}: ${describeResult(result)}`);
        if (result.failure !== undefined) process.exitCode = 1;
      });
    }
  }
}

function refuseUnlessLts(version, subject) {
  try {
    requireLts(version, subject);
  } catch (error) {
    refuse(`--markdown: ${error.message}`);
  }
}

/** The file gets every row, whichever of them this run has measured. */
function publish(results, { suite, markdown, scale }) {
  for (const { row, machine } of latestResults(results, scale))
    refuseUnlessLts(machine.node, `the result of ${row} is from`);
  const { plans, systems, marker } = suite;
  const all = { rows: Object.keys(plans), servers: Object.keys(systems), scale };
  writeReport(markdown, (published) => suite.report(plans, results, all, published), marker);
}

const options = parseOptions();
if (options.help) {
  console.log(USAGE);
  process.exit();
}
// Exiting ends the servers.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
if (!options.report && options.markdown !== undefined) refuseUnlessLts();
if (!options.report) await measure(options);
const saved = readResults(options.results);
if (options.markdown !== undefined) publish(saved, options);
const { suite } = options;
process.stdout.write(`${suite.report(suite.plans, saved, options)}\n`, () => process.exit());
