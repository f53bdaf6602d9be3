import { describe, expect, it } from 'vitest';
import { PROMETHEUS_METRICS } from './keys/http.ts';
import { CONFIG_KEYS } from './keys.ts';
import { configOf, errorsOf, load, messages, warningsOf } from './load.test-helper.ts';

it.each([
  'ssl.server.keyStore.location',
  'ssl.quorum.future',
  'SSL.clientAuth',
  'quorum.auth.future',
  'metricsProvider.ssl.needClientAuth',
  'X509AuthenticationProvider.future',
  'sesionRequireClientSASLAuth',
])('says that ignoring %s may weaken security', (key) => {
  expect(warningsOf(`${key}=true`)).toEqual([expect.stringContaining('may weaken security')]);
  expect(configOf(`${key}=true`).ignoredSecurityKeys).toEqual([key]);
});

it.each([
  ['quoll.archive.keyfile', 'quoll.archive.keyFile'],
  ['archive.keyFile', 'quoll.archive.keyFile'],
  ['quoll.archive.key.file', 'quoll.archive.keyFile'],
  ['gossip.keysFile', 'gossip.keyFile'],
  ['quoll.gossip.keyFile', 'gossip.keyFile'],
])('refuses %s, which would leave data unencrypted', (key, meant) => {
  const { config, problems } = load({ file: `dataDir=/d\n${key}=/keys` });
  expect(config).toBeNull();
  expect(problems).toMatchObject([{ severity: 'error', message: expect.stringContaining(meant) }]);
});

it.each(['gossip.keyFile', 'zookeeper.gossip.keyFile', 'quoll.archive.keyFile'])(
  'refuses the JVM flag %s, which it does not read',
  (name) => {
    const { problems } = load({ file: 'dataDir=/d', environment: { JVMFLAGS: `-D${name}=/keys` } });
    expect(problems).toMatchObject([
      { severity: 'error', message: expect.stringContaining('keyFile in zoo.cfg') },
    ]);
  },
);

it.each(['archive.profile', 'archive.caFile', 'ssl.keyFile'])(
  'does not take %s for a key file',
  (key) => {
    expect(warningsOf(`${key}=x`)).toEqual([expect.stringContaining('no such key, ignored')]);
  },
);

describe("Quoll's own keys", () => {
  const file = 'dataDir=/d';
  const own = CONFIG_KEYS.filter(({ name }) => /^(quoll|gossip)\./.test(name));
  const sourcesOf = (line: string) => [
    { file: `${file}\n${line}` },
    { file, definitions: [line] },
    { file, environment: { JVMFLAGS: `-D${line}` } },
    { file, environment: { KAFKA_OPTS: `-D${line}` } },
    { file, files: { './java.env': `JVMFLAGS=-D${line}` } },
  ];

  it('are errors when they are misspelt, in every source', () => {
    expect(own.length).toBeGreaterThan(30);
    const typos = own.flatMap(({ name }) => [`${name}x`, `zookeeper.${name}x`, name.toUpperCase()]);
    for (const typo of typos) {
      for (const given of sourcesOf(`${typo}=1`)) {
        expect(messages(load(given), 'error').join(), typo).toContain(`${typo}: no such key`);
      }
    }
  });

  it('are obeyed in a variable, or refused with the spelling that works there', () => {
    for (const { name, property } of own) {
      if (property === name) continue;
      const loaded = load({ file, environment: { JVMFLAGS: `-D${name}=1` } });
      expect(messages(loaded, 'error').join(), name).toMatch(
        new RegExp(`did you mean (${property}|${name} in zoo.cfg)\\?`),
      );
    }
  });

  it('get a suggestion', () => {
    expect(errorsOf('quoll.archive.uri=/backup')).toEqual([
      'zoo.cfg:2: quoll.archive.uri: no such key; did you mean quoll.archive.url?',
    ]);
  });

  it.each(['quollish', 'gossiping.port', 'my.quoll.note'])('do not include %s', (name) => {
    expect(errorsOf(`${name}=1`)).toEqual([]);
  });
});

it("does not say so of other keys, or of the flags of ZooKeeper's client", () => {
  const JVMFLAGS = '-Dzookeeper.sasl.client=false -Dzookeeper.client.secure=true -Dssl.other=1';
  const { config } = load({ file: 'dataDir=/d\ntickTimes=1', environment: { JVMFLAGS } });
  expect(config?.ignoredSecurityKeys).toEqual([]);
});

it("says so of the JVM's revocation check", () => {
  const environment = { JVMFLAGS: '-Dcom.sun.net.ssl.checkRevocation=true' };
  expect(load({ file: 'dataDir=/d', environment }).config?.ignoredSecurityKeys).toHaveLength(1);
});

describe('metricsProvider.httpsPort', () => {
  const https = [
    `metricsProvider.className=${PROMETHEUS_METRICS}`,
    'metricsProvider.httpsPort=7443',
  ];
  const stores = ['key', 'trust'].map((kind) => `metricsProvider.ssl.${kind}Store.location=f`);

  it.each([
    ['', undefined, false],
    ['metricsProvider.httpPort=-1', undefined, false],
    ['metricsProvider.httpPort=7000', 7000, false],
    ['metricsProvider.httpPort=7443', undefined, true],
  ])('with "%s", has plaintext port %s and unification %s', (line, port, acceptsPlaintext) => {
    const { metrics, secureMetrics } = configOf(...https, ...stores, line).http;
    expect(metrics?.port).toBe(port);
    expect(secureMetrics).toMatchObject({
      port: 7443,
      tls: { clientAuth: 'need', acceptsPlaintext },
    });
  });

  it.each([0, 1])('opens no port with %i of its two stores', (count) => {
    const lines = [...https, ...stores.slice(0, count)];
    expect(configOf(...lines).http).toMatchObject({ metrics: null, secureMetrics: null });
    expect(warningsOf(...lines)).toEqual([expect.stringContaining('stays closed')]);
  });
});
