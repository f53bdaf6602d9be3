import { Command } from 'commander';
import { afterEach, expect, it, vi } from 'vitest';
import { Logins } from './logins.ts';
import { addConnectionOptions, addDestinationOptions } from './options.ts';
import { serversOption } from './servers.ts';

afterEach(() => vi.unstubAllEnvs());

const HOME = { QUOLL_SERVER: 'home:1,home:2/chroot' };
const VARIABLE = { QUOLL_AUTH: 'variable' };
const BOTH = { ...HOME, ...VARIABLE };
const [TYPED, TO, NONE] = ['--auth typed', '--to-auth to', undefined];

function commandWith(line: string, env: Record<string, string>): Command {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const command = addConnectionOptions(new Command().addOption(serversOption()));
  return addDestinationOptions(command).parse(line.split(' ').filter(Boolean), { from: 'user' });
}

it.each([
  [[NONE, 'far:1'], TYPED, HOME, ['typed', NONE]],
  [['far:1', NONE], TYPED, HOME, [NONE, 'typed']],
  [['far:1', 'other:1'], TYPED, HOME, ['typed', NONE]],
  [['far:1', 'far:1'], TYPED, HOME, ['typed', 'typed']],
  [[null, 'far:1'], TYPED, BOTH, ['typed']],
  [['far:1', NONE], `${TYPED} ${TO}`, BOTH, ['typed', 'to']],
  [['far:1', 'home:1'], TYPED, BOTH, ['typed', 'variable']],
  [['far:1', 'home:1'], '', BOTH, [NONE, 'variable']],
  [['far:1', 'other:1'], '', BOTH, [NONE, NONE]],
  [['far:1', 'other:1'], '--server other:1', BOTH, [NONE, 'variable']],
  [['far:1', NONE], TO, BOTH, [NONE, 'to']],
  [['home:2', NONE], '', BOTH, ['variable', 'variable']],
  [['home:2', NONE], '', { ...BOTH, QUOLL_TO_AUTH: 'to' }, ['variable', 'to']],
  [[null, 'far:1'], '', BOTH, [NONE]],
  [['far:1'], '', BOTH, [NONE]],
  [['far:1'], '', VARIABLE, ['variable']],
  [[null, 'far:1'], '', VARIABLE, ['variable']],
  [['far:1', 'other:1'], '', VARIABLE, ['variable', NONE]],
  [['far:1', NONE], '', VARIABLE, [NONE, 'variable']],
  [['far:1', NONE], TO, VARIABLE, [NONE, 'to']],
])('gives %j with "%s" and %j the logins %j', (operands, line, env, expected) => {
  const command = commandWith(line, env);
  const logins = new Logins(command, operands);
  const given = operands.flatMap((servers, at) =>
    servers === null
      ? []
      : [logins.of(servers ?? command.opts().server, at === 0 ? 'source' : 'destination')],
  );
  expect(given.map(({ args }) => args.auth)).toEqual(expected);
});

it('withholds every kind of credential, and keeps TLS', async () => {
  const line = '--auth-file f --sasl-user u --jaas j --kerberos --kerberos-keytab k';
  const command = commandWith(`${line} --tls-cert c --tls-key k --tls-ca ca`, HOME);
  command.setOptionValue('tlsDefaults', () => ({ ca: 'ca', cert: 'cert', key: 'key' }));
  const variables = { QUOLL_KERBEROS: '1', QUOLL_SASL_PASSWORD: 'p', QUOLL_TLS_CA_PASSWORD: 'ca' };
  const { args, env } = new Logins(command, [NONE, 'far:1'], variables).of('far:1', 'destination');
  expect({ ...args, tlsDefaults: await args.tlsDefaults?.() }).toEqual({
    server: HOME.QUOLL_SERVER,
    tls: true,
    tlsCa: 'ca',
    tlsDefaults: { ca: 'ca' },
  });
  expect(env).toEqual({ QUOLL_TLS_CA_PASSWORD: 'ca' });
});

it('does not complete a typed SASL user with the password of a variable', () => {
  const command = commandWith('--sasl-user u', { ...HOME, QUOLL_SASL_PASSWORD: 'p' });
  expect(() => new Logins(command, ['far:1']).of('far:1')).toThrow('needs --sasl-password-file');
});
