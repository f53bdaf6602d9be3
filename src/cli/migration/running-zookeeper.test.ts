import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { skipUnlessLinux } from '../../common/base/platform.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { ran } from '../terminal.test-helper.ts';
import { runPreflight } from './preflight.ts';

const MAIN = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
const PROVIDER = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider';
const JAAS = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };';
const SKIP_ACL = '-Dzookeeper.skipACL=yes';
const READY = { code: 0, err: '' };

beforeEach((context) => skipUnlessLinux(context, '/proc'));

/** ZooKeeper's files, beside a directory that stands in for /proc. */
async function machine(value = '') {
  const root = mkdtempSync(join(tmpdir(), 'quoll-running-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
    return join(root, name);
  };
  const history = new TransactionLogBuilder();
  history.create('/app', value);
  await writeFiles(new NodeDisk(), `${root}/version-2`, history.files());
  const file = write(
    'zoo.cfg',
    `dataDir=${root}\nclientPort=2181\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\nautopurge.purgeInterval=1\n`,
  );
  const addProcess = (pid: number, words: string[], environment: string | null = '') => {
    write(`proc/${pid}/cmdline`, `${words.join('\0')}\0`);
    if (environment !== null) write(`proc/${pid}/environ`, environment);
    symlinkSync(root, `${root}/proc/${pid}/cwd`);
  };
  return {
    root,
    write,
    addProcess,
    start: (options: string[], environment?: string | null) =>
      addProcess(7, ['/usr/bin/java', ...options, MAIN, 'zoo.cfg'], environment),
    paste: (advice: string) => appendFileSync(file, advice.match(/^ {2}.*\n/gm)?.join('') ?? ''),
    preflight: (definitions: string[] = [], conf = '') => {
      const host = {
        procDirectory: `${root}/proc`,
        askConf: async () => conf,
        askSrvr: async () => 'Zookeeper version: 3.9.5',
      };
      const loaded = loadProcessConfig(file, { flags: [], definitions });
      return ran((terminal) => runPreflight(loaded, terminal, [], false, host));
    },
  };
}

const result = (code: number, text: RegExp) => ({ code, err: expect.stringMatching(text) });

it('fails beside a JVM that requires SASL, and passes once its lines are pasted', async () => {
  const { write, start, preflight, paste } = await machine();
  write('a\\b é.conf', JAAS);
  start([
    '-Djava.security.auth.login.config=a\\b é.conf',
    '-Dzookeeper.sessionRequireClientSASLAuth=true',
    `-Dzookeeper.authProvider.1=${PROVIDER}`,
    '-Djute.maxbuffer=0x400000',
  ]);
  const first = await preflight();
  expect(first).toMatchObject(result(2, /error: .*SASLAuth=true.*warning: .*jute.maxbuffer=/s));
  paste(first.err);
  expect(await preflight()).toMatchObject({ code: 0, err: expect.not.stringMatching(/warning/) });
});

it("accepts the options of ZooKeeper's own scripts, and settings that mean the same", async () => {
  const { write, start, preflight } = await machine();
  start([
    '-Dzookeeper.log.dir=logs',
    '-Dzookeeper.root.logger=INFO,CONSOLE',
    '-Dzookeeper.jmx.log4j.disable=true',
    '-Dcom.sun.management.jmxremote',
    '-Dzookeeper.skipACL=no',
    `-Djava.security.auth.login.config=file:${write('jaas.conf', JAAS)}`,
    `-Dzookeeper.authProvider.1=${PROVIDER}`,
  ]);
  const copy = `java.security.auth.login.config=${write('copy.conf', JAAS)}`;
  expect(await preflight([copy, `authProvider.sasl=${PROVIDER}`])).toMatchObject(READY);
});

it('names a secret without its value, and does not pass until it is set', async () => {
  const { start, preflight, paste } = await machine();
  const digest = 'DigestAuthenticationProvider.superDigest=super:hidden';
  start([`-Dzookeeper.${digest}`, '-Dzookeeper.ssl.keyStore.password=hidden']);
  const { out, err } = await preflight();
  expect(out + err).not.toContain('hidden');
  paste(err);
  expect(await preflight()).toMatchObject(result(2, /superDigest.*keyStore.password/s));
  expect(await preflight([digest])).toMatchObject({ code: 0 });
});

it.each([
  ['a variable of the JVM', [], `A=b\0JAVA_TOOL_OPTIONS=-Xmx1g ${SKIP_ACL}\0`, /skipACL=yes/],
  ['an argument file', ['@options'], '', /skipACL=yes/],
  ['an unsupported protection', ['-Dzookeeper.ssl.ocsp=true'], '', /ssl.ocsp=true/],
  ['an unknown protection', ['-Dzookeeper.ssl.future=x'], '', /cannot apply: \S+future\./],
])('fails for %s', async (_, options, environment, message) => {
  const { write, start, preflight } = await machine();
  write('options', `# ZooKeeper's options\n"${SKIP_ACL}"\n`);
  start(options, environment);
  expect(await preflight()).toMatchObject(result(2, message));
});

it('fails if only Quoll would skip ACLs or open a plaintext port', async () => {
  const { root, write, addProcess, preflight } = await machine();
  addProcess(7, ['java', MAIN, write('tls.cfg', `dataDir=${root}\nsecureClientPort=2281`)]);
  expect(await preflight(['skipACL=yes'])).toMatchObject(
    result(2, /Remove clientPort from .*zoo.cfg:2.*Remove skipACL from -D/s),
  );
});

it('hides a password that wrong quotes have joined to another option', async () => {
  const { start, preflight } = await machine();
  start(['-Dzookeeper.superUser=ops -Dzookeeper.ssl.keyStore.password=hidden']);
  const found = await preflight();
  expect(found).toMatchObject(result(2, /superUser/));
  expect(found.err).not.toContain('hidden');
});

it('fails if a line contradicts an option, unless ZooKeeper has read the line', async () => {
  const { write, start, preflight, paste } = await machine();
  start([SKIP_ACL]);
  paste('  skipACL=no\n');
  const startAt = (seconds: number) =>
    write('proc/7/stat', `7 (java) S ${'0 '.repeat(18)}${Math.round(seconds * 100)} 0`);
  startAt(0);
  expect(await preflight()).toMatchObject(result(2, /skipACL.*changed after ZooKeeper started/));
  startAt(uptime() + 60);
  expect(await preflight()).toMatchObject(result(0, /zoo.cfg:6 and the JVM options.*skipACL/));
});

it('ignores wrappers and the servers of other directories, and says what it has not checked', async () => {
  const { write, addProcess, start, preflight } = await machine();
  addProcess(1, ['sudo', 'java', SKIP_ACL, MAIN, 'zoo.cfg']);
  addProcess(2, ['java', SKIP_ACL, MAIN, write('other/zoo.cfg', 'dataDir=other')]);
  expect(await preflight()).toMatchObject(result(0, /not checked.*no visible process/));
  start([], null);
  expect(await preflight()).toMatchObject(result(0, /not checked.*cannot read its environment/));
});

it('compares the reply to conf', async () => {
  const { root, start, preflight } = await machine();
  start([]);
  const same = `secureClientPort=-1\ndataDir=${root}/version-2\ntickTime=3000\n`;
  expect(await preflight([], same)).toMatchObject(READY);
  expect(await preflight([], 'secureClientPort=2281')).toMatchObject(result(2, /Port=2281/));
  expect(await preflight([], 'tickTime=500\ndataLogDir=/new/version-2')).toMatchObject(
    result(0, /tickTime=500.*writes to \/new/s),
  );
});

it('fails for a znode above jute.maxbuffer until the advised line is pasted', async () => {
  const { preflight, paste } = await machine('x'.repeat(1_100_000));
  const first = await preflight();
  expect(first).toMatchObject(result(2, /a znode has 1100000 bytes/));
  paste(first.err);
  expect(await preflight()).toMatchObject({ code: 0 });
});
