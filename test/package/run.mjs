// What a user gets: packs the package, has it judged, and runs the documents' examples in an empty
// project that has nothing else. Needs `npm run build`.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { testWithReport } from '../lib/report.mjs';
import { packInto } from './pack.mjs';

const root = fileURLToPath(new URL('../../', import.meta.url));
const project = join(root, '.tmp', `package-${process.pid}`);
const installed = join(project, 'node_modules/quoll');
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

function pack() {
  mkdirSync(installed, { recursive: true });
  const tarball = packInto(project);
  execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', installed]);
  return readFileSync(tarball);
}

async function judge(report, tarball) {
  const { messages } = await publint({ pkgDir: installed, level: 'suggestion', strict: true });
  report.check(
    'publint',
    messages.map((message) => formatMessage(message, manifest) ?? message.code),
  );
  const { problems } = await checkPackage(createPackageFromTarballData(tarball));
  report.check(
    'are the types wrong?',
    problems.map((problem) => JSON.stringify(problem)),
  );
}

/** The blocks of a document that are programs. */
function examplesOf(document) {
  const text = readFileSync(join(root, document), 'utf8');
  const blocks = [...text.matchAll(/^```(ts|js)\n([\s\S]*?)^```$/gm)];
  return blocks.map(([, language, code], i) => {
    const promised = [...code.matchAll(/\/\/ → (.*)$/gm)].flatMap(([, line]) => line.split(' → '));
    return { name: `${document} ${i + 1}`, language, code, promised };
  });
}

function write(name, text) {
  const path = join(project, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

/** A program that does not end by itself has left something open: that is a failure, too. */
function run(report, name, command, args, promised = null) {
  const options = { cwd: project, encoding: 'utf8', timeout: 300_000 };
  const { status, signal, stdout, stderr } = spawnSync(command, args, options);
  const said = stdout.split('\n').filter((line) => line !== '');
  const isRight = status === 0 && (promised === null || said.join('\n') === promised.join('\n'));
  const ending = signal === null ? `exit code ${status}` : 'it did not end';
  report.check(
    name,
    isRight ? [] : [ending, `${stdout}\n${stderr}`.split('\n').slice(-30).join('\n')],
  );
}

async function runExample(report, { name, language, code, promised }, i) {
  const file = `examples/${i}`;
  if (code.includes("from 'vitest'")) {
    write(`${file}.test.ts`, code);
    run(report, name, join(root, 'node_modules/.bin/vitest'), [
      'run',
      '--root',
      project,
      `${i}.test.ts`,
    ]);
  } else if (code.includes("from 'node:test'")) {
    run(report, name, process.execPath, [
      '--test',
      write(`${file}.test.${language === 'js' ? 'mjs' : 'ts'}`, code),
    ]);
  } else {
    await runWithServer(report, name, code, `${file}.mjs`, promised);
  }
}

/** The server is a process of its own, for this one waits for the program and does nothing else. */
async function runWithServer(report, name, code, file, promised) {
  const server = spawn(process.execPath, [write('server.mjs', serving)], { cwd: project });
  const [address] = await once(server.stdout, 'data');
  const program = code.replaceAll('localhost:2181', String(address).trim());
  run(report, name, process.execPath, [write(file, program)], promised);
  server.kill();
}

/** The declarations, as a strict project reads them. */
function checkTypes(report, examples) {
  for (const [i, { language, code }] of examples.entries()) {
    if (language === 'ts') write(`types/${i}.ts`, code);
  }
  write('types/unset-options.ts', unsetOptions);
  write('types/forgotten-return.ts', forgottenReturn);
  const compilerOptions = {
    ...{ target: 'es2023', lib: ['es2023', 'esnext.disposable'], types: ['node'], strict: true },
    ...{ module: 'nodenext', noEmit: true, skipLibCheck: false, exactOptionalPropertyTypes: true },
  };
  write('tsconfig.json', JSON.stringify({ compilerOptions, include: ['types'] }));
  run(report, 'the declarations', join(root, 'node_modules/.bin/tsc'), ['-p', project], []);
}

const unsetOptions = `
import { type Client, Mutex } from 'quoll';
export async function use(zk: Client, signal?: AbortSignal, timeoutMs?: number, data?: string) {
  zk.changes('/a', { signal });
  await new Mutex(zk, '/a', { data }).run(() => {}, { signal, timeoutMs });
  const node = await zk.getData('/a', { signal, timeoutMs, watch: undefined, as: 'string' });
  return node.data satisfies string;
}
`;

const forgottenReturn = `
import type { SharedMap } from 'quoll';
export async function use(map: SharedMap<{ mode: 'on' | 'off' }>) {
  // @ts-expect-error
  await map.update('k', (now) => { if (now) now.mode = 'on'; });
  // @ts-expect-error
  await map.update('k', async (now) => { if (now) now.mode = 'on'; });
  await map.update('k', async (now) => (now ? undefined : { mode: 'on' }));
  await map.update('k', () => undefined);
}
`;

const serving = `
import { startServer } from 'quoll/testing';
const server = await startServer();
console.log(server.connectString);
process.stdin.resume();
`;

const asking = `
import { connect } from 'quoll';
const zk = await connect(process.argv[2]);
console.log(await zk.create('/a'));
await zk.close();
`;

/** execFileSync lets nothing else run in this thread: the answer comes from another one. */
const blocked = `
import { execFileSync } from 'node:child_process';
import { startServer } from 'quoll/server';
const server = await startServer({ dataDir: './blocked-data', clientPort: 0 });
const args = ['asking.mjs', server.connectString];
console.log(execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 120_000 }).trim());
await server.close();
`;

/** Whoever hears that a server could not start has nothing to close. */
const refused = `
import { startServer } from 'quoll/server';
const first = await startServer({ dataDir: './first-data', clientPort: 0 });
for (const taken of [{ dataDir: './first-data' }, { clientPort: first.port }]) {
  const config = { dataDir: './second-data', clientPort: 0, ...taken };
  const { name, message } = await startServer(config).catch((error) => error);
  console.log(name, /data directory of its own|choose another clientPort/.exec(message)?.[0]);
}
await first.close();
`;

const required = `
const { connect, Perm } = require('quoll');
const { startServer } = require('quoll/testing');
console.log(typeof connect, typeof startServer, Perm.all);
`;

const forgotten = `
import { connect } from 'quoll';
import { startEnsemble, startServer } from 'quoll/testing';
const [server, ensemble] = await Promise.all([startServer(), startEnsemble(3)]);
for (const one of [server, ensemble]) {
  const zk = await connect(one.connectString);
  await zk.create('/a');
  await zk.close();
}
console.log('end');
`;

async function checkPackageAndExamples(report) {
  write('package.json', JSON.stringify({ name: 'project', private: true, type: 'module' }));
  write('vitest.config.mjs', 'export default {};');
  await judge(report, pack());
  const examples = ['README.md', 'docs/client/testing.md', 'docs/client/embedding.md'].flatMap(
    examplesOf,
  );
  checkTypes(report, examples);
  for (const [i, example] of examples.entries()) await runExample(report, example, i);
  write('asking.mjs', asking);
  const program = write('blocked.mjs', blocked);
  run(
    report,
    'an embedded server while its program is blocked',
    process.execPath,
    [program],
    ['/a'],
  );
  const told = ['data directory of its own', 'choose another clientPort'];
  run(
    report,
    'embedded servers that can not start',
    process.execPath,
    [write('refused.mjs', refused)],
    told.map((text) => `ServerError ${text}`),
  );
  run(
    report,
    'require()',
    process.execPath,
    [write('required.cjs', required)],
    ['function function 31'],
  );
  run(
    report,
    'servers that nobody closes',
    process.execPath,
    [write('forgotten.mjs', forgotten)],
    ['end'],
  );
}

testWithReport('the tarball in an empty project', {}, (report) =>
  checkPackageAndExamples(report).finally(() => rmSync(project, { recursive: true })),
);
