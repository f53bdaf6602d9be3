import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fuzzCount } from '../../common/base/runs.test-helper.ts';
import { load, messages } from '../config/load.test-helper.ts';
import { JaasError, parseJaas } from './jaas.ts';
import { digestLogin, digestUsers, kerberosLogin } from './jaas-logins.ts';

const RUNS = { numRuns: fuzzCount(10_000) };
const SAMPLE = `/* two
lines */ Server {
  org.apache.kafka.common.security.plain.PlainLoginModule REQUIRED // comment
    username=admin password="a//b" user_bob="old" user_bob="\\101\\q\\t\\"" "user_a@B"="/*;*/";
  com.sun.security.auth.module.Krb5LoginModule optional
    useKeyTab=true keyTab="file://\${dir}\${/}zk.keytab" principal="zookeeper/h@R";
};
Empty {};`;
const parse = (text: string) => parseJaas(text, new Map([['dir', '/etc']]));
const loadJaas = (text: string, ...lines: string[]) =>
  load({
    file: ['dataDir=/d', ...lines].join('\n'),
    files: { 'jaas.conf': text },
    environment: { KAFKA_OPTS: '-Djava.security.auth.login.config==file:jaas.conf -Ddir=/opt' },
  });

it.each(['\n', '\r\n', '\r'])('reads a file with line ending %j', (ending) => {
  const entries = parse(SAMPLE.replaceAll('\n', ending)).get('Server') ?? [];
  expect(entries.map(({ line }) => line)).toEqual([3, 5]);
  expect(Object.fromEntries(digestUsers(entries, true))).toEqual({ bob: 'Aq\t"', 'a@B': '/*;*/' });
  expect(digestLogin(entries)).toEqual({ username: 'admin', password: 'a//b' });
  expect(kerberosLogin(entries)).toMatchObject({
    principal: 'zookeeper/h@R',
    keyTab: '/etc/zk.keytab',
  });
});

it.each([
  ['a comment after one slash', '/ users\nServer { M required user_a="pw"; };'],
  ['an unclosed comment', 'Server { M required user_a="pw"; };\n/* Client {'],
  ['an unclosed string', 'Server { M required user_a="pw\n; };'],
  ['control characters', 'Server { M required\x00user_a=pw note=§€; };'],
  [
    'any property in an unused section',
    `Server { M required user_a="pw"; }; Client { M required x="\${java.vm.name}"; };`,
  ],
])('reads %s, as Java does', (_, text) => {
  expect(loadJaas(text).config?.sasl?.users.get('a')).toBe('pw');
});

it('takes the default realm from java.security.krb5.realm', () => {
  const login = 'x.Krb5LoginModule required keyTab=k principal="zk/h";';
  const text = ['Server', 'QuorumServer', 'QuorumLearner'].map((name) => `${name} { ${login} };`);
  const lines = ['java.security.krb5.realm=R', 'quorum.auth.enableSasl=true'];
  expect(loadJaas(text.join('\n'), ...lines).config).toMatchObject({
    sasl: { kerberos: { principal: 'zk/h@R' }, mapping: { defaultRealm: 'R' } },
    quorumAuth: {
      credentials: { learner: { principal: 'zk/h@R' }, servicePrincipal: 'zkquorum/localhost@R' },
    },
  });
});

const KERBEROS = 'x.Krb5LoginModule required keyTab=k';
const BOTH = 'quoll.sasl.passwordsWithKerberos=true';

it.each([
  `${KERBEROS} user_super="SECRET";`,
  `${KERBEROS}; x.DigestLoginModule required user_super="SECRET";`,
  `x.DigestLoginModule sufficient user_super="SECRET"; ${KERBEROS};`,
])('accepts the passwords of { %s } only on request', (entries) => {
  const text = `Server { ${entries} };`;
  const loaded = loadJaas(text, 'SASLAuthenticationProvider.superPassword=SECRET');
  expect(loaded.config).toMatchObject({ sasl: { users: new Map() }, jaas: null });
  expect(messages(loaded, 'warning').join()).toContain(BOTH);
  expect(messages(loaded).join()).not.toContain('SECRET');
  expect(loadJaas(text, BOTH).config).toMatchObject({
    sasl: { users: new Map([['super', 'SECRET']]), kerberos: { keyTab: 'k' } },
    jaas: { passwordsWithKerberos: true },
  });
});

it("accepts a peer's password in a section for Kerberos only on request", () => {
  const text = `QuorumServer { ${KERBEROS} user_a=b; }; QuorumLearner { M required username=a password=b; };`;
  expect(loadJaas(text, 'quorum.auth.enableSasl=true').config).toBeNull();
  expect(loadJaas(text, 'quorum.auth.enableSasl=true', BOTH).config).toMatchObject({
    quorumAuth: { credentials: { users: new Map([['a', 'b']]) } },
  });
});

it('finds the file and its properties in the JVM options', () => {
  expect(loadJaas(SAMPLE).config?.sasl?.kerberos?.keyTab).toBe('/opt/zk.keytab');
});

it.each([
  ['a="SECRET"\n};', '2: expected ";" after the last option'],
  ['a="SECRET";\n}', '3: expected ";" after "}"'],
  ['a="b";\nc="SECRET"; };', '3: expected "required"'],
  ['a=my SECRET; };', '2: expected "="'],
  ['a="SECRET;\n};', '2: unterminated string'],
  ["a='SECRET'; };", '2: unexpected character; put'],
  ['a=1SECRET; };', '2: unexpected character; put'],
  ['a=/SECRET; };', '2: unexpected character; put'],
  ['a=“SECRET”; };', '2: unexpected character; put'],
  ['# SECRET', '2: unexpected character; comments'],
  ['/* SECRET', '2: unterminated comment'],
  [`a="\${SECRET}"; };`, '2: a value refers to an undefined'],
  ['; };\nServer {};', '3: duplicate section'],
])('stops the start at %j without quoting it', (rest, expected) => {
  const loaded = loadJaas(`Server { M required\n${rest}`);
  expect(loaded.config).toBeNull();
  expect(messages(loaded, 'error')).toEqual([expect.stringContaining(`jaas.conf:${expected}`)]);
  expect(messages(loaded).join()).not.toContain('SECRET');
});

it.each([
  ['sasl.serverconfig=Other', 'no section Other'],
  ['java.security.auth.login.config=missing', 'cannot read the JAAS file missing'],
  ['java.security.krb5.conf=missing', 'cannot read missing'],
  ['security.auth_to_local=RULE:[1:$1]/L', 'invalid rule at "/L"'],
])('stops the start with %s', (line, expected) => {
  expect(messages(loadJaas(SAMPLE, line), 'error').join()).toContain(expected);
});

it('reads a string as long as the file may be, and refuses a longer file', () => {
  expect(parse(`S { M required a="${'x'.repeat(1_000_000)}"; };`).size).toBe(1);
  expect(() => parse(' '.repeat(1_048_577))).toThrow('exceeds');
});

it('reads back any quoted password', () => {
  const property = fc.property(fc.string(), (password) => {
    fc.pre(!password.includes('${'));
    const entries = parse(`S{M required user_a=${JSON.stringify(password)};};`).get('S') ?? [];
    expect(digestUsers(entries, false).get('a')).toBe(password);
  });
  fc.assert(property, RUNS);
});

it('rejects mutated files only with a JaasError at an existing line', () => {
  const property = fc.property(fc.nat(SAMPLE.length), fc.nat(30), fc.string(), (at, cut, added) => {
    const text = SAMPLE.slice(0, at) + added + SAMPLE.slice(at + cut);
    try {
      return parse(text) instanceof Map;
    } catch (error) {
      return error instanceof JaasError && error.line <= text.split('\n').length;
    }
  });
  fc.assert(property, RUNS);
});
