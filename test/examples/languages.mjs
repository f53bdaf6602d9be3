// Runs the examples of docs/client/java-python-go.md against dist/, each with its own test framework.
import { deepEqual, match } from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { outputOf, quoll, quollBinary } from '../lib/commands.mjs';
import { junitClassPath } from '../lib/jars.mjs';
import { quickToolFlags } from '../lib/quick-jvm.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

const page = readFileSync(join(projectRoot, 'docs/client/java-python-go.md'), 'utf8');
const directory = scratchDirectory('languages');
removeOnSuccess(directory);

// The examples expect an installed `quoll` command.
const bin = join(directory, 'bin');
mkdirSync(bin);
symlinkSync(quollBinary, join(bin, 'quoll'));
const env = { ...process.env, PATH: bin + delimiter + process.env.PATH };

/** Writes the page's blocks of one language to a new folder. A block's first line names its file. */
function extract(language) {
  const cwd = join(directory, language);
  mkdirSync(cwd);
  const blocks = page.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm'));
  const files = [...blocks].map(([, code]) => {
    const [, name] = /^(?:\/\/|#) (\S+)\n/.exec(code);
    writeFileSync(join(cwd, name), code);
    return name;
  });
  return { cwd, files, run: (program, ...args) => outputOf(program, args, { cwd, env }) };
}

test('JUnit', async () => {
  const { files, run } = extract('java');
  const classPath = ['-cp', `.${delimiter}${await junitClassPath()}`];
  await run('javac', ...quickToolFlags, '--release', '11', '-proc:none', ...classPath, ...files);
  const launcher = ['org.junit.platform.console.ConsoleLauncher', 'execute'];
  const output = await run('java', ...classPath, ...launcher, '--select-class', 'WorkerTest');
  match(output, / 1 tests successful/);
});

test('pytest', async () => {
  const { run } = extract('python');
  // Debian's Python, which has Debian's kazoo.
  match(
    await run('/usr/bin/python3', '-m', 'pytest', '--color=no', '--basetemp', 'temp'),
    / 1 passed/,
  );
});

test('go test', async () => {
  const { cwd, run } = extract('go');
  for (const name of ['go.mod', 'go.sum']) {
    copyFileSync(join(projectRoot, 'test/interop/go', name), join(cwd, name));
  }
  match(await run('go', 'test', '-mod=readonly', '-vet=off', '-v'), /^--- PASS: Test/m);
});

test('the server accepts the other settings without a problem', async () => {
  const [, section] = page.split('### Other settings');
  const settings = [...section.matchAll(/`(-(?!Dkey=).*?)`/g)].flatMap(([, text]) =>
    text.split(' '),
  );
  match(settings.join(' '), /--tick-time/);
  const { problems } = JSON.parse(await quoll(['config', '--json', ...settings]));
  deepEqual(problems, []);
});
