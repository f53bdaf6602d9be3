import { execFile } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  symlinkSync,
  truncateSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { skipUnlessLinux } from '../../../common/base/platform.test-helper.ts';
import { NodeDisk } from '../../../common/io/node/disk.ts';
import { writeFence } from '../../../server/storage/directory/zookeeper-fence.ts';
import { DebianMachine, IS_ROOT, type Layout, OWNERS } from './machine.test-helper.ts';

const BIN = fileURLToPath(new URL('../../../../dist/quoll.cjs', import.meta.url));
const CONF = '/etc/zookeeper/conf';
const OLD = '/var/lib/zookeeper';
const NEW = '/var/lib/quoll';
const SEGMENT = 'quoll/log/0000000000000001.qlog';

beforeEach((context) => skipUnlessLinux(context, 'systemd'));

async function create(layout?: Layout): Promise<DebianMachine> {
  const directory = realpathSync(mkdtempSync(`${tmpdir()}/quoll-debian-`));
  const machine = await DebianMachine.create(`${directory}/root`, layout);
  onTestFinished(() => {
    machine.remove();
    rmSync(directory, { recursive: true });
  });
  return machine;
}

/** In a process of its own, because the command changes its user. */
function move(machine: DebianMachine, ...flags: string[]): Promise<{ code: number; text: string }> {
  const args = [BIN, 'move-from-debian', '--root', machine.root, ...flags];
  return new Promise((resolve) => {
    const env = { ...process.env, PATH: machine.path };
    execFile(process.execPath, args, { env }, (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), text: (out + err).replaceAll(machine.root, '') }),
    );
  });
}

async function expectMoved(machine: DebianMachine): Promise<string> {
  const { code, text } = await move(machine);
  expect(code, text).toBe(0);
  return text;
}

function addLine(machine: DebianMachine, line: string): void {
  const text = `${machine.read(`${CONF}/zoo.cfg`)}${line}\n`;
  machine.write(`${CONF}/zoo.cfg`, text.replaceAll('=/', `=${machine.root}/`));
}

it.each<[Layout, string]>([
  [{}, '/var/lib/quoll'],
  [{ isOnOtherFileSystem: true }, '/var/lib/quoll'],
  [{ dataLogDir: `${OLD}/log` }, '/var/lib/quoll/log'],
  [{ dataLogDir: '/srv/log' }, '/srv/log'],
])('moves %j, and keeps contents and modes', async (layout, log) => {
  const machine = await create(layout);
  await expectMoved(machine);
  const after = machine.observe();
  expect(after).toMatchObject({
    'file var/lib/quoll/quoll/superblock.0': `600 ${OWNERS.quoll} superblock`,
    'file var/lib/quoll/myid': `644 ${OWNERS.quoll} 2\n`,
    [`file ${log.slice(1)}/${SEGMENT}`]: `640 ${OWNERS.quoll} entries`,
  });
  expect(Object.keys(after).filter((name) => /zookeeper.*quoll/.test(name))).toEqual([]);
  expect(machine.read('/etc/quoll/zoo.cfg')).toContain('dataDir=/var/lib/quoll\n');
  if (layout.dataLogDir) expect(machine.read('/etc/quoll/zoo.cfg')).toContain(`LogDir=${log}\n`);
  expect(machine.read('/etc/quoll/zoo.cfg.before-move')).toBe('the sample');
  expect(machine.calls()).toEqual([
    'safe-to-stop',
    'disable quoll',
    'stop quoll-take-over',
    'enable --now quoll',
    'wait',
  ]);
});

it('changes nothing in a dry run, or in a second run after an edit', async () => {
  const machine = await create();
  const before = machine.observe();
  expect((await move(machine, '--dry-run')).text).toMatch(
    /move \S+ .* to \/var\/lib\/quoll\/quoll/,
  );
  expect(machine.observe()).toEqual(before);
  await expectMoved(machine);
  machine.write('/etc/quoll/zoo.cfg', 'edited');
  const after = machine.observe();
  await expectMoved(machine);
  expect(machine.observe()).toEqual(after);
});

it('rewrites the paths that move, in any spelling of zoo.cfg, and keeps all else', async () => {
  const machine = await create();
  const { root } = machine;
  const lines = ['# a note', `  dataDir : ${root}/var/\\`, '  lib/zookeeper ', 'clientPort 2181'];
  machine.write(`${CONF}/zoo.cfg`, `\ufeff${lines.join('\r\n')}`);
  machine.write(`${CONF}/environment`, '# no -D options\nJAVA=/usr/bin/java');
  machine.write(`${CONF}/java.env`, `A=${root}${CONF}/tls/key B=${root}${OLD}-other`);
  machine.write(`${CONF}/tls/key`, `\0${root}${CONF}`, 0o640);
  machine.give('zookeeper', `${CONF}/tls/key`);
  await expectMoved(machine);
  expect(machine.read('/etc/quoll/zoo.cfg')).toBe(
    '# a note\ndataDir=/var/lib/quoll\nclientPort 2181',
  );
  expect(machine.read('/etc/quoll/java.env')).toBe(`A=/etc/quoll/tls/key B=${OLD}-other`);
  expect(machine.observe()['file etc/quoll/tls/key']).toBe(`640 ${OWNERS.quoll} \0${CONF}`);
  expect(existsSync(`${root}/etc/quoll/environment`)).toBe(false);
  expect(machine.calls(), 'a standalone server').not.toContain('safe-to-stop');
});

it('keeps the bytes of a Latin-1 comment in zoo.cfg', async () => {
  const machine = await create();
  const comment = Buffer.from('# café\n', 'latin1');
  const file = readFileSync(`${machine.root}${CONF}/zoo.cfg`);
  machine.write(`${CONF}/zoo.cfg`, Buffer.concat([comment, file]));
  await expectMoved(machine);
  expect(readFileSync(`${machine.root}/etc/quoll/zoo.cfg`).indexOf(comment)).toBe(0);
});

it('rewrites a dataDir that follows a byte order mark within zoo.cfg', async () => {
  const machine = await create();
  const dataDir = `dataDir=${machine.root}/var/lib//zookeeper`;
  machine.write(`${CONF}/zoo.cfg`, `clientPort=2181\n\ufeff${dataDir}\n`);
  await expectMoved(machine);
  expect(machine.read('/etc/quoll/zoo.cfg')).toBe('clientPort=2181\ndataDir=/var/lib/quoll\n');
});

it("leaves a log on its disk, if only a link to it is in the package's directory", async () => {
  const machine = await create({ dataLogDir: `${OLD}/log` });
  renameSync(`${machine.root}${OLD}/log`, `${machine.root}/disk`);
  symlinkSync(`${machine.root}/disk`, `${machine.root}${OLD}/log`);
  await expectMoved(machine);
  expect(machine.read('/etc/quoll/zoo.cfg')).toContain('dataLogDir=/disk\n');
  expect(machine.observe()[`file disk/${SEGMENT}`]).toBe(`640 ${OWNERS.quoll} entries`);
});

/** The state after a copy was published, and before its source was removed. */
async function interruptRemoval(machine: DebianMachine, from = OLD): Promise<void> {
  const { root } = machine;
  cpSync(`${root}${from}/quoll`, `${root}/saved`, { recursive: true, preserveTimestamps: true });
  await expectMoved(machine);
  cpSync(`${root}/saved`, `${root}${from}/quoll.moved`, {
    recursive: true,
    preserveTimestamps: true,
  });
  machine.give('zookeeper', `${from}/quoll.moved`);
  rmSync(`${machine.programs}/quoll.active`);
  machine.setState('calls');
}

/** What a start of quoll.service with the sample configuration leaves. */
function writeEmptyTree(machine: DebianMachine, directory = NEW): void {
  if (directory === NEW) machine.write(`${NEW}/quoll/superblock.0`, 'empty tree');
  machine.write(`${directory}/${SEGMENT}`, 'nothing');
  machine.give('quoll', NEW);
}

function moveAway(machine: DebianMachine, path: string): void {
  renameSync(machine.root + path, `${machine.root}${path}.away`);
}

const COPIED: Layout = { isOnOtherFileSystem: true };

it('finishes the removal of a source of which only a part is left', async () => {
  const machine = await create(COPIED);
  await interruptRemoval(machine);
  rmSync(`${machine.root}${OLD}/quoll.moved/superblock.0`);
  machine.write(`${OLD}/quoll.moved/lock-1-1-1.1`, 'a renewed lease');
  await expectMoved(machine);
  expect(existsSync(`${machine.root}${OLD}/quoll.moved`)).toBe(false);
});

type Prepare = (machine: DebianMachine) => unknown;
type Refusal = [what: string, code: number, RegExp, Prepare, Layout?];

async function expectRefusal(...[, code, message, prepare, layout]: Refusal): Promise<void> {
  const machine = await create(layout);
  await prepare(machine);
  const before = machine.observe();
  expect(await move(machine)).toEqual({ code, text: expect.stringMatching(message) });
  expect(machine.observe()).toEqual(before);
  expect(machine.calls().filter((call) => call !== 'safe-to-stop')).toEqual([]);
}

it.each<Refusal>([
  ['an unsafe stop', 4, /refused/, (m) => m.setState('safe-to-stop.fails')],
  ['a running unit', 3, /already running/, (m) => m.setState('quoll.active')],
  ['other data', 3, /both/, (m) => m.write('/var/lib/quoll/quoll/superblock.0', 'other')],
  [
    'an unfinished take-over',
    3,
    /not taken over/,
    (m) => writeFence(new NodeDisk(), m.root + OLD, 'pending'),
  ],
  ['a wrong dataLogDir', 3, /Check dataLogDir/, (m) => addLine(m, 'dataLogDir=/srv')],
  ['a relative path', 2, /relative/, (m) => addLine(m, 'dataLogDir=log')],
  ['a link in the data', 3, /a link/, (m) => symlinkSync('log', `${m.root}${OLD}/quoll/link`)],
  ['a missing target', 3, /mount/, (m) => rmSync(`${m.root}/var/lib/quoll`, { recursive: true })],
  [
    'a file that a purge would delete',
    2,
    /zookeeper\/key does not move/,
    (m) => {
      m.write(`${OLD}/key`, '');
      addLine(m, `ssl.keyStore.location=${OLD}/key`);
    },
  ],
  [
    'a copy whose target has gone',
    3,
    /cannot continue/,
    (m) => renameSync(`${m.root}${OLD}/quoll`, `${m.root}${OLD}/quoll.moved`),
  ],
  [
    'another tree in place of the copy',
    3,
    /cannot continue/,
    async (m) => {
      await interruptRemoval(m);
      moveAway(m, `${NEW}/quoll`);
      writeEmptyTree(m);
    },
    COPIED,
  ],
  [
    'another log in place of the copy',
    3,
    /cannot continue/,
    async (m) => {
      await interruptRemoval(m, `${OLD}/log`);
      moveAway(m, `${NEW}/log`);
      writeEmptyTree(m, `${NEW}/log`);
    },
    { ...COPIED, dataLogDir: `${OLD}/log` },
  ],
  [
    'a copy whose files were replaced',
    3,
    /cannot continue/,
    (m) => interruptRemoval(m).then(() => writeEmptyTree(m)),
    COPIED,
  ],
  [
    'a copy that was never verified',
    3,
    /cannot continue/,
    (m) => {
      renameSync(`${m.root}${OLD}/quoll`, `${m.root}${OLD}/quoll.moved`);
      m.write(`${NEW}/quoll.copying/superblock.0`, 'super');
    },
  ],
  [
    'a unit that runs before the move has ended',
    3,
    /already running/,
    (m) => interruptRemoval(m).then(() => m.setState('quoll.active')),
    COPIED,
  ],
  [
    'a missing source beside an empty tree',
    3,
    /did not move/,
    (m) => {
      moveAway(m, `${OLD}/quoll`);
      writeEmptyTree(m);
    },
  ],
  [
    'an empty tree in place of the moved one',
    3,
    /did not move/,
    async (m) => {
      await expectMoved(m);
      m.setState('calls');
      moveAway(m, `${NEW}/quoll`);
      writeEmptyTree(m);
    },
  ],
  ['a log below /usr', 2, /read-only/, () => {}, { dataLogDir: '/usr/local/log' }],
  [
    'a link to a log in /home',
    2,
    /hides/,
    (m) => {
      renameSync(`${m.root}/srv`, `${m.root}/home`);
      symlinkSync('home', `${m.root}/srv`);
    },
    { dataLogDir: '/srv/log' },
  ],
  [
    'a link to a key in /home',
    2,
    /hides/,
    (m) => {
      m.write('/home/key', '');
      symlinkSync('home/key', `${m.root}/key`);
      addLine(m, 'ssl.keyStore.location=/key');
    },
  ],
  [
    'a dataDir inside a dataLogDir that stays',
    3,
    /inside dataLogDir/,
    (m) => {
      renameSync(m.root + OLD, `${m.root}/srv/data`);
      addLine(m, 'dataDir=/srv/data');
    },
    { dataLogDir: '/srv' },
  ],
  [
    'a server outside the unit',
    3,
    /locked by process/,
    async (m) => {
      rmSync(`${m.programs}/quoll-take-over.active`);
      const lock = await new NodeDisk().lock(`${m.root}${OLD}/quoll`);
      onTestFinished(() => lock.release());
    },
  ],
])('refuses %s, and changes nothing', expectRefusal);

it.each(['environment', 'java.env'])('refuses %s if it sources a file', async (name) => {
  const machine = await create();
  machine.write(`${CONF}/${name}`, '. /srv/login.sh\n');
  // The unit has none of the variables of the operator's shell.
  const shell = { QUOLL_SCRIPTS_SOURCED: 'true', ZOOCFGDIR: `${machine.root}/srv` };
  for (const [variable, value] of Object.entries(shell)) vi.stubEnv(variable, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const before = machine.observe();
  const text = expect.stringMatching(/:1: the script sources a file.*with those settings$/m);
  expect(await move(machine)).toEqual({ code: 2, text });
  expect(machine.observe()).toEqual(before);
});

it('refuses a copy that does not fit', async () => {
  const machine = await create({ isOnOtherFileSystem: true });
  // Even without the check, the copy must not fill this machine's disk.
  machine.setState('safe-to-stop.fails');
  const { blocks, bsize } = statfsSync(machine.root);
  truncateSync(`${machine.root}${OLD}/${SEGMENT}`, blocks * bsize);
  expect(await move(machine)).toEqual({ code: 3, text: expect.stringMatching(/the copy needs/) });
  expect(machine.calls()).toEqual([]);
});

describe.runIf(IS_ROOT)('as root', () => {
  it.each<Refusal>([
    ["another user's file", 3, /another user/, (m) => m.write(`${OLD}/quoll/file`, '')],
    [
      'a key that only ZooKeeper can read',
      2,
      /\/key, which the user quoll cannot read/,
      (m) => {
        m.write('/key', '', 0o600);
        m.give('zookeeper', '/key');
        addLine(m, 'ssl.keyStore.location=/key');
      },
    ],
    ...['/srv/log', '/srv/log/version-2'].map(
      (path): Refusal => [
        `${path} if only ZooKeeper's group can use it`,
        2,
        /the user quoll cannot/,
        (m) => {
          chownSync(m.root + path, 0, statSync(m.root + path).gid);
          chmodSync(m.root + path, 0o770);
        },
        { dataLogDir: '/srv/log' },
      ],
    ),
  ])('refuses %s', expectRefusal);

  it("neither copies nor replaces root's file behind a link", async () => {
    const machine = await create();
    const { root } = machine;
    machine.write('/private', 'of root', 0o600);
    machine.write('/public', 'of root');
    symlinkSync(`${root}/private`, `${root}${CONF}/link`);
    symlinkSync(`${root}/public`, `${root}/var/lib/quoll/myid`);
    expect(await expectMoved(machine)).toMatch(/not copied.*link/);
    expect(existsSync(`${root}/etc/quoll/link`)).toBe(false);
    expect(machine.observe()['file public']).toBe('644 0:0 of root');
  });

  it('gives a newly mounted volume to the server, but not its content', async () => {
    const machine = await create();
    const target = `${machine.root}/var/lib/quoll`;
    mkdirSync(`${target}/lost+found`, 0o700);
    chownSync(target, 0, 0);
    chmodSync(target, 0o755);
    await expectMoved(machine);
    expect(machine.observe()).toMatchObject({
      'file var/lib/quoll': `755 ${OWNERS.quoll} `,
      'file var/lib/quoll/lost+found': '700 0:0 ',
    });
  });
});
