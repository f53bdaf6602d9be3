// The deb, the rpm, the archive and the unit under a real systemd, each in a container that has
// Debian's ZooKeeper and no Node.js. run.mjs starts it.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { versionOf } from '../../tools/packages/packages.mjs';
import { inspectRuntime } from '../../tools/packages/runtime.mjs';
import { projectRoot } from '../lib/builds.mjs';
import { outputOf } from '../lib/commands.mjs';
import { buildPackages } from '../lib/packages.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { step, test } from '../lib/testing.mjs';
import { podman, SYSTEMD_IMAGE, scratch, until } from './podman.mjs';
import { Writer } from './writer.mjs';

assert.equal(process.ppid, 1, 'use test/containers/run.mjs');

const ADDRESS = '127.0.0.1:2181';
const VERSION = versionOf(projectRoot);
const NEXT = '99.0.0';
const files = `${scratch()}/files`;
const nameOf = (version) => `quoll-${version}-linux-${process.arch}`;
const shell = (script) => podman('exec', '--workdir=/files', 'host', 'sh', '-ec', script);
const show = (property) => shell(`systemctl show quoll --value --property=${property}`);
const hasValue = async () => assert.equal(await shell('quoll get /a'), 'kept');
const get = async (path) => (await fetch(`http://127.0.0.1:2180${path}`)).text();

function commandsOf(page, heading) {
  const text = readFileSync(`${projectRoot}/docs/${page}.md`, 'utf8');
  const [, commands] = /^```sh\n(.*?)\n```$/ms.exec(text.split(`\n## ${heading}\n`)[1]);
  return commands.replaceAll('x64', process.arch);
}

/**
 * The next version differs in its number and in the console's files. Its copy in `rebuilt` differs
 * only in the version of Node.js.
 */
async function buildVersions() {
  const project = `${scratch()}/next`;
  for (const directory of [files, `${files}/rebuilt`, project]) mkdirSync(directory);
  buildPackages(files, ['tar.gz', 'deb', 'rpm']);
  const script = `ln -s "$0"/* .; rm dist; cp -r "$0/dist" .
    sed -i 's/"${VERSION}"/"${NEXT}"/' dist/*.cjs; echo ${NEXT} >>dist/console/index.html`;
  await outputOf('sh', ['-ec', script, projectRoot], { cwd: project });
  buildPackages(files, ['deb', 'rpm'], { project, version: NEXT });
  const runtime = { ...inspectRuntime(), version: '100.0.0' };
  buildPackages(`${files}/rebuilt`, ['deb', 'rpm'], { project, version: NEXT, runtime });
}

function booted() {
  const state = () => shell('systemctl is-system-running || true').catch(() => '');
  return until('systemd has booted', async () => /running|degraded/.test(await state()));
}

async function assertRuns(version) {
  assert((await fourLetterWord(2181, 'srvr')).includes(version));
  const page = await get('/console/index.html');
  assert.match(page, /console\.js/);
  assert.equal(page.includes(NEXT), version === NEXT);
  assert.match(await get('/metrics'), /^znode_count/m);
}

const [aptInstall, enable] = commandsOf('operating/install', 'Install the deb or rpm').split('\n');

/** One session writes from the first start until after the removal. */
function packageSteps({ install, upgrade, rebuild, verify, remove }) {
  let writer;
  const keepsRunning = async (command, version) => {
    const pid = await show('MainPID');
    assert.match(await shell(command), /Quoll keeps running/);
    await writer.progress();
    assert.equal(await show('MainPID'), pid);
    await assertRuns(version);
    assert.equal(await shell('tail -n 1 /etc/quoll/zoo.cfg'), 'maxClientCnxns=77');
  };
  return {
    async 'the installation creates the user and the directories, and starts nothing'() {
      await shell(install);
      assert.equal(await shell(verify), '');
      const owners = await shell('stat -c %U:%a /var/lib/quoll /etc/quoll /etc/quoll/zoo.cfg');
      assert.equal(owners, 'quoll:700\nquoll:750\nquoll:640');
      assert.equal(await shell('find /usr/lib/quoll ! -user root -o ! -type l -perm /022'), '');
      assert.deepEqual(
        [await show('ActiveState'), await show('UnitFileState')],
        ['inactive', 'disabled'],
      );
      assert.match(await shell('/usr/share/zookeeper/bin/zkServer.sh version'), /Apache ZooKeeper/);
    },

    async 'the user quoll can run zkServer.sh'() {
      const script = 'runuser -u quoll /usr/lib/quoll/bin/zkServer.sh';
      await shell(`${script} start; quoll wait --timeout 120; ${script} stop`);
      assert.match(await shell('cat /var/log/quoll/*.out'), /serves/);
    },

    async 'the server serves as soon as the unit has started'() {
      await shell(`echo maxClientCnxns=77 >>/etc/quoll/zoo.cfg; ${enable}`);
      assert.match(await fourLetterWord(2181, 'srvr'), /^Mode: standalone$/m);
      const status = await shell('/usr/lib/quoll/bin/zkServer.sh status 2>&1');
      assert.match(status, /Using config: \/usr\/lib\/quoll\/.*Mode: standalone/s);
      await shell('quoll status; quoll create /a kept');
      writer = await Writer.start(ADDRESS);
    },

    async 'an upgrade under load keeps the process and the configuration'() {
      await keepsRunning(upgrade, VERSION);
      assert.equal(await show('UnitFileState'), 'enabled');
    },

    async 'needrestart defers the restart'() {
      const pid = await show('MainPID');
      const output = await shell('needrestart -l -r a 2>&1');
      assert.match(output, /being deferred:\s+systemctl restart quoll/);
      assert.equal(await show('MainPID'), pid);
    },

    async 'a restart runs the new version'() {
      await shell('systemctl restart quoll');
      await assertRuns(NEXT);
    },

    async 'a rebuild with a newer Node.js is an upgrade'() {
      await keepsRunning(rebuild, NEXT);
      await assert.rejects(shell(`${upgrade} 2>&1`), { stdout: /downgraded|is newer than/ });
    },

    async 'a removal leaves the server running until it is stopped'() {
      await keepsRunning(`${remove}; needrestart -l -r a`, NEXT);
      assert.equal(await shell('find /usr /etc/systemd -name "*quoll*"'), '');
      await writer.assertOn(ADDRESS);
      await writer.stop();
      await shell('systemctl stop quoll');
      assert.equal(await fourLetterWord(2181, 'ruok'), null);
    },

    async 'another installation finds every acknowledged write'() {
      await shell(`${upgrade}; ${enable}`);
      await writer.assertOn(ADDRESS);
    },
  };
}

const archiveSteps = {
  async 'the commands of the manual start a server as an ordinary user'() {
    await shell('useradd --create-home user; cp *.tar.gz /home/user');
    const asUser = ['systemd-run', '--unit=trial', '--uid=user', '--working-directory=/home/user'];
    await podman(
      'exec',
      'host',
      ...asUser,
      'sh',
      '-ec',
      commandsOf('operating/install', 'Unpack the archive'),
    );
    await until('it serves', async () => /Mode/.test(await fourLetterWord(2181, 'srvr')));
    await assertRuns(VERSION);
    await shell('systemctl stop trial');
  },

  async 'the commands of the manual install the unit'() {
    await shell(`tar -xzf *.tar.gz -C /opt; cd /opt/quoll-*; ln -s $PWD/bin/quoll /usr/local/bin
      cp conf/zoo_sample.cfg zoo.cfg
      ${commandsOf('reference/deployment', 'Run under systemd')}
      cp zoo.cfg /etc/quoll; ${enable}`);
    await assertRuns(VERSION);
  },

  async 'the deb names the command that hides it, and takes over once that is removed'() {
    await shell('quoll create /a kept');
    const output = await shell(`apt-get install -y ./${nameOf(NEXT)}.deb`);
    assert.match(output, /^\/usr\/local\/bin\/quoll hides/m);
    await shell('rm /usr/local/bin/quoll; systemctl restart quoll');
    await assertRuns(NEXT);
    await hasValue();
  },
};

const unitSteps = {
  async 'it runs as its own user, without capabilities, on a read-only system'() {
    const pid = await show('MainPID');
    assert.equal(await shell(`stat -c %U /proc/${pid}`), 'quoll');
    const status = await shell(`cat /proc/${pid}/status`);
    assert.match(status, /^CapBnd:\s+0+$/m);
    assert.match(status, /^NoNewPrivs:\s+1$/m);
    const mounts = await shell(`cat /proc/${pid}/mounts`);
    assert.match(mounts, / \/etc \S+ ro,/);
    assert.match(mounts, / \/etc\/quoll \S+ rw,/);
  },

  async 'a reload keeps the process'() {
    const pid = await show('MainPID');
    await shell('systemctl reload quoll');
    await hasValue();
    assert.equal(await show('MainPID'), pid);
  },

  async 'a killed server is restarted'() {
    await shell(`kill -KILL ${await show('MainPID')}`);
    await until('it is restarted', async () => (await show('NRestarts')) === '1');
    await until('it is active', async () => (await show('ActiveState')) === 'active');
    await hasValue();
  },

  async 'a stop is graceful'() {
    await shell('systemctl stop quoll');
    assert.deepEqual([await show('Result'), await show('ExecMainStatus')], ['success', '0']);
  },

  async 'it starts at boot'() {
    await podman('stop', '--time=120', 'host');
    await podman('start', 'host');
    await booted();
    await hasValue();
  },

  async 'a configuration error is in the journal, and causes no restart'() {
    await shell('echo tickTime=soon >>/etc/quoll/zoo.cfg; systemctl restart quoll || true');
    // A unit that waits for its restart is "activating".
    await until('the unit has failed', async () => (await show('ActiveState')) === 'failed');
    assert.deepEqual([await show('ExecMainStatus'), await show('NRestarts')], ['2', '0']);
    assert.match(await shell('journalctl --sync; journalctl --identifier=quoll'), /tickTime/);
  },
};

const hosts = {
  deb: {
    ...packageSteps({
      install: aptInstall,
      upgrade: `apt-get install -y ./${nameOf(NEXT)}.deb`,
      rebuild: `apt-get install -y ./rebuilt/${nameOf(NEXT)}.deb`,
      verify: 'dpkg --verify quoll',
      remove: 'apt-get purge -y quoll',
    }),
    ...unitSteps,
  },
  // On Debian, rpm's database is empty, so it cannot check the dependencies.
  rpm: packageSteps({
    install: `rpm --install --nodeps ${nameOf(VERSION)}.rpm`,
    upgrade: `rpm --upgrade --nodeps ${nameOf(NEXT)}.rpm`,
    rebuild: `rpm --upgrade --nodeps rebuilt/${nameOf(NEXT)}.rpm`,
    verify: 'rpm --verify --nodeps quoll',
    remove: 'rpm --erase quoll',
  }),
  archive: archiveSteps,
};

await buildVersions();
for (const [format, steps] of Object.entries(hosts)) {
  test(`the ${format}`, { timeout: 900_000 }, async (t) => {
    // The unit's restrictions are mounts, for which systemd needs SYS_ADMIN. The network is the
    // empty one of isolate.sh. needrestart needs SYS_PTRACE.
    const options = [
      '--systemd=always',
      '--cap-add=SYS_ADMIN,SYS_PTRACE',
      '--network=host',
      `--volume=${files}:/files:ro`,
    ];
    await podman(
      'run',
      '--detach',
      '--name=host',
      ...options,
      SYSTEMD_IMAGE,
      '/lib/systemd/systemd',
    );
    try {
      await booted();
      await assert.rejects(shell('node --version'), { code: 127 });
      for (const [name, body] of Object.entries(steps)) await step(t, name, body);
    } catch (error) {
      console.error(await shell('journalctl --lines=60').catch(String));
      throw error;
    } finally {
      await podman('rm', '--force', '--time=0', 'host');
    }
  });
}
