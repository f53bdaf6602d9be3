import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { loadProcessConfig } from '../configuration/load-config.ts';
import { ran } from '../terminal.test-helper.ts';
import { runPreflight } from './preflight.ts';

const history = new TransactionLogBuilder();
history.openSession(6_000);
history.create('/secret', '', { acl: [{ perms: 31, scheme: 'sasl', id: 'bob' }] });

function preflight(files: Record<string, Uint8Array>, ...lines: string[]) {
  return run(files, lines, false);
}

async function run(files: Record<string, Uint8Array>, lines: string[], isJson: boolean) {
  const directory = mkdtempSync(`${tmpdir()}/quoll-preflight-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  await writeFiles(new NodeDisk(), `${directory}/version-2`, files);
  writeFileSync(
    `${directory}/zoo.cfg`,
    [
      `dataDir=${escapePath(directory)}`,
      'clientPort=2181',
      'clientPortAddress=127.0.0.1',
      ...lines,
    ].join('\n'),
  );
  const before = readdirSync(directory, { recursive: true });
  const loaded = loadProcessConfig(`${directory}/zoo.cfg`, { flags: [], definitions: [] });
  const result = await ran((terminal) => runPreflight(loaded, terminal, [], isJson));
  expect(readdirSync(directory, { recursive: true })).toEqual(before);
  return result;
}

it('reports the shortest timeout and what would change for clients', async () => {
  const { code, out, err } = await preflight(history.files(), 'localSessionsEnabled=true');
  expect(code).toBe(0);
  expect(out).toMatch(/shortest timeout 6000 ms.*verified at.*"quoll backup".*is ready/s);
  expect(err).toMatch(/local sessions.*ACLs use the scheme "sasl"/s);
});

it('says in one line what the way back does to sessions', async () => {
  const note = async (...lines: string[]) =>
    (await preflight(history.files(), ...lines)).out.match(/.*zookeeperSessionPasswords.*/g);
  expect(await note()).toEqual([expect.stringContaining('ends the sessions opened on Quoll')]);
  expect(await note('quoll.zookeeperSessionPasswords=true')).toEqual([
    expect.stringContaining('sessions survive'),
  ]);
});

it.each([
  [0, history.files(), [], { ready: true, data: { sessions: 1, shortestSessionTimeoutMs: 6_000 } }],
  [3, {}, [], { ready: false, data: null }],
  [2, history.files(), ['tickTime=x'], { ready: false, data: null }],
])('prints only JSON when it exits with %i', async (exitCode, files, lines, report) => {
  const { code, out } = await run(files, lines, true);
  expect([code, JSON.parse(out)]).toMatchObject([exitCode, report]);
});

it.each([
  ['contains no ZooKeeper data', {}],
  [
    'log.100000001, byte 16',
    { ...history.files(), 'log.100000001': history.log().fill(7, 40, 44) },
  ],
])('fails with "%s"', async (message, files) => {
  expect(await preflight(files)).toMatchObject({ code: 3, err: expect.stringContaining(message) });
});

it('fails if the log ends before the snapshot, which only the final read of a start finds', async () => {
  const files = {
    'log.100000001': history.log(0, history.zxid - 1),
    'snapshot.100000001': history.snapshot(),
  };
  expect(await preflight(files)).toMatchObject({
    code: 3,
    err: expect.stringContaining('the log ends at'),
  });
});
