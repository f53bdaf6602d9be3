import { describe, expect, it } from 'vitest';
import { load, messages } from './load.test-helper.ts';

const file = 'dataDir=/d';
const FLAG = '-Dzookeeper.maxCnxns';

it.each(['KAFKA_OPTS', 'JAVA_OPTS', 'JAVA_TOOL_OPTIONS'])('ranks %s below the file', (name) => {
  const environment = { [name]: `${FLAG}=7` };
  expect(load({ file, environment }).config?.maxCnxns).toBe(7);
  const both = load({ file: `${file}\nmaxCnxns=1`, environment });
  expect(both.config?.maxCnxns).toBe(1);
  expect(messages(both, 'warning')).toEqual([
    `${name}: zookeeper.maxCnxns: ignored: zoo.cfg:2 sets a different value`,
  ]);
});

describe('a protection in the file', () => {
  const auth = 'enforce.auth.enabled=true\nenforce.auth.schemes=digest';

  it.each([
    ['skipACL=no', 'skipACL=yes', { skipACL: false }],
    ['skipACL=false', 'skipACL=yes', { skipACL: false }],
    ['forceSync=yes', 'forceSync=no', { forceSync: true }],
    [
      'fips-mode=false\nsslQuorum=true\nssl.quorum.keyStore.location=/k\nssl.quorum.trustStore.location=/t',
      'fips-mode=true',
      { quorumTls: { verifiesHosts: true } },
    ],
    [
      'admin.snapshot.enabled=false',
      'admin.snapshot.enabled=true',
      { http: { admin: { snapshotEnabled: false } } },
    ],
    [auth, 'enforce.auth.enabled=off', { enforceAuthSchemes: ['digest'] }],
    [auth, 'enforce.auth.schemes=digest,ip', { enforceAuthSchemes: ['digest'] }],
  ])('survives a variable: %j against %s', (lines, flag, expected) => {
    const environment = {
      SERVER_JVMFLAGS: `-Dzookeeper.${lines.split('\n')[0]}`,
      JVMFLAGS: `-Dzookeeper.${flag}`,
    };
    const loaded = load({ file: `${file}\n${lines}`, environment });
    expect(loaded.config).toMatchObject(expected);
    expect(messages(loaded, 'warning').join()).toContain('cannot disable a protection');
  });

  it('can be enabled by a variable', () => {
    const environment = { JVMFLAGS: '-Dzookeeper.skipACL=no' };
    expect(load({ file: `${file}\nskipACL=yes`, environment }).config?.skipACL).toBe(false);
  });
});

describe('java.env', () => {
  const withScript = (script: string) => load({ file, files: { './java.env': script } });

  it.each([
    `#!/bin/sh\n# don't edit\nexport JVMFLAGS="-Xmx1g ${FLAG}=7 $JVMFLAGS" # heap`,
    `N=7; SERVER_JVMFLAGS='${FLAG}'=\${N}\nexport SERVER_JVMFLAGS`,
    `JVMFLAGS="-Xmx1g \\\n  ${FLAG}=\${N:-7}\n  -Da=b"`,
    `JVMFLAGS=${FLAG}=7\nJVMFLAGS+=" -Xmx1g"`,
    `if [ -d /x ]; then\n  A=1\nfi\nJVMFLAGS=${FLAG}=7`,
    `SERVER_JVMFLAGS=${FLAG}=7\nJVMFLAGS=${FLAG}=1\nunset JVMFLAGS`,
  ])('is evaluated: %j', (script) => {
    expect(withScript(script).config?.maxCnxns).toBe(7);
    expect(messages(withScript(script), 'warning')).toEqual([]);
  });

  it.each([
    `JVMFLAGS="${FLAG}=$(echo 7)"`,
    `JVMFLAGS="${FLAG}=7`,
    `if test -n "$X"; then\nJVMFLAGS=${FLAG}=7\nfi`,
    `[ -n "$X" ] &&\n export JVMFLAGS=${FLAG}=7`,
    `A=x\n${'A=$A$A\n'.repeat(64)}JVMFLAGS=$A`,
  ])('warns about what needs a shell (%#)', (script) => {
    expect(withScript(script).config?.maxCnxns).toBe(0);
    expect(messages(withScript(script), 'warning')).toEqual([
      expect.stringMatching(/^\.\/java.env:\d+: .*ignored/),
    ]);
  });

  it('extends zookeeper-env.sh in ZOOCFGDIR and ranks below the file', () => {
    const files = {
      '/c/zookeeper-env.sh': 'JVMFLAGS=-Djute.maxbuffer=4096',
      '/c/java.env': `JVMFLAGS="$JVMFLAGS ${FLAG}=7"`,
    };
    const loaded = load({ file: `${file}\nmaxCnxns=1`, files, environment: { ZOOCFGDIR: '/c' } });
    expect(loaded.config).toMatchObject({ juteMaxbuffer: 4096, maxCnxns: 1 });
  });
});

describe('the options of zkEnv.sh', () => {
  it.each([
    ['zookeeper.', 'sessionRequireClientSASLAuth', 'true', true],
    ['', 'java.security.auth.login.config', '/removed/jaas.conf', true],
    ['zookeeper.', 'skipACL', 'yes', true],
    ['zookeeper.', 'superUser.1', 'ops', true],
    ['zookeeper.', 'ssl.crl', 'true', true],
    ['zookeeper.', 'ssl.quorum.ocsp', 'true', true],
    ['zookeeper.', 'ssl.authProvider', 'custom', true],
    ['zookeeper.', 'admin.serverPort', '9090', false],
    ['', 'jute.maxbuffer', '4096', false],
  ])('%s%s is named without its value, and not applied', (prefix, name, value, isAccess) => {
    const loaded = load({ file, environment: { ZKENV_JVMFLAGS: `-D${prefix}${name}=${value}` } });
    const zkEnvAccessKeys = isAccess ? [name] : [];
    expect(loaded.config).toEqual({ ...load({ file }).config, zkEnvAccessKeys });
    expect(messages(loaded, 'warning').join()).toContain(`zkEnv.sh: ${name}: has no effect`);
    expect(messages(loaded, 'warning').join()).not.toContain(value);
  });

  it.each([
    ['true', ['ssl.crl']],
    ['false', []],
  ])("include the JVM's checkRevocation=%s", (value, keys) => {
    const environment = { ZKENV_JVMFLAGS: `-Dcom.sun.net.ssl.checkRevocation=${value}` };
    expect(load({ file, environment }).config.zkEnvAccessKeys).toEqual(keys);
  });

  it.each([
    ['yes', []],
    ['no', ['skipACL']],
  ])('are compared with the variable that the script extends (%s)', (value, keys) => {
    const SERVER_JVMFLAGS = '-Dzookeeper.skipACL=yes';
    const ZKENV_JVMFLAGS = `${SERVER_JVMFLAGS} -Dzookeeper.skipACL=${value}`;
    const loaded = load({ file, environment: { SERVER_JVMFLAGS, ZKENV_JVMFLAGS } });
    expect(loaded.config?.zkEnvAccessKeys).toEqual(keys);
  });

  it("override the JVM's own variables", () => {
    const environment = {
      JAVA_TOOL_OPTIONS: '-Dzookeeper.skipACL=yes',
      ZKENV_JVMFLAGS: '-Dzookeeper.skipACL=no',
    };
    expect(load({ file, environment }).config?.zkEnvAccessKeys).toEqual(['skipACL']);
  });

  it('are not named once zoo.cfg has the key', () => {
    const environment = { ZKENV_JVMFLAGS: '-Xmx1000m -Dzookeeper.superUser=ops' };
    const loaded = load({ file: `${file}\nsuperUser=ops`, environment });
    expect(loaded.config?.zkEnvAccessKeys).toEqual([]);
    expect(messages(loaded, 'warning').join()).not.toContain('zkEnv.sh');
  });
});
