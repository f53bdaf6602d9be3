import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { DigestMd5 } from '../../../client/digest-md5.ts';
import { memoryBudget } from '../../../common/base/memory-budget.ts';
import { Reader } from '../../../common/base/reader.ts';
import { fuzzCount } from '../../../common/base/runs.test-helper.ts';
import type { GssContext } from '../../../common/io/gssapi.ts';
import { Err, Op, Perm } from '../../../common/protocol/constants.ts';
import { Acl } from '../../../core/state/acl.ts';
import { expandAcl, permits } from '../../../core/state/acl-rules.ts';
import { load } from '../../config/load.test-helper.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { flagsOf } from '../../runtime/instance/create-replica.ts';
import { DigestMd5Server } from '../../security/sasl/digest-md5.ts';
import { type SaslConfig, SaslService } from '../../security/sasl/service.ts';
import type { Connection } from '../connection.ts';
import { type Frame, replies, request } from '../server.test-helper.ts';
import { TestServer } from '../test-server.test-helper.ts';

const JAAS = `Server { M required user_bob="pw" user_super="old" user_jörg="pä€"; };
  Other { M required user_eve="pw"; };`;
const PROVIDER = 'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider';
const EMPTY = new Uint8Array(0);
const TICKET = Uint8Array.of(0x60, 1);
const tokenFrame = (token: Uint8Array) => request(1, Op.sasl, (writer) => writer.buffer(token));
const tokenOf = ({ body }: Frame) => new Reader(body).buffer();

function setUp(...lines: string[]) {
  const file = ['dataDir=/d', 'java.security.auth.login.config=j', ...lines].join('\n');
  const config = load({ file, files: { j: JAAS } }).config as ServerConfig;
  const { enforceAuthSchemes } = config;
  const server = new TestServer(enforceAuthSchemes.length > 0 ? { enforceAuthSchemes } : {});
  const gss: GssContext = {
    step: async () => ({ token: EMPTY, peer: 'alice/h@R' }),
    wrap: async (message) => message,
    unwrap: async (token) => token,
    dispose: vi.fn(),
  };
  const kerberos = { credential: { context: () => gss }, defaultRealm: 'R' };
  const sasl = new SaslService(config.sasl as SaslConfig, server.context.secrets, kerberos);
  Object.assign(server.context, { sasl });
  const peer = server.client();
  const connection = [...server.context.connections][0] as Connection;
  const send = (token: Uint8Array) => server.exchange(peer, tokenFrame(token)).at(-1) as Frame;
  const login = (user: string, password: string) => {
    const client = new DigestMd5({ user, password }, 'cnonce');
    const reply = send(client.step(tokenOf(send(EMPTY)) ?? EMPTY) as Uint8Array);
    return reply.err || client.step(tokenOf(reply) ?? EMPTY);
  };
  const settle = async () => {
    await setImmediate();
    server.clock.settle();
  };
  const ids = () => connection.identities.list.slice(1).map(({ scheme, id }) => `${scheme}:${id}`);
  const matches = (id: string) =>
    permits(
      new Acl([{ perms: 31, scheme: 'sasl', id }]),
      Perm.read,
      connection.identities,
      flagsOf(config),
    );
  return { config, server, peer, connection, sasl, gss, send, login, settle, ids, matches };
}

it.each([
  ['', 'bob', 'pw', ['sasl:bob']],
  ['', 'jörg', 'pä€', ['sasl:jörg']],
  ['superUser=bob', 'bob', 'pw', ['sasl:bob', 'super:']],
  ['superUser.2=bob', 'bob', 'pw', ['sasl:bob', 'super:']],
  ['sasl.serverconfig=Other', 'eve', 'pw', ['sasl:eve']],
  ['SASLAuthenticationProvider.superPassword=new', 'super', 'new', ['sasl:super']],
])('with %j authenticates %s', (line, user, password, expected) => {
  const { login, ids, sasl } = setUp(line);
  expect(login(user, password)).toBe('proved');
  expect([ids(), sasl.exchanges]).toEqual([expected, 0]);
});

it.each([
  ['', 'bob', 'wrong', Err.authFailed],
  ['', 'unknown', '', Err.authFailed],
  ['', '', '', Err.authFailed],
  ['SASLAuthenticationProvider.superPassword=new', 'super', 'old', Err.authFailed],
  [
    'sessionRequireClientSASLAuth=true\nallowSaslFailedClients=true',
    'bob',
    '',
    Err.sessionClosedRequireSaslAuth,
  ],
])('with %j rejects %j with password %j', (line, user, password, code) => {
  const { login, ids, peer, server } = setUp(line);
  expect(login(user, password)).toBe(code);
  expect(tokenOf(replies(peer).at(-1) as Frame)).toBeNull();
  expect([ids(), peer.closed, server.context.counters.authFailed]).toEqual([[], true, 1]);
});

it('keeps a failed client if configured, without an identity or a second guess', () => {
  const { login, ids, peer } = setUp('allowSaslFailedClients=true');
  expect([login('bob', 'wrong'), login('bob', 'pw')]).toEqual(['refused', 'refused']);
  expect([ids(), peer.closed]).toEqual([[], false]);
});

it('matches sasl ACLs only with the provider', () => {
  for (const line of ['', PROVIDER]) {
    const { login, matches } = setUp(line);
    login('bob', 'pw');
    expect(['bob', 'eve'].map(matches)).toEqual([line === PROVIDER, false]);
  }
});

it('lets every SASL user match letAnySaslUserDoX, but never expands auth to it', () => {
  const { login, matches, connection, config } = setUp(PROVIDER, 'letAnySaslUserDoX=super');
  expect(matches('super')).toBe(false);
  login('bob', 'pw');
  expect(['super', 'eve'].map(matches)).toEqual([true, false]);
  const acl = expandAcl(
    [{ perms: 1, scheme: 'auth', id: '' }],
    connection.identities,
    flagsOf(config),
  );
  expect(acl).toEqual([{ perms: 1, scheme: 'sasl', id: 'bob' }]);
});

it('rejects a response that was recorded on another connection', () => {
  const [first, second] = [setUp(), setUp()];
  const client = new DigestMd5({ user: 'bob', password: 'pw' }, 'c');
  const response = client.step(tokenOf(first.send(EMPTY)) ?? EMPTY) as Uint8Array;
  second.send(EMPTY);
  expect([first.send(response).err, second.send(response).err]).toEqual([Err.ok, Err.authFailed]);
});

it('bounds exchanges in time and size', () => {
  const [slow, large] = [setUp(), setUp()];
  slow.send(EMPTY);
  slow.server.clock.advance(5_001);
  expect([slow.peer.closed, slow.sasl.exchanges]).toEqual([true, 0]);
  expect(large.login('x'.repeat(4_096), '')).toBe(Err.authFailed);
});

it.each([
  [512, 4_095, false],
  [512, 4_096, true],
  [8_192, 4_096, false],
  [8_192, 8_192, true],
])('with %i MiB and %i exchanges, closes the next: %s', (mib, exchanges, isClosed) => {
  const { server, sasl, send, peer } = setUp();
  const memory = memoryBudget({ heapBytes: 2 ** 28, totalBytes: mib * 2 ** 20 });
  Object.assign(server.context.limits, { memory });
  sasl.exchanges = exchanges;
  expect([send(EMPTY)?.err, peer.closed]).toEqual([isClosed ? undefined : Err.ok, isClosed]);
  const remedy = { message: expect.stringMatching(/SASL.*; .*add memory/), limit: exchanges };
  expect(server.warnings).toMatchObject(isClosed ? [remedy] : []);
});

it.each([
  ['', 'alice/h@R'],
  ['kerberos.removeHostFromPrincipal=true', 'alice@R'],
  ['kerberos.removeRealmFromPrincipal=true', 'alice/h'],
  ['security.auth_to_local=RULE:[2:x$1]', 'xalice/h@R'],
])(
  'with %j holds requests during Kerberos, and ignores the authzid (CVE-2026-100252)',
  async (line, id) => {
    const { server, peer, settle, ids } = setUp('sessionRequireClientSASLAuth=true', line);
    const choice = tokenFrame(Buffer.from('\x01\0\0\0super'));
    expect(server.exchange(peer, tokenFrame(TICKET), choice, request(2, Op.whoAmI))).toEqual([]);
    await settle();
    expect(ids()).toEqual([]);
    await settle();
    expect(replies(peer).map(({ err }) => err)).toEqual([0, 0, 0]);
    expect(replies(peer).slice(0, 2).map(tokenOf)).toEqual([Uint8Array.of(1, 1, 0, 0), null]);
    expect(ids()).toEqual([`sasl:${id}`]);
  },
);

it('rejects a client that asks for a SASL security layer', async () => {
  const { send, settle, peer } = setUp();
  for (const token of [TICKET, Uint8Array.of(4, 0, 0, 0)]) {
    send(token);
    await settle();
  }
  expect(replies(peer).at(-1)?.err).toBe(Err.authFailed);
});

it('frees the context of a client that disconnects during a step', async () => {
  const { send, settle, peer, gss, sasl } = setUp();
  send(TICKET);
  peer.hangUp();
  await settle();
  expect(gss.dispose).toHaveBeenCalledOnce();
  expect(sasl.exchanges).toBe(0);
});

it('accepts a mutated response only with its user and proof intact', () => {
  const users = new Map([
    ['bob', 'pw'],
    ['bo', 'pw'],
  ]);
  const property = fc.property(
    fc.nat(260),
    fc.nat(20),
    fc.uint8Array(),
    fc.boolean(),
    (at, cut, added, knows) => {
      const server = new DigestMd5Server(users, { randomBytes: (count) => new Uint8Array(count) });
      const { token } = server.step(EMPTY) as { token: Uint8Array };
      const client = new DigestMd5({ user: 'bob', password: knows ? 'pw' : '' }, 'c');
      const valid = Buffer.from(client.step(token) as Uint8Array);
      const mutated = Buffer.concat([valid.subarray(0, at), added, valid.subarray(at + cut)]);
      const step = server.step(mutated);
      if (step.kind !== 'success') return step.kind === 'failure';
      const [proof = '?'] = /(?<=response=)\w+/.exec(String(valid)) ?? [];
      return knows && step.name === 'bob' && mutated.includes(proof);
    },
  );
  fc.assert(property, {
    numRuns: fuzzCount(5_000),
  });
});
