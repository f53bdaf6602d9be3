import { describe, expect, it } from 'vitest';
import { loadByCode } from './by-code.ts';
import { CONFIG_KEYS } from './keys.ts';
import { GIB, type Given, load, messages } from './load.test-helper.ts';
import { controlsAccess } from './security-keys.ts';

const file = 'dataDir=/d';
const KEY = 'zookeeper.sessionRequireClientSASLAuth';
const LOGIN = `-D${KEY}=true`;
const NO_DIGEST = '-Dzookeeper.DigestAuthenticationProvider.enabled=false';
const SOURCED = { QUOLL_SCRIPTS_SOURCED: 'true' };

const withScript = (script: string | Error, given: Given = {}) =>
  load({ file, files: { './java.env': script }, ...given });

const HIDING = [
  `if [ -f /j ]; then\n  JVMFLAGS="${LOGIN}"\nfi`,
  `[ -f /j ] && export JVMFLAGS="$JVMFLAGS ${LOGIN}"`,
  `case $SITE in\n  live) JVMFLAGS=${LOGIN} ;;\nesac`,
  `secure() {\n  JVMFLAGS=${LOGIN}\n}\nsecure`,
  `for p in ${KEY}=true; do JVMFLAGS+=" -D$p"; done`,
  `AUTH=${LOGIN}\nif true; then JVMFLAGS="$JVMFLAGS $AUTH"; fi`,
  `ON=false\nif true; then ON=true; fi\nJVMFLAGS=-D${KEY}=$ON`,
  `if true; then ON=true; fi\nCOPY=\${ON:-false}\nJVMFLAGS=-D${KEY}=$COPY`,
  `JVMFLAGS="-D${KEY}=$(cat /on)"`,
  `JVMFLAGS="-Xmx1g $(echo ${LOGIN})"`,
  `JVMFLAGS="\${SECURE:+${LOGIN}}"`,
  `ALL=(-Xmx1g ${LOGIN})\nJVMFLAGS="\${ALL[*]}"`,
  `ALL=(${LOGIN})\nJVMFLAGS="\${ALL[*]}"`,
  `typeset -x JVMFLAGS=${LOGIN}`,
  `JVMFLAGS="${LOGIN}`,
];
const SOURCING = [
  '. /etc/other.sh',
  'source "$ZOOCFGDIR/other.sh"',
  '[ -f /o ] && \\. /o',
  'if [ -f /o ]; then . /o; fi',
  'if ! . /o; then exit 1; fi',
  'for f in /d/*; do source $f; done',
  'case $A in a) . /o ;; esac',
  'case $A in\n  a) . /o ;;\nesac',
  'more() { . /o; }; more',
];

describe.each([
  ...HIDING.map((script) => [script, KEY]),
  ...SOURCING.map((script) => [script, 'sources a file']),
  [new Error('EACCES: permission denied'), 'cannot read ./java.env'],
])('the script %j', (script, expected) => {
  it('stops a server', () => {
    expect(messages(withScript(script), 'error').join()).toContain(expected);
  });

  it('stops no other command', () => {
    const loaded = withScript(script, { startsServer: false });
    expect(loaded.config).not.toBeNull();
    expect(messages(loaded, 'warning').join()).toContain(expected);
  });

  it('is left to a shell that has run it', () => {
    const loaded = withScript(script, { environment: { ...SOURCED, JVMFLAGS: NO_DIGEST } });
    expect(loaded.config).toEqual(load({ file, environment: { JVMFLAGS: NO_DIGEST } }).config);
    expect(messages(loaded).join()).not.toContain('java.env');
  });
});

it.each(['environment', 'zookeeper-env.sh', 'java.env'])('finds each access key in %s', (name) => {
  const keys = CONFIG_KEYS.filter((key) => key.status === 'honoured' && controlsAccess(key.name));
  const properties = keys.flatMap(({ property }) => property?.replace(/<.*/, '1') ?? []);
  expect(properties.length).toBeGreaterThan(50);
  for (const property of [...properties, 'zookeeper.ssl.crl', 'zookeeper.quoll.archive.keyFile']) {
    const files = { [`./${name}`]: `true && JVMFLAGS=-D${property}=SECRET` };
    const errors = messages(load({ file, files }), 'error').join();
    expect(errors).toContain(`${name}:1: only a shell can tell how the script sets ${property};`);
    expect(errors).not.toContain('SECRET');
  }
});

it.each([
  `JVMFLAGS="${NO_DIGEST}"\nif [ -n "$HEAP" ]; then JVMFLAGS="$JVMFLAGS -Xmx$HEAP"; fi`,
  `JVMFLAGS="${NO_DIGEST}"\ntrue && JVMFLAGS+=" -Xmx1g"\nJVMFLAGS="$JVMFLAGS -Da=b"`,
  `true && JVMFLAGS=-Xmx1g\nJVMFLAGS="$JVMFLAGS ${NO_DIGEST}"`,
  `JVMFLAGS="-Xmx$(heap) ${NO_DIGEST} -Xlog:gc:file=gc-\`date +%F\`.log"\necho "$JVMFLAGS"`,
  `# . /old.sh\n# JVMFLAGS=${LOGIN}\ncd .\necho source\nJVMFLAGS=${NO_DIGEST}`,
  `JVMFLAGS=${NO_DIGEST}\ntrue && export CLIENT_JVMFLAGS="-Djava.security.auth.login.config=/c"`,
  `JVMFLAGS=${NO_DIGEST}\nCLIENT_JVMFLAGS="-Djava.security.auth.login.config=$(pwd)/c"`,
  `JVMFLAGS=${NO_DIGEST}\ntrue && X="-Djava.security.egd=file:/dev/urandom -Dzookeeper.sasl.client=false"`,
  `JVMFLAGS=${NO_DIGEST}\ntrue && X="-Dcom.sun.management.jmxremote.ssl=true -Dzookeeper.admin.serverPort=1"`,
])('obeys a script that hides no security setting: %j', (script) => {
  const expected = load({ file, environment: { JVMFLAGS: NO_DIGEST } }).config;
  expect(expected).not.toEqual(load({ file }).config);
  expect(messages(withScript(script), 'error')).toEqual([]);
  expect(withScript(script).config).toEqual(expected);
});

it('follows a doubtful value from one script to the next', () => {
  const files = { './environment': 'true && ON=true', './java.env': `JVMFLAGS=-D${KEY}=$ON` };
  expect(messages(load({ file, files }), 'error').join()).toContain('java.env:1: only a shell');
});

it('does not revive an option that the shell has removed', () => {
  const script = 'JVMFLAGS=-Dzookeeper.skipACL=yes\nif true; then unset JVMFLAGS; fi';
  expect(withScript(script, { environment: SOURCED }).config?.skipACL).toBe(false);
});

it('prints the commands that run the scripts', () => {
  const files = { '/a b/environment': 'A=1', '/a b/java.env': '. /o' };
  expect(messages(load({ file, files, environment: { ZOOCFGDIR: '/a b' } }), 'error')).toEqual([
    expect.stringContaining(
      "set -a; ZOOCFGDIR='/a b'; . '/a b/environment'; . '/a b/java.env'; QUOLL_SCRIPTS_SOURCED=true; set +a",
    ),
  ]);
});

it('names the directory whose scripts zkServer.sh must run', () => {
  const loaded = load({
    file,
    files: { '/a b/java.env': '. /o' },
    environment: { ZOOCFGDIR: '/a b' },
  });
  expect(messages(loaded, 'error').join()).toContain(`"zkServer.sh --config '/a b'"`);
});

it('stops an embedded server too', () => {
  const readFile = (path: string) => ({ 'zoo.cfg': file, './java.env': '. /o' })[path] ?? '';
  const surroundings = { file: 'zoo.cfg', readFile, memoryBytes: GIB };
  expect(() => loadByCode({}, surroundings)).toThrow(/sources a file.*with those settings$/);
});
