import {
  chownSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { newDirectory } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import { createCertificates } from '../configuration/certs.ts';
import { createProgram } from '../program.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';
import { leafCommands } from './options.ts';

afterEach(() => vi.unstubAllEnvs());

function configFile(...lines: string[]): string {
  const file = join(newDirectory(), 'zoo.cfg');
  writeFileSync(file, `\ufeff${lines.join('\r\n')}`);
  return file;
}

/** The operands and options that the action of a command gets. */
async function argumentsOf(line: string, ...more: string[]) {
  const program = createProgram({ terminal: new Kept().terminal, setExitCode: () => {} });
  let result: Record<string, unknown> = {};
  for (const command of leafCommands(program)) {
    command.action(() => {
      result = { operand: command.processedArgs[0], ...command.opts() };
    });
  }
  await program.parseAsync([...line.split(' '), ...more], { from: 'user' });
  return result;
}

const SERVER = ['dataDir=/d', 'dataLogDir=/l', 'clientPort=2999'];
const ARCHIVE = ['quoll.archive.url=s3://bucket/p', 'quoll.archive.endpoint=http://localhost:9'];
const endpoint = 'http://localhost:9';

it.each([
  ['ls /', { server: 'localhost:2999' }],
  ['shed --percent 5', { server: 'localhost:2999', dataDir: '/d' }],
  ['recover --server other:1', { server: 'other:1', dataDir: undefined }],
  ['recover --data-dir /other', { server: undefined, dataDir: '/other' }],
  ['recover --auth digest:super:x', { server: 'localhost:2999', dataDir: undefined }],
  ['recover --into /new', { operand: '/d', dataLogDir: '/l', server: undefined }],
  ['check', { operand: '/d', dataLogDir: '/l' }],
  ['check /copy', { operand: '/copy', dataLogDir: undefined }],
  ['undo /app', { operand: '/app', from: '/d', dataLogDir: '/l', endpoint: undefined }],
  ['restore', { operand: 's3://bucket/p', into: '/d', endpoint, dataLogDir: undefined }],
  ['restore a.qsnap --into /new', { operand: 'a.qsnap', into: '/new', endpoint: undefined }],
  ['log s3://bucket/p/', { endpoint, dataLogDir: undefined }],
  ['archive list --endpoint http://e', { operand: 's3://bucket/p', endpoint: 'http://e' }],
])('"%s" takes from the file only what it leaves out', async (line, expected) => {
  const found = await argumentsOf(line, '--config', configFile(...SERVER, ...ARCHIVE));
  expect(Object.fromEntries(Object.keys(expected).map((key) => [key, found[key]]))).toEqual(
    expected,
  );
});

it('prefers --config to QUOLL_SERVER, and QUOLL_SERVER to QUOLL_CONFIG', async () => {
  const file = configFile(...SERVER);
  vi.stubEnv('QUOLL_CONFIG', file);
  expect((await argumentsOf('ls /')).server).toBe('localhost:2999');
  vi.stubEnv('QUOLL_SERVER', 'other:1');
  expect((await argumentsOf('ls /')).server).toBe('other:1');
  expect((await argumentsOf('ls / --config', file)).server).toBe('localhost:2999');
});

it('finds the archive although myid was lost with the disk', async () => {
  const file = configFile(...SERVER, ...ARCHIVE, 'server.1=a:1:2', 'server.2=b:1:2');
  expect(await argumentsOf('restore --config', file)).toMatchObject({ into: '/d', endpoint });
});

it.each([
  ['zk1.example', { server: 'localhost:2281', tlsDefaults: { serverName: 'zk1.example' } }],
  ['127.0.0.7', { server: '127.0.0.7:2281' }],
  ['192.0.2.7', { server: 'localhost:2281', tlsDefaults: { serverName: '192.0.2.7' } }],
])('on a server with only TLS, uses its certificate for %s', async (host, expected) => {
  const dir = newDirectory();
  await createCertificates(
    { dir, servers: [[host]], clients: [], days: 1, renew: false },
    () => {},
  );
  const file = configFile(
    'dataDir=/d',
    'secureClientPort=2281',
    `ssl.keyStore.location=${escapePath(join(dir, 'server-1.pem'))}`,
    `ssl.trustStore.location=${escapePath(join(dir, 'ca.pem'))}`,
  );
  const found = await argumentsOf('wait --config', file);
  const tlsDefaults = await found.tlsDefaults();
  expect({ ...found, tlsDefaults }).toMatchObject(expected);
  expect(tlsDefaults).toMatchObject({ ca: expect.any(Array), key: expect.any(String) });
  await createCertificates({ dir, servers: [[host]], clients: [], days: 1, renew: true }, () => {});
  expect((await found.tlsDefaults()).key).not.toBe(tlsDefaults.key);
});

it.each([
  [['check'], 'missing required argument'],
  [['check', '--config='], 'empty value'],
  [['restore', 'a.qsnap', '--config', 'absent.cfg'], 'cannot read the configuration file'],
])('refuses %j', async (args, text) => {
  expect(await runWithStdio(args)).toMatchObject({ code: 2, err: expect.stringContaining(text) });
});

it('repeats the option in the commands that it prints', async () => {
  const file = configFile(...SERVER);
  const { out } = await runWithStdio(['explain', 'no-quorum', '--config', file]);
  expect(out).toContain(`quoll status --config ${shellWord(file)}`);
});

it('does not add the option to a log message that it quotes', async () => {
  const file = configFile(...SERVER);
  const { out } = await runWithStdio(['explain', 'data-set-aside', '--config', file]);
  expect(out).toContain('quoll log DIR --config');
  expect(out).toContain('inspect it with "quoll log", then');
});

it("as root, leaves even an unfinished restore to the directory's owner", async ({ skip }) => {
  skip(process.getuid?.() !== 0, 'only root can change the owner of a file');
  const source = newDirectory();
  const into = join(source, 'data');
  mkdirSync(into);
  chownSync(into, 1234, 1234);
  writeFileSync(join(source, 'empty.qsnap'), '');
  await runWithStdio(['restore', join(source, 'empty.qsnap'), '--into', into]);
  expect(existsSync(join(into, 'quoll'))).toBe(true);
  for (const name of readdirSync(into, { recursive: true }))
    expect(statSync(join(into, String(name))).uid).toBe(1234);
});

it('as root, gives away no linked file and no earlier file of root', async ({ skip }) => {
  skip(process.getuid?.() !== 0, 'only root can change the owner of a file');
  const [opt, data] = [newDirectory(), newDirectory()];
  for (const parent of [opt, data]) mkdirSync(join(parent, 'quoll'));
  const files = ['program', 'linked'].map((name) => join(opt, 'quoll', name));
  for (const file of files) writeFileSync(file, '');
  chownSync(data, 1234, 1234);
  symlinkSync(opt, join(data, 'quoll', 'symbolic'));
  linkSync(files[1], join(data, 'quoll', 'hard'));
  const config = configFile(`dataDir=${escapePath(data)}`);
  for (const into of [opt, data])
    await runWithStdio(['restore', files[0], '--into', into, '--config', config]);
  expect([...files, join(data, 'quoll')].map((path) => statSync(path).uid)).toEqual([0, 0, 1234]);
});
