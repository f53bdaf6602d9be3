/** The other ensemble is a relay to the same server, which records what it is sent. */

import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { relative } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { propertyLine } from '../../common/base/properties.ts';
import type { CommandContext } from '../command.ts';
import { createCertificates } from '../configuration/certs.ts';
import { fullName, hasOption, leafCommands } from '../defaults/options.ts';
import { createProgram } from '../program.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const PASSWORD = 'of-production';
const AUTH = `digest:app:${PASSWORD}`;
const dir = newDirectory();
await createCertificates(
  { dir, servers: [['127.0.0.1']], clients: ['alice'], days: 9, renew: false },
  () => {},
);
const file = (name: string, text: string) => {
  writeFileSync(`${dir}/${name}`, text);
  return `${dir}/${name}`;
};
const jaas = file(
  'jaas',
  'Server { M required user_bob="pw"; }; Client { M required username=bob password=pw; };',
);
const run = await TestRun.start([
  'client.portUnification=true',
  'ssl.clientAuth=want',
  propertyLine('ssl.keyStore.location', `${dir}/server-1.pem`),
  propertyLine('ssl.trustStore.location', `${dir}/ca.pem`),
  propertyLine('java.security.auth.login.config', jaas),
]);
let received = '';
const relay = createServer((client) => {
  const server = createConnection(run.server.port, '127.0.0.1');
  client.on('data', (bytes) => {
    received += bytes.toString('latin1');
  });
  client.on('error', () => server.destroy()).pipe(server);
  server.on('error', () => client.destroy()).pipe(client);
});
await once(relay.listen(0, '127.0.0.1'), 'listening');
const home = `127.0.0.1:${run.server.port}`;
const other = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
const dump = `${dir}/app.json`;
const quoll = (line: string, input = '') =>
  runWithStdio(
    line
      .split(' ')
      .map((word) => word.replace(/^(file:)?FILE$/, (_, prefix = '') => prefix + dump)),
    { input },
  );
await quoll(`create /app v --server ${home}`);
await quoll(`create /private v --acl auth::cdrwa --server ${home} --auth ${AUTH}`);
await quoll(`dump /app FILE --server ${home}`);

beforeEach(() => {
  received = '';
  vi.stubEnv('QUOLL_SERVER', home);
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(async () => {
  relay.close();
  await run.end();
  rmSync(dir, { recursive: true });
});

const commands = leafCommands(createProgram({ terminal: {} } as CommandContext)).filter((one) =>
  hasOption(one, 'auth'),
);

it('no operand of any command takes a password from a variable to another host', async () => {
  vi.stubEnv('QUOLL_AUTH', AUTH);
  const connecting: string[] = [];
  for (const command of commands) {
    const names = command.registeredArguments.map((one) => one.name());
    for (const name of names) {
      const usuals = command.name() === 'diff' ? ['file:FILE'] : [];
      for (const usual of names.length > 1 ? ['/app', `${home}/app`, ...usuals] : ['/app']) {
        const fill = (one: string) => (one === 'file' ? 'FILE' : usual);
        const operands = names.map((one) => (one === name ? `${other}/app` : fill(one)));
        received = '';
        await quoll([fullName(command), ...operands].join(' '));
        expect(received, `${fullName(command)} ${name}`).not.toContain(PASSWORD);
        if (received !== '') connecting.push(`${fullName(command)} ${name}`);
      }
    }
  }
  expect([...new Set(connecting)]).toEqual([
    'cp source',
    'cp destination',
    'mv source',
    'mv destination',
    'dump path',
    'load path',
    'diff left',
    'diff right',
  ]);
}, 120_000);

it('no option but --server names a host', () => {
  const flags = commands.flatMap(({ options }) => options.map((option) => option.flags));
  const withHost = flags.filter((one) => /<[^>]*(host|address|server)/.test(one));
  expect([...new Set(withHost.map((one) => one.split(' ')[0]))]).toEqual(['--server']);
});

it.each([
  ['dump OTHER/private', '--auth'],
  ['load FILE OTHER/private/a', '--auth'],
  ['diff file:FILE OTHER/private', '--to-auth'],
  ['diff OTHER/private HOME/private', '--auth'],
  ['cp OTHER/private HOME/copy', '--auth'],
  ['cp HOME/app OTHER/private/b', '--to-auth'],
])('%s names %s, and works with it', async (form, option) => {
  vi.stubEnv('QUOLL_AUTH', AUTH);
  const line = form.replace('OTHER', other).replace('HOME', home);
  expect((await quoll(line)).err).toContain(
    `${other} got no credentials; pass its own with ${option},`,
  );
  expect(received).not.toContain(PASSWORD);
  expect((await quoll(`${line} ${option} ${AUTH}`)).err).not.toContain('error');
});

it.each([
  [{ QUOLL_AUTH: AUTH }, 'digest: app'],
  [{ QUOLL_AUTH_FILE: file('auth', AUTH) }, 'digest: app'],
  [{ QUOLL_SASL_USER: 'bob', QUOLL_SASL_PASSWORD: 'pw' }, 'sasl: bob'],
  [{ QUOLL_JAAS: jaas }, 'sasl: bob'],
  [{ QUOLL_TLS_CA: `${dir}/ca.pem`, QUOLL_TLS_CERT: `${dir}/client-alice.pem` }, 'x509: CN=alice'],
  // As in zkCli.sh, a space would end this flag, and the temporary directory may have one.
  [
    { QUOLL_CLIENT_JVMFLAGS: `-Djava.security.auth.login.config=${relative('.', jaas)}` },
    'sasl: bob',
  ],
])('the shell logs in with %j only to its own ensemble', async (variables, identity) => {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const script = `whoami\nconnect ${other}\nwhoami\nget /private\nconnect ${home}\nwhoami\n`;
  const logins = (out: string) =>
    out
      .split('Auth scheme')
      .slice(1)
      .map((part) => part.includes(identity));
  const { out, err } = await quoll('shell', script);
  expect(logins(out)).toEqual([true, false, true]);
  expect(err).toMatch(/Insufficient permission.*\n.*addauth, or start another shell with --server/);
});

it('a command in the shell, and completion, send no password to another host', async () => {
  vi.stubEnv('QUOLL_AUTH', AUTH);
  expect((await quoll('shell', `dump ${other}/private\n`)).err).toContain('outside the shell');
  const complete = (path: string) =>
    runWithStdio(['completion', '--', 'fish', `quoll dump ${path}`]);
  expect((await complete(`${other}/pri`)).out).toContain('/private');
  expect(received).not.toContain(PASSWORD);
});

it('a command in the shell does not send the password without the TLS of the shell', async () => {
  vi.stubEnv('QUOLL_SERVER', other);
  vi.stubEnv('QUOLL_AUTH', AUTH);
  vi.stubEnv('QUOLL_TLS_CA', `${dir}/ca.pem`);
  await quoll('shell', `diff /app ${other}/app\ndiff ${other}/app /app\n`);
  expect(received.includes(PASSWORD)).toBe(false);
});

it.each([
  `cp HOME/app --auth ${AUTH} OTHER/pri`,
  `cp HOME/app --auth ${AUTH} --to-plain /pri`,
  `get --config CONFIG --auth ${AUTH} /pri`,
])('completion of "%s" sends QUOLL_SERVER no password of another ensemble', async (form) => {
  vi.stubEnv('QUOLL_SERVER', other);
  const config = file('zoo.cfg', `dataDir=/absent\nclientPort=${run.server.port}\n`);
  const line = form.replace('HOME', home).replace('OTHER', other);
  const typed = `quoll ${line.replace('CONFIG', `'${config}'`)}`;
  expect((await runWithStdio(['completion', '--', 'fish', typed])).out).toContain('/private');
  expect(received.includes(PASSWORD)).toBe(false);
});

it('the credentials belong to --config before QUOLL_SERVER, and to --server before both', async () => {
  vi.stubEnv('QUOLL_AUTH', AUTH);
  vi.stubEnv('QUOLL_SERVER', other);
  const config = file('zoo.cfg', `dataDir=/absent\nclientPort=${run.server.port}\n`);
  const code = async (options: string, servers: string) =>
    (await runWithStdio(['dump', `${servers}/private`, '--config', config, ...options.split(' ')]))
      .code;
  expect([await code('--plain', home), await code('--plain', other)]).toEqual([0, 1]);
  expect(received).not.toContain(PASSWORD);
  const named = `--server ${other}`;
  expect([await code(named, home), await code(named, other)]).toEqual([1, 0]);
});

it('without a named ensemble, the only operand gets the credentials', async () => {
  vi.stubEnv('QUOLL_AUTH', AUTH);
  vi.stubEnv('QUOLL_SERVER', undefined);
  expect((await quoll(`dump ${other}/private`)).code).toBe(0);
});
