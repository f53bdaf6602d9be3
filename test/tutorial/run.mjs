// Runs docs/start.md against dist/, on free ports. In its `console` blocks, `# Terminal N` selects a
// terminal, `$ ` starts a command, `^C` interrupts it, and other lines are expected output.
import { equal, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { freePort } from '../lib/servers.mjs';
import { step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';

const LIMIT_MS = 60_000;
/** The output of these commands has sizes, ids and roles that differ between runs. */
const VARYING = /quoll (ensemble|status|backup|log)/;
/** These commands keep running while the reader continues in another terminal. */
const LONG_RUNNING = /quoll (ensemble|serve|watch)|node lock\.mjs/;

const page = readFileSync(join(projectRoot, 'docs/start.md'), 'utf8');
const directory = scratchDirectory('tutorial');
const basePort = await freePort();
const terminals = new Map();
const running = new Set();
/** The page assumes that server 2 leads. This is the server that led when the page killed it. */
let killedId = 2;

function blocksOf(language) {
  const pattern = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm');
  return [...page.matchAll(pattern)].map(([, text]) => text);
}

function terminalNamed(name) {
  if (!terminals.has(name)) terminals.set(name, { env: {}, job: null });
  return terminals.get(name);
}

/** The zxid of the last `setData` that `quoll log` has just printed. */
const lastLoggedWrite = () =>
  [...terminalNamed('2').job.output.matchAll(/^\S+ (0x\w+) \S+ setData /gm)].at(-1)[1];

/** Adapts a command of the page to this run's ports, process ids, leader and zxids. */
function adapted(command) {
  if (command.startsWith('kill -9 ')) {
    killedId = Number(/^(\d) .* leader /m.exec(terminalNamed('2').job.output)[1]);
    const pids = /^Process ids: .*/m.exec(terminalNamed('1').job.output)[0];
    return `kill -9 ${new RegExp(`server\\.${killedId} (\\d+)`).exec(pids)[1]}`;
  }
  return command
    .replace(/--until 0x\w+/, () => `--until ${lastLoggedWrite()}`)
    .replace('server-2/', `server-${killedId}/`)
    .replace('--server 127.0.0.1:2182', `--server 127.0.0.1:${2180 + killedId}`)
    .replace(/:218([123])\b/g, (_, id) => `:${basePort + Number(id) - 1}`)
    .replace(/quoll ensemble$/, `$& --client-port-base ${basePort}`)
    .replace('npx quoll', 'node node_modules/quoll/dist/quoll.cjs');
}

function start(terminal, command) {
  const env = { ...process.env, FORCE_COLOR: '0', ...terminal.env };
  const child = spawn('sh', ['-c', `exec ${adapted(command)}`], { cwd: directory, env });
  const job = { command, child, output: '', exit: null };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      job.output += text;
    });
  }
  running.add(job);
  child.on('close', (code, signal) => {
    job.exit = code ?? signal;
    running.delete(job);
  });
  terminal.job = job;
  return job;
}

const exited = (job) => eventually(`${job.command} exits`, () => job.exit !== null, LIMIT_MS);

function linesOf(text, command) {
  const lines = text.split('\n').filter((line) => line !== '');
  if (!VARYING.test(command)) return lines;
  const general = (line) =>
    line
      .replace(/0x[0-9a-f]+|\d[\d.]*( [KMGT]iB|[sm]\b)?/g, 'N')
      .replace(/leader|follower/, 'voter')
      .replace(/ +/g, ' ');
  return lines.map(general);
}

function hasPrinted({ command, output }, expected) {
  const printed = linesOf(output, command);
  return linesOf(expected, command).every((line) => printed.includes(line));
}

function printed(job, expected) {
  const what = `${job.command} prints:\n${expected}`;
  return eventually(what, () => hasPrinted(job, expected), LIMIT_MS);
}

async function runToEnd(terminal, command, expected) {
  const attempt = async () => {
    await exited(start(terminal, command));
    return hasPrinted(terminal.job, expected);
  };
  // A reader takes seconds to type the next command, in which an election or a catch-up completes.
  if (/quoll (status|log)/.test(command)) await eventually(expected, attempt, LIMIT_MS, 200);
  else ok(await attempt(), `${command} did not print:\n${expected}`);
  equal(terminal.job.exit === 0, !/^(error|degraded):/m.test(expected), `exit code of ${command}`);
}

async function runCommand(terminal, command, expected) {
  if (terminal.job !== null) await exited(terminal.job);
  const [, name, value] = /^export (\w+)=(.*)/.exec(adapted(command)) ?? [];
  if (name !== undefined) terminal.env[name] = value;
  else if (LONG_RUNNING.test(command)) await printed(start(terminal, command), expected);
  else await runToEnd(terminal, command, expected);
}

async function runPage(t) {
  // A step is one directive and the output that follows it.
  const steps = blocksOf('console')
    .join('')
    .split(/^(?=# Terminal |\$ |\^C)/m);
  ok(steps.length > 30, 'the page has too few steps');
  let terminal;
  for (const text of steps) {
    const [directive, ...lines] = text.split('\n');
    const expected = lines.join('\n');
    if (directive.startsWith('$ ')) {
      await step(t, directive, () => runCommand(terminal, directive.slice(2), expected));
    } else if (directive === '^C') {
      ok(terminal.job.child.kill('SIGINT'), `${terminal.job.command} exited early`);
      await exited(terminal.job);
    } else {
      terminal = terminalNamed(directive.slice('# Terminal '.length));
      if (expected !== '') await printed(terminal.job, expected);
    }
  }
  equal(running.size, 0, 'the page leaves a command running');
}

test('the tutorial', { timeout: 900_000 }, async (t) => {
  mkdirSync(join(directory, 'node_modules'));
  symlinkSync(projectRoot, join(directory, 'node_modules/quoll'));
  writeFileSync(join(directory, 'lock.mjs'), blocksOf('js')[0]);
  try {
    await runPage(t);
  } catch (error) {
    for (const [name, { job }] of terminals) {
      console.error(`--- terminal ${name}: ${job?.command}\n${job?.output.slice(-2000)}`);
    }
    throw error;
  } finally {
    for (const { child } of running) child.kill('SIGTERM');
    await Promise.all([...running].map(exited));
    rmSync(directory, { recursive: true, force: true });
  }
});
