// The history checker for the JSON API, the shell, the commands and the Node.js client, which all
// write at once through faults. The final tree must agree with what each of them reported.
//   node test/outcomes/run.mjs [--only FAULT,...] [--rounds N] [--commands N] [--release COMMIT]
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { Random } from '../durability/lib/random.mjs';
import { buildRelease } from '../lib/builds.mjs';
import { quollBinary } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { testWithReport } from '../lib/report.mjs';
import { SEED } from '../lib/seed.mjs';
import { chosen, removeOnSuccess } from '../lib/testing.mjs';
import { pauseMs, waitUnderLoad } from '../lib/waiting.mjs';
import { ApiCaller, ClientCaller, CommandCaller, ShellCaller } from './callers.mjs';
import { FAULTS } from './faults.mjs';
import { isExplained, OPERATIONS } from './operations.mjs';
import { readSubtrees, SubtreeSupply } from './subtrees.mjs';

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: `${SEED}` },
    only: { type: 'string' },
    rounds: { type: 'string', default: '1' },
    commands: { type: 'string', default: '1' },
    release: { type: 'string' },
  },
});
const faultNames = chosen(options.only, Object.keys(FAULTS));
const binary = options.release ? buildRelease(options.release).binary : quollBinary;
const library = await import(pathToFileURL(join(dirname(binary), 'client.js')));

const RULES = {
  success: 'each success is real, and was applied once',
  failure: 'each definite failure has left nothing',
  unknown: 'a write with an unknown outcome was applied at most once',
};
/** The longest pause between two writes. A command costs the start of a process. */
const PAUSE_MS = { api: 1_000, shell: 400, client: 500, command: 1_500 };

class Workload {
  history = [];
  fault = 'the start';
  #isStopped = false;
  #callers;
  #supply;
  #loops;

  constructor(ensemble, random) {
    this.#callers = callersOf(ensemble);
    this.#supply = new SubtreeSupply(ensemble);
    this.#loops = this.#callers.map((one) =>
      this.#drive(one, new Random(random.between(0, 2 ** 31))),
    );
  }

  async #drive(caller, random) {
    const kinds = Object.keys(OPERATIONS).filter((kind) => caller.name in OPERATIONS[kind]);
    while (!this.#isStopped) {
      const write = { caller, kind: random.pick(kinds), at: await this.#supply.take() };
      const result = await caller.perform(OPERATIONS[write.kind], write.at);
      this.history.push({ ...write, ...result, fault: this.fault });
      await pauseMs(random.between(0, PAUSE_MS[caller.name]));
    }
  }

  /** Keeps the history from passing because an interface has stopped working. */
  async everyCallerSucceeds() {
    const from = this.history.length;
    for (const caller of this.#callers) {
      const hasSucceeded = () =>
        this.history.slice(from).some((one) => one.caller === caller && one.outcome === 'success');
      if (await waitUnderLoad(hasSucceeded, 90_000, 100)) continue;
      const last = this.history.findLast((one) => one.caller === caller)?.text;
      throw new Error(
        `the ${caller.name} cannot write after ${this.fault}; it last reported: ${last}`,
      );
    }
  }

  async stop() {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    await Promise.all(this.#callers.map((caller) => caller.close()));
  }
}

/** Callers that share a session could get each other's replies, so the API and the client have several. */
function callersOf({ members, connectString }) {
  const times = (length, make) => Array.from({ length }, make);
  const client = new ClientCaller(library, connectString);
  return [
    ...[...members.values()].flatMap(({ httpPort }) => times(4, () => new ApiCaller(httpPort))),
    ...times(2, () => new ShellCaller(binary, connectString)),
    ...times(Number(options.commands), () => new CommandCaller(binary, connectString)),
    ...times(3, () => client),
  ];
}

async function judge(report, ensemble, history) {
  const paths = history.map(({ at }) => at);
  const problems = { success: new Set(), failure: new Set(), unknown: new Set() };
  for (const id of ensemble.ids) {
    for (const [index, found] of (await readSubtrees(ensemble, id, paths)).entries()) {
      if (isExplained(history[index], found)) continue;
      const { caller, kind, at, fault, outcome, text } = history[index];
      const write = `${fault}: ${caller.name} ${kind} ${at}`;
      problems[outcome].add(`${write} reported "${text.trim()}" and left ${JSON.stringify(found)}`);
    }
  }
  for (const [outcome, rule] of Object.entries(RULES)) {
    const names = history.filter((one) => one.outcome === outcome).map(({ caller }) => caller.name);
    const countOf = (name) => `${name} ${names.filter((one) => one === name).length}`;
    report.note(`${outcome}: ${Object.keys(PAUSE_MS).map(countOf).join(', ')}`);
    report.check(rule, [...problems[outcome]]);
  }
}

testWithReport(`reported outcomes are true (seed ${options.seed})`, {}, async (report) => {
  const ensemble = await Ensemble.create('outcomes', {
    size: 3,
    binary,
    stallable: true,
    settings: {
      'admin.enableServer': true,
      'admin.serverAddress': '127.0.0.1',
      'admin.idleTimeout': 4_000,
    },
    settingsOf: ({ httpPort }) => ({ 'admin.serverPort': httpPort }),
  });
  removeOnSuccess(ensemble.directory);
  await ensemble.startAll();
  const random = new Random(Number(options.seed));
  const workload = new Workload(ensemble, random);
  await workload.everyCallerSucceeds();
  for (let round = 1; round <= Number(options.rounds); round++) {
    for (const name of faultNames) {
      workload.fault = `${name} ${round}`;
      report.progress(workload.fault);
      await FAULTS[name](ensemble, random);
      await workload.everyCallerSucceeds();
    }
  }
  await workload.stop();
  await judge(report, ensemble, workload.history);
  await ensemble.stopAll();
});
