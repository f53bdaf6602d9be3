// Runs the tutorial and inside.mjs with Node.js for Windows, under Wine. It needs a build, and
// sh test/windows/install.sh.
import assert from 'node:assert/strict';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { execute, launch, outputOf } from '../lib/commands.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';

const prefix = scratchDirectory('wine');
const tools = `${projectRoot}/.tmp/windows`;
const env = {
  PATH: `${import.meta.dirname}/bin:${process.env.PATH}`,
  HOME: prefix,
  LANG: 'C.UTF-8',
  WINEPREFIX: prefix,
  WINEDEBUG: '-all',
  // Otherwise Wine offers to download Mono and Gecko.
  WINEDLLOVERRIDES: 'mscoree=;mshtml=',
  WINDOWS_NODE: `${tools}/node.exe`,
  NODE_PATH: `Z:${tools}/node_modules`,
};

/** Wine's services inherit the output, and would keep a pipe open. */
async function setUp(...command) {
  const { code } = await launch(command, { env, logPath: `${prefix}/setup.log` }).ended;
  assert.equal(code, 0, command.join(' '));
}

removeOnSuccess(prefix);
test('Windows, under Wine', { timeout: 1_200_000 }, async (t) => {
  const suite = async (node, path) =>
    console.log(await outputOf(node, ['--test-reporter=spec', path], { env, cwd: projectRoot }));
  await setUp('wineserver', '-p');
  // This ends the processes of this prefix only.
  t.after(() => execute('wineserver', ['-k'], { env }));
  await setUp('wineboot', '-i');
  await setUp('winecfg', '-v', 'win10');
  await t.test('the tutorial', () => suite(process.execPath, 'test/tutorial/run.mjs'));
  await t.test('servers and commands', () => suite('node', 'test/windows/inside.mjs'));
});
