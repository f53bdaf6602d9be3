// The archive, for an ordinary user who has no Node.js on PATH. test/containers/systemd.mjs runs it
// on a machine that has none at all.
//   node test/package/archive.mjs [ARCHIVE]
import assert from 'node:assert/strict';
import {
  chownSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { JsonStrictValidator } from '@cyclonedx/cyclonedx-library/Validation';
import { writeFolder } from '../../tools/packages/folder.mjs';
import { inspectRuntime } from '../../tools/packages/runtime.mjs';
import { projectRoot } from '../lib/builds.mjs';
import { outputOf } from '../lib/commands.mjs';
import { buildPackages } from '../lib/packages.mjs';
import { freePort } from '../lib/servers.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';

const NOBODY = 65_534;
const cwd = mkdtempSync(join(tmpdir(), 'quoll archive é-'));
const user = process.getuid() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
const port = await freePort();
const env = { PATH: `${cwd}/links:${cwd}/system`, HOME: cwd, QUOLL_SERVER: `127.0.0.1:${port}` };
const shell = (script) => outputOf('sh', ['-ec', script], { cwd, env, ...user });
const read = (name) => readFileSync(join(cwd, 'q', name), 'utf8');
removeOnSuccess(cwd);

async function unpack() {
  if (user.uid) chownSync(cwd, NOBODY, NOBODY);
  mkdirSync(`${cwd}/system`);
  for (const name of readdirSync('/usr/bin').filter((one) => !/^(node|quoll)/.test(one))) {
    symlinkSync(`/usr/bin/${name}`, `${cwd}/system/${name}`);
  }
  cpSync(process.argv[2] ?? buildPackages(cwd, ['tar.gz'])['tar.gz'], `${cwd}/a.tgz`);
  await assert.rejects(shell('node --version'), { code: 127 });
  await shell(`tar -xzf a.tgz; mv quoll-*/ q; mkdir links copies; ln -s q/conf conf
    sed 's|/var/lib/quoll|data|; s|2181|${port}|' conf/zoo_sample.cfg >conf/zoo.cfg
    printf 'admin.enableServer=false\\nquoll.ioThreads=1\\n' >>conf/zoo.cfg`);
}

async function checkScripts(folder) {
  assert.match(await shell(`${folder}/zkServer.sh status`), /^Mode: standalone$/m);
  assert.match(await shell(`${folder}/zkCli.sh -server $QUOLL_SERVER get /a`), /^kept$/m);
  // This reads the configuration, for which the script itself runs Node.js.
  assert.match(await shell(`${folder}/zkServer-initialize.sh --force`), /^Kept the data/m);
  assert.match(await shell(`${folder}/zkCleanup.sh -n 3`), /purges its own/);
  await assert.rejects(shell(`${folder}/zkServer.sh start`), { stdout: /already running/ });
}

const steps = {
  async 'a server runs on the included runtime and native library'() {
    await shell(
      'q/bin/zkServer.sh start; q/bin/quoll wait --timeout 120; q/bin/quoll create /a kept',
    );
    const maps = await shell('cat /proc/$(cat data/zookeeper_server.pid)/maps');
    assert(maps.includes(`${cwd}/q/runtime/bin/node`));
    assert(maps.includes(`${cwd}/q/node_modules/@koromix/`));
  },

  async 'the scripts work through links'() {
    await shell('cd links; ln -s ../q/bin/zk* .');
    await checkScripts('links');
  },

  async 'copies of the scripts work with a link to quoll on PATH'() {
    await shell('cp q/bin/zk* copies; ln -s ../q/bin/quoll links');
    await checkScripts('copies');
  },

  async "root does not run the shell code in the server's own directory"() {
    if (!user.uid) return;
    await shell('echo "touch sourced" >conf/java.env');
    for (const name of ['zkCli.sh', 'zkServer.sh']) {
      // As in the deb and the rpm, root owns the script and the server owns its configuration.
      const script = `${cwd}/q/bin/${name}`;
      chownSync(script, 0, 0);
      await assert.rejects(outputOf(script, ['version'], { cwd, env }), { stderr: /java\.env/ });
      const options = { cwd, env: { ...env, ZOOCFGDIR: `${cwd}/conf` } };
      await assert.rejects(outputOf(`links/${name}`, ['version'], options), { stderr: /as root/ });
    }
    await shell('test ! -e sourced; q/bin/zkServer.sh version; rm sourced conf/java.env');
  },

  async 'a newer Node.js gets --disable-sigusr1, and lock still forwards that signal'() {
    // `.ci/run install` provides it. It cannot be copied without its libraries.
    const name = readdirSync(`${projectRoot}/.tmp`).find((one) => /^node-\d+$/.test(one));
    const program = `${cwd}/newer-node`;
    const script = `#!/bin/sh\necho "$1" >'${cwd}/first'; exec '${projectRoot}/.tmp/${name}/bin/node' "$@"`;
    writeFileSync(program, script, { mode: 0o755 });
    writeFolder(`${cwd}/newer`, projectRoot, { ...inspectRuntime(), program });
    const quoll = (...args) => outputOf(`${cwd}/newer/bin/quoll`, args, { env });
    assert.equal(await quoll('get', '/a'), 'kept');
    assert.equal(readFileSync(`${cwd}/first`, 'utf8'), '--disable-sigusr1\n');
    const command = `trap 'echo forwarded; exit 0' USR1
      for i in $(seq 600); do kill -USR1 $PPID; sleep 0.1; done`;
    assert.match(await quoll('lock', '/lock', '--', 'sh', '-c', command), /forwarded/);
  },

  async 'it has the completions'() {
    for (const [name, file] of Object.entries({
      bash: 'quoll.bash',
      zsh: '_quoll',
      fish: 'quoll.fish',
    })) {
      assert.equal(read(`completions/${file}`), await shell(`quoll completion ${name}`));
    }
  },

  async 'the runtime has its licence, and is in the bill of materials'() {
    assert.match(read('runtime/LICENSE'), /^Node\.js is licensed/);
    const text = read('dist/sbom.cdx.json');
    const { specVersion, components } = JSON.parse(text);
    assert.equal(await new JsonStrictValidator(specVersion).validate(text), null);
    const { version, hashes } = components.find(({ name }) => name === 'node');
    assert.equal(await shell('q/runtime/bin/node --version'), `v${version}\n`);
    assert.equal(await shell('sha256sum <q/runtime/bin/node'), `${hashes[0].content}  -\n`);
  },
};

test('the archive needs no Node.js', async (t) => {
  await unpack();
  t.after(() => shell('q/bin/zkServer.sh stop'));
  for (const [name, body] of Object.entries(steps)) await step(t, name, body);
});
