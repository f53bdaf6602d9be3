import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { newDirectory } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { TestCa } from '../../server/security/tls/certificates.test-helper.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { ran } from '../terminal.test-helper.ts';
import { runPreflight } from './preflight.ts';
import { DIFFERENCES } from './version-differences.ts';

const PRIVATE = { acl: [{ perms: 31, scheme: 'ip', id: '10.0.0.1' }] };

/** The subjects of the rows that the preflight prints. They never change its verdict. */
async function preflight(version: string | null, lines: string[] = [], closed = ['/private']) {
  const root = newDirectory();
  onTestFinished(() => rmSync(root, { recursive: true }));
  const history = new TransactionLogBuilder();
  history.create('/open');
  for (const path of closed) history.create(path, '', PRIVATE);
  await writeFiles(new NodeDisk(), `${root}/version-2`, history.files());
  const own = [`dataDir=${escapePath(root)}`, 'clientPort=2181', 'clientPortAddress=127.0.0.1'];
  writeFileSync(`${root}/zoo.cfg`, [...own, ...lines].join('\n'));
  const host = {
    procDirectory: root,
    askConf: async () => '',
    askSrvr: async () => {
      if (version === null) throw new Error('connection refused');
      return `Zookeeper version: ${version}-5a02a05, built on 2022-02-25 08:49 UTC\n`;
    },
  };
  const loaded = loadProcessConfig(`${root}/zoo.cfg`, { flags: [], definitions: [] });
  const { code, out, err } = await ran((one) => runPreflight(loaded, one, [], false, host));
  expect([code, out]).toEqual([0, expect.stringMatching(/is ready for the take-over.\n$/)]);
  const rows = DIFFERENCES.filter(({ what }) => err.includes(what));
  return { err, subjects: rows.map(({ subject }) => subject.replaceAll('`', '')) };
}

const EXISTS = 'exists and watches';
const ADMIN = ['Port 8080', '/commands/dump'];
const BACKUP = ['/commands/snapshot', '/commands/restore'];

it.each([
  ['3.4.13', [EXISTS, 'getACL', 'Four-letter words']],
  ['3.4.14', [EXISTS, 'Four-letter words']],
  ['3.5.3', [EXISTS, 'getACL', ...ADMIN, 'TTL znodes']],
  ['3.5.10', [EXISTS, ...ADMIN]],
  ['3.8.3', [EXISTS, ...ADMIN, 'Recursive watches']],
  ['3.8.4', [...ADMIN, 'Recursive watches']],
  ['3.9.1', [EXISTS, ...ADMIN, ...BACKUP]],
  ['3.9.2', [...ADMIN, ...BACKUP]],
  ['3.10.0', ['Unused containers']],
])('warns of what a stock ZooKeeper %s does', async (version, subjects) => {
  expect((await preflight(version)).subjects).toEqual([...subjects, 'Old logs']);
});

it('warns of all versions if it gets no answer', async () => {
  const { err, subjects } = await preflight(null);
  expect(err).toContain('the warnings cover all versions');
  // The others need a whitelist, an ensemble or TLS.
  expect(subjects).toHaveLength(DIFFERENCES.length - 4);
});

it.each([
  ['tickTime=2000', true],
  ['admin.idleTimeout=1000', true],
  ['admin.enableServer=true', false],
  ['admin.enableServer=false', false],
  ['admin.serverPort=8081', false],
])('with %s, warns that port 8080 closes: %s', async (line, warns) => {
  const { err } = await preflight('3.8.0', [line]);
  expect(/8080.*2180.*console.*\n {2}admin\.enableServer=true\n/.test(err)).toBe(warns);
});

it('knows that ZooKeeper 3.10 has an AdminServer only if it is enabled', async () => {
  const { subjects } = await preflight('3.10.0', ['admin.enableServer=true']);
  expect(subjects).toEqual(expect.arrayContaining([...BACKUP, '/commands/shed_connections']));
});

it.each([
  ['3.4.14', 'tickTime=2000', 'Four-letter words'],
  ['3.5.3', 'admin.enableServer=false', 'TTL znodes'],
  ['3.10.0', '4lw.commands.whitelist=ruok, mntr', 'Whitelist'],
  ['3.10.0', 'tickTime=2000', 'Unused containers'],
])('on %s with %s, the advised lines end the warning on %s', async (version, line, subject) => {
  const { err, subjects } = await preflight(version, [line], []);
  expect(subjects).toContain(subject);
  const advised = err.match(/^ {2}.*$/gm) ?? [];
  expect((await preflight(version, [line, ...advised], [])).subjects).toEqual(['Old logs']);
});

it.each([
  ['ssl', 'client.portUnification', '3.9.6', '3.9.5', 'TLS 1.2 clients'],
  ['ssl.quorum', 'admin.forceHttps', '3.6.0', '3.5.10', 'TLS 1.2 on the AdminServer'],
])('warns that %s.protocol=TLSv1.3 ends TLS 1.2', async (prefix, port, from, before, subject) => {
  const ca = await TestCa.create();
  const store = escapePath((await ca.issue('one')).path);
  const stores = ['keyStore', 'trustStore'].map((name) => `${prefix}.${name}.location=${store}`);
  const tls = [
    `${port}=true`,
    'admin.serverAddress=127.0.0.1',
    `${prefix}.clientAuth=none`,
    ...stores,
  ];
  const only = [...tls, `${prefix}.protocol=TLSv1.3`];
  const { err, subjects } = await preflight(from, only);
  expect(subjects).toContain(subject);
  const advised = err.match(/^ {2}ssl.*$/gm) ?? [];
  for (const [version, lines] of [
    [before, only],
    [from, tls],
    [from, [...only, ...advised]],
    [from, [...only, `${prefix}.enabledProtocols=TLSv1.3`]],
  ] as const)
    expect((await preflight(version, [...lines])).subjects).not.toContain(subject);
});

it('names ten znodes that not everyone may read, the tops of subtrees first', async () => {
  const below = Array.from({ length: 12 }, (_, i) => `/a/${i}`);
  const { err } = await preflight('3.8.0', [], ['/a', ...below, '/open/b', '/z']);
  const named = /may read (.*) and 5 more/.exec(err)?.[1]?.split(', ');
  expect(named).toHaveLength(10);
  expect(named?.slice(0, 3).sort()).toEqual(['/a', '/open/b', '/z']);
  expect((await preflight('3.8.0', ['skipACL=yes'])).subjects).not.toContain(EXISTS);
});

it('the page on migration lists every row', () => {
  const page = readFileSync('docs/migrating/from-zookeeper.md', 'utf8');
  const section = page.split(/^## /m).find((text) => text.startsWith('Defaults that change')) ?? '';
  const listed = [...section.matchAll(/^\| (.+?) \|/gm)].map(([, subject]) => subject).slice(2);
  expect(listed).toEqual(DIFFERENCES.map(({ subject }) => subject));
});
