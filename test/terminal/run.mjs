// The terminal commands against Quoll and Apache ZooKeeper. Needs a build, Java, tmux, zsh
// and fish. Arguments select checks by name.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, startServer, writeConfig } from '../lib/servers.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { quoll } from './commands.mjs';
import { checkCompletion } from './completion.mjs';
import { checkEditing } from './editing.mjs';
import { checkLock } from './lock.mjs';
import { checkEnsembleOutput, checkHangup } from './long-running.mjs';
import { checkPlans } from './plans.mjs';
import { checkEnsembleStatus } from './status.mjs';
import { checkTerminal } from './tmux.mjs';
import { compareWithZkCli } from './zkcli.mjs';

const kinds = ['zookeeper-3.10.0', 'quoll'];
const directory = mkdtempSync(join(tmpdir(), 'quoll-terminal-'));
let starting;

async function start(kind) {
  const port = await freePort();
  return startServer(kind, writeConfig(join(directory, kind), port), port, { jvmFlags: [] });
}

function servers() {
  starting ??= Promise.all(kinds.map(start));
  return starting;
}

async function checkOneShots({ address }) {
  const data = randomBytes(900_000);
  const run = async (line, pattern, input) => {
    const { code, stdout, stderr } = await quoll(address, line, input);
    assert.equal(code, 0, stderr);
    assert.match(stdout, pattern);
  };
  await run('create -p /one/big', /^\/one\/big\n$/, data);
  assert.ok(data.equals((await quoll(address, 'get /one/big')).bytes));
  await run('ls -l /one', /900000 .* big/);
  await run('stat /one --json', /"numChildren":1/);
  await run('tree /one', /└── big/);
  await run('find /one --name b*', /^\/one\/big\n$/);
  await run('du /one --json', /"bytes":900000,"znodes":2/);
  const watching = quoll(address, 'watch -r /one --count 1');
  const event = await eventually('a watch event', async () => {
    await run('set /one/big x', /^$/);
    return Promise.race([watching, null]);
  });
  assert.equal(event.stdout, 'dataChanged /one/big\n');
  await run('rm -r /one --json', /"deleted":true/);
  await run('status', /standalone.*\n\nhealthy/);
}

/** Lets every check finish and clean up before it reports a failure. */
async function forAll(items, check) {
  for (const result of await Promise.allSettled(items.map((item) => check(item, directory)))) {
    if (result.status === 'rejected') throw result.reason;
  }
}

const checks = {
  zkcli: async () => compareWithZkCli(...(await servers())),
  tmux: async () => forAll(await servers(), checkTerminal),
  editing: async () => checkEditing(await servers(), directory),
  plans: async () => forAll(await servers(), checkPlans),
  lock: async () => forAll(await servers(), checkLock),
  hangup: async () => checkHangup(await servers(), directory),
  ensemble: () => checkEnsembleOutput(directory),
  completion: async () => checkCompletion((await servers())[1], directory),
  'one-shots': async () => forAll(await servers(), checkOneShots),
  status: () => forAll(kinds, checkEnsembleStatus),
};

for (const name of chosenByArguments(Object.keys(checks))) {
  test(name, { timeout: 900_000 }, () => checks[name]());
}
removeOnSuccess(directory);
