import { resolve } from 'node:path';
import { expect, it } from 'vitest';
import { loadConfig } from '../../server/config/load.ts';
import { servingLines } from './serving-lines.ts';

const MEMBERS = [1, 2, 3].map((id) => `server.${id}=zk${id}:2888:3888`);
const STORES = ['ssl.keyStore.location=/server.pem', 'ssl.trustStore.location=/ca.pem'];
const SECURE = [...MEMBERS, 'secureClientPort=2281'];
const TLS_ONLY = { port: 2281, securePort: 2281 };

function printed(server: object, lines = ['clientPort=2181'], definitions: string[] = []): string {
  const { config, settings, problems } = loadConfig({
    file: 'my zoo.cfg',
    readFile: (path) => (path.endsWith('myid') ? '2' : ['dataDir=/data', ...lines].join('\n')),
    environment: {},
    definitions,
    flags: [],
    memoryBytes: 2 ** 32,
  });
  if (config === null) throw new Error(JSON.stringify(problems));
  return servingLines(config, settings, { address: '::', port: 2181, ...server }, false);
}

it('names an address that a client can use when all are served', () => {
  expect(printed({ address: '::' })).toContain('localhost:2181 and all other addresses');
  expect(printed({ address: '0.0.0.0' })).toContain('-server localhost:2181\n');
});

it('puts IPv6 addresses in brackets', () => {
  expect(printed({ address: '::1' })).toContain("-server '[::1]:2181'\n");
});

it('advises the plaintext port beside a TLS port', () => {
  expect(printed({ securePort: 2281 }, [...SECURE, ...STORES, 'clientPort=2181'])).toContain(
    'TLS port: 2281. Connect: zkCli.sh -server localhost:2181\n',
  );
});

it('advises the file of a server that has only a TLS port', () => {
  expect(printed(TLS_ONLY, [...SECURE, ...STORES])).toContain(
    `Connect: quoll shell --config '${resolve('my zoo.cfg')}'\n`,
  );
});

it('advises TLS options if the file lacks the stores', () => {
  const command = 'Connect: quoll shell --server zk2:2281 --tls-ca CA.pem';
  expect(printed(TLS_ONLY, SECURE, STORES)).toContain(`${command} --tls-cert CLIENT.pem\n`);
  expect(printed(TLS_ONLY, [...SECURE, 'ssl.clientAuth=none'], STORES)).toContain(`${command}\n`);
});

it.each([
  ['https://localhost:8080', 'https://zk2:8080'],
  ['https://127.0.0.1:8080', 'https://127.0.0.1:8080'],
  ['http://localhost:8080', 'http://localhost:8080'],
])('gives the console at %s as %s', (httpUrl, shown) => {
  expect(printed({ httpUrl }, [...SECURE, ...STORES])).toContain(`\nConsole: ${shown}\n`);
});
