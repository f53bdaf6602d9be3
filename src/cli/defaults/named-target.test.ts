import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join, relative } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts, newDirectory } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import { silentLogger } from '../../common/io/logger.ts';
import { startServer } from '../../entry/server.ts';
import { encodeOperatorRequest } from '../../server/port/accept/operator-request.ts';
import { fileQuestion } from '../../server/runtime/file-identity.ts';
import { localAccessPath } from '../../server/runtime/local-access.ts';
import { createCertificates } from '../configuration/certs.ts';
import { fingerprintOf, withFingerprint } from '../configuration/fingerprint.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { askWord } from '../connection/ask-word.ts';
import { loadDialer } from '../connection/load.ts';
import { parseServer } from '../connection/server-address.ts';
import { createProgram } from '../program.ts';
import { runProgram } from '../run-program.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { Kept } from '../terminal.test-helper.ts';
import { isOtherServer } from './local-server.ts';
import { leafCommands } from './options.ts';

afterEach(() => vi.unstubAllEnvs());

const REFUSED = { code: 2, err: expect.stringContaining('started from another file') };
const load = (file: string) => loadProcessConfig(file, { definitions: [], flags: [] });
const serverLines = (hosts: string) =>
  hosts.split(' ').map((host, i) => `server.${i + 1}=${host}:2888:3888`);
const STAGING = serverLines('127.0.0.11 127.0.0.12 127.0.0.13');
const quoll = (line: string, file: string) => runWithStdio([...line.split(' '), '--config', file]);

function configFile(lines: string[], directory = newDirectory()): string {
  const file = join(directory, 'zoo.cfg');
  writeFileSync(file, lines.join('\n'));
  return file;
}

/** An ensemble of one with the znode /orders. `shared` is what a template gives all ensembles. */
async function production(more: string[] = [], { hasFile = true, key = 'clientPort' } = {}) {
  const dataDir = newDirectory();
  writeFileSync(join(dataDir, 'myid'), '1');
  const [port, quorum, gossip] = await freePorts(3);
  const shared = [`dataDir=${escapePath(dataDir)}`, `${key}=${port}`, ...more];
  const own = [`server.1=127.0.0.1:${quorum}:${gossip}`, 'standaloneEnabled=false'];
  const file = configFile([...shared, ...own, `${key}Address=127.0.0.1`]);
  const { config } = withFingerprint(load(file), hasFile ? file : undefined);
  const server = await startServer(config, { logger: silentLogger });
  onTestFinished(() => server.close());
  await server.serving();
  expect(await quoll('create /orders x', file)).toMatchObject({ code: 0 });
  return { server, file, shared, dataDir, address: `127.0.0.1:${port}` };
}

/** Runs a command whose action only prints `advice`. */
async function withoutAction(line: string, advice = '') {
  const kept = new Kept();
  let options: Record<string, unknown> = {};
  const code = await runProgram(kept.terminal, line.split(' '), (terminal, setExitCode) => {
    const program = createProgram({ terminal, setExitCode });
    for (const command of leafCommands(program)) {
      command.action(() => {
        options = command.opts();
        terminal.err(advice);
      });
    }
    return program;
  });
  return { code, options, err: kept.err };
}

describe("another ensemble's file", () => {
  it.each(['*', 'srvr'])('is refused by a server that allows the words %s', async (words) => {
    const { server, file, shared } = await production([`4lw.commands.whitelist=${words}`]);
    const staging = configFile([...shared, ...STAGING]);
    expect(await quoll('rm /orders', staging)).toMatchObject(REFUSED);
    expect((await quoll('exists /orders', file)).code).toBe(0);
    await server.close();
    for (const line of ['log', 'check', 'restore a.qsnap'])
      expect(await quoll(line, staging)).toMatchObject(REFUSED);
    expect((await quoll('log', file)).out).toContain('/orders');
  });

  it.each(['*', 'srvr'])('is refused if it shares only the port; words %s', async (words) => {
    const { shared } = await production([`4lw.commands.whitelist=${words}`]);
    const staging = configFile(['dataDir=/absent', shared[1]]);
    expect(await quoll('rm /orders', staging)).toMatchObject(REFUSED);
  });

  it('is refused without the token and without hlth, and learns only that', async () => {
    const { shared, dataDir, file, address } = await production(['4lw.commands.whitelist=srvr']);
    rmSync(localAccessPath(dataDir));
    const staging = configFile([...shared, ...STAGING]);
    expect(await quoll('rm /orders', staging)).toMatchObject(REFUSED);
    expect((await quoll('exists /orders', file)).code).toBe(0);
    const question = encodeOperatorRequest(fileQuestion({ checksums: ['1'], directory: null }));
    const answer = await askWord(await loadDialer({}), parseServer(address), question);
    expect(answer).toBe('{"result":false}');
  });

  it.each([true, false])('sends no token to its host; started from a file: %s', async (hasFile) => {
    const { shared } = await production([], { hasFile });
    // The action is replaced, so nothing connects to this address.
    vi.stubEnv('QUOLL_CONFIG', configFile([...shared, ...STAGING, 'clientPortAddress=192.0.2.1']));
    const { options } = await withoutAction('recover');
    expect([options.server, options.dataDir]).toEqual([expect.stringMatching(/^192/), undefined]);
  });

  it.each([
    ['a b c', 'x y z', true],
    ['0.0.0.0 b c', '0.0.0.0 y z', true],
    ['localhost b c', 'localhost y z', true],
    ['0.0.0.0 b c', 'a 0.0.0.0 c', false],
    ['behind-nat b c', 'public B C', false],
  ])('of the hosts "%s" and "%s": %s', (started, named, expected) => {
    const [first, second] = [started, named].map((hosts) => configFile(serverLines(hosts)));
    const found = fingerprintOf(first, load(first).settings);
    expect(isOtherServer(found, second, load(second).settings)).toBe(expected);
  });
});

describe("a host's file for a server in a container", () => {
  it('authorizes if it names the volume of a standalone server', async () => {
    const { shared } = await production(['4lw.commands.whitelist=srvr']);
    expect(await quoll('sessions', configFile(shared))).toMatchObject({ code: 0 });
  });

  it.each([
    ['another path', 'localhost', [], false],
    ['another path', 'a b c', [], false],
    ['another path', 'a b c', STAGING, true],
    ['the same path', 'a b c', [], true],
    ['another volume', 'localhost', [], true],
  ])('with %s, for the hosts "%s" and the lines %j: refused %s', (kind, hosts, lines, expected) => {
    const parent = newDirectory();
    const [inside, outside] = [join(parent, 'inside'), join(parent, 'outside')];
    mkdirSync(inside);
    writeFileSync(join(inside, 'myid'), '1');
    const file = configFile([
      `dataDir=${escapePath(inside)}`,
      ...serverLines(hosts),
      'clientPort=1',
    ]);
    const found = withFingerprint(load(file), file).config.fingerprint;
    // A rename keeps the inode, as a mount does.
    if (kind === 'another path') renameSync(inside, outside);
    else mkdirSync(outside);
    const dataDir = kind === 'the same path' ? inside : outside;
    const named = configFile([`dataDir=${escapePath(dataDir)}`, ...lines]);
    expect(isOtherServer(found, named, load(named).settings)).toBe(expected);
  });
});

it.each([true, false])(
  'a copied or edited file authorizes; started from a file: %s',
  async (hasFile) => {
    const { file, shared, dataDir } = await production([], { hasFile });
    const copy = configFile([readFileSync(file, 'utf8')]);
    writeFileSync(file, [...shared, ...STAGING].join('\n'));
    for (const one of [copy, file]) expect(await quoll('sessions', one)).toMatchObject({ code: 0 });
    expect(readFileSync(localAccessPath(dataDir), 'utf8')).toMatch(/^.+\n.+\n$/);
  },
);

it('tells a data directory that the user cannot read from a deleted one', async (context) => {
  const dataDir = newDirectory();
  const file = configFile([`dataDir=${escapePath(dataDir)}`, 'clientPort=1', ...STAGING]);
  expect((await quoll('ls /', file)).err).toMatch(/create it .* has vanished/);
  writeFileSync(join(dataDir, 'myid'), '1');
  chmodSync(dataDir, 0);
  onTestFinished(() => chmodSync(dataDir, 0o700));
  context.skip(existsSync(join(dataDir, 'myid')), 'file modes do not restrict this user');
  const { code, err } = await quoll('ls /', file);
  expect(code).toBe(2);
  expect(err).toContain("run this as the server's user");
  expect(err).not.toMatch(/create it|has vanished/);
});

it('takes TLS from the file behind NAT and without myid, unless QUOLL_TLS=false', async () => {
  const dir = newDirectory();
  const request = { dir, servers: [['127.0.0.7']], clients: [], days: 1, renew: false };
  await createCertificates(request, () => {});
  const stores = [
    `ssl.keyStore.location=${escapePath(join(dir, 'server-1.pem'))}`,
    `ssl.trustStore.location=${escapePath(join(dir, 'ca.pem'))}`,
  ];
  const { file, address } = await production(stores, { key: 'secureClientPort' });
  expect(await quoll('sessions', file)).toMatchObject({ code: 0 });
  const lost = configFile(['dataDir=/absent', ...stores, ...STAGING.map((one) => `${one};;2281`)]);
  const srvr = (name: string) =>
    quoll(`4lw srvr --server ${address} --tls-server-name ${name}`, lost);
  expect(await srvr('127.0.0.7')).toMatchObject({ code: 0 });
  expect((await srvr('127.0.0.8')).err).toContain('does not match');
  const plain = await production();
  vi.stubEnv('QUOLL_TLS', 'false');
  expect(await quoll(`exists /orders --server ${plain.address}`, lost)).toMatchObject({ code: 0 });
  expect((await quoll('ls /', file)).err).toContain('has only a TLS port');
});

it.for([
  ['dataDir', 'log'],
  ['dataDir', 'ls /'],
  ['dataDir', 'preflight'],
  ['dataDir', 'cutover'],
  ['dataDir', 'cancel-take-over'],
  ['dataLogDir', 'check'],
  ['quoll.archive.url', 'archive list'],
])('a relative %s that also exists beside the file stops "%s"', async ([key, line]) => {
  const path = relative('.', import.meta.dirname);
  const directory = newDirectory();
  mkdirSync(join(directory, path), { recursive: true });
  const lines = ['dataDir=/absent', 'clientPort=0', `${key}=${escapePath(path)}`];
  const file = configFile(lines, directory);
  expect(await quoll(line, file)).toMatchObject({ code: 2, err: expect.stringMatching(/beside/) });
  expect((await quoll('config', file)).code).toBe(0);
});

it.each([
  ['check', 'restore URL --into DATADIR', 'restore FILE'],
  ['check', 'log URL', 'log URL FILE'],
  ['status --server b:1', 'undo --release /a', 'undo --release /a --server b:1 FILE'],
  ['status --server b:1', 'explain no-quorum', 'explain no-quorum --server b:1 FILE'],
  ['status --server b:1', 'recover DIR --into NEW', 'recover DIR --into NEW'],
  ['status --server b:1', 'archive remove URL --history ID', 'archive remove URL --history ID'],
  ['cp /a b:1/a --server a:1', 'undo --release /a', 'undo --release /a --server b:1 FILE'],
  ['status --server b:1', "rm '/a --server '\\\"", "rm '/a --server '\\\" --server b:1 FILE"],
  ['check', "rm '/a --into DATADIR b'", "rm '/a --into DATADIR b' FILE"],
  ['explain --server b:1', 'recover', 'recover --server b:1 FILE'],
  ['recover --data-dir /b', 'resolve', 'resolve --data-dir /b FILE'],
  ['restore /b', 'archive list', 'archive list URL'],
  ['restore /b', 'tenants show', 'tenants show FILE'],
  ['check /b', 'undo /a', 'undo /a --server HOST:PORT FILE'],
])('"%s" prints "%s" as "%s"', async (line, advice, expected) => {
  const file = configFile(['dataDir=/absent', 'quoll.archive.url=/archive']);
  vi.stubEnv('QUOLL_CONFIG', file);
  const { err } = await withoutAction(line, `"quoll ${advice}"`);
  expect(err).toContain(`"quoll ${expected.replace('FILE', `--config ${shellWord(file)}`)}"`);
});

it('quoll serve says that it ignores QUOLL_CONFIG, unless that is its file', async () => {
  const file = configFile(['tickTime=invalid']);
  vi.stubEnv('QUOLL_CONFIG', file);
  expect((await runWithStdio(['serve', '-DtickTime=invalid'])).err).toMatch(
    /QUOLL_CONFIG.*ignores/,
  );
  expect((await runWithStdio(['serve', file])).err).not.toContain('QUOLL_CONFIG');
});
