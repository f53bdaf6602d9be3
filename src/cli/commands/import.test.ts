import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { Writable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { exactly, raise, treeOf } from '../../../test/kit/subtree.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { Op } from '../../common/protocol/constants.ts';
import { GuardAction } from '../../common/protocol/exact.ts';
import { encodeMultiRequest } from '../../common/protocol/multi.ts';
import { connect } from '../../entry/client.ts';
import { writeFiles } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { sample } from '../../server/datadir/zookeeper/reader.test-helper.ts';
import { createRequest } from '../../server/port/keeper/keeper.test-helper.ts';
import { runCommandLine } from '../program.ts';
import { withProgress } from '../progress.ts';
import { runWithStdio } from '../stdio.test-helper.ts';
import { ran } from '../terminal.test-helper.ts';

const quoll = (...args: string[]) => runWithStdio(args);
const failure = (code: number, text: string) => ({ code, err: expect.stringContaining(text) });

/** A ZooKeeper with a separate log directory, and the path of Quoll's future dataDir. */
async function site(history = sample()) {
  const root = mkdtempSync(`${tmpdir()}/quoll-import-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  await writeFiles(new NodeDisk(), `${root}/zk/version-2`, { 'snapshot.0': history.snapshot(0) });
  await writeFiles(new NodeDisk(), `${root}/logs/version-2`, { 'log.100000001': history.log() });
  writeFileSync(`${root}/zk/myid`, '7\n');
  writeFileSync(
    `${root}/source.cfg`,
    `\ufeffdataDir=${escapePath(root)}/zk \r\ndataLogDir=${escapePath(root)}/logs\r\ntickTime=soon\r\n`,
  );
  return {
    root,
    config: `${root}/source.cfg`,
    into: `${root}/data`,
    log: `${root}/logs/version-2/log.100000001`,
  };
}

async function records(...args: string[]) {
  const { code, out } = await quoll('log', '--json', ...args);
  expect(code).toBe(0);
  return out
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}

describe('quoll import and export', () => {
  it('convert in both directions, and never overwrite', async () => {
    const { root, config, into } = await site();
    expect((await quoll('import', config, '--into', into, '--dry-run')).out).toContain(
      'verified at zxid 0x200000005',
    );
    expect(readdirSync(root)).not.toContain('data');
    const args = ['import', config, '--into', into];
    expect(await quoll(...args)).toMatchObject({ code: 0, err: '' });
    expect(await quoll(...args)).toMatchObject(failure(3, 'already contains data'));
    const exportInto = (name: string) => quoll('export', into, '--into', `${root}/${name}`);
    expect(await exportInto('zk')).toMatchObject(failure(3, 'already contains data'));
    expect(await exportInto('back')).toMatchObject({ code: 0, err: '' });
    expect(readdirSync(`${root}/back/version-2`).sort()).toEqual([
      'acceptedEpoch',
      'currentEpoch',
      'quoll-export',
      'snapshot.300000000',
    ]);
    expect(readFileSync(`${root}/back/myid`, 'utf8')).toBe('7\n');
  });

  it('print their results as JSON, with the position that recover reports', async () => {
    const { root, config, into } = await site();
    const resultOf = async (...args: string[]) => JSON.parse((await quoll(...args, '--json')).out);
    const imported = await resultOf('import', config, '--into', into);
    expect(imported).toMatchObject({ into, epoch: 2, verifiedZxid: '0x200000005' });
    await (await TestRun.start([], { directory: root })).server.close();
    const recovered = await resultOf('recover', into, '--into', `${root}/new`);
    const exported = await resultOf('export', into, '--into', `${root}/back`);
    expect(exported.position).toEqual(Array(4).fill(expect.any(Number)));
    const { position, znodes } = exported;
    expect(recovered).toMatchObject({ position, znodes, isLogCorrupt: false });
    expect(recovered.zxid).toMatch(/^0x3[0-9a-f]{8}$/);
  });

  it('fence the source of an export, unless it is a rehearsal', async () => {
    const { root, config, into } = await site();
    await quoll('import', config, '--into', into);
    expect((await quoll('export', into, '--into', `${root}/trial`, '--no-fence')).code).toBe(0);
    await (await TestRun.start([], { directory: root })).server.close();
    await quoll('export', into, '--into', `${root}/back`);
    await expect(TestRun.start([], { directory: root })).rejects.toThrow(
      `remove ${into}/quoll/exported`,
    );
  });

  it('keep what exact writes have set, and warn of a guard', async () => {
    const { root } = await site();
    const source = await TestRun.start([], { directory: root });
    let zk = await connect(`127.0.0.1:${source.server.port}`);
    const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }];
    const stat = { version: 5, aversion: 2, ctime: 1_000, mtime: 2_000 };
    const create = { kind: 'create', data: null, acl, exact: { counter: 0, stat } } as const;
    await treeOf(zk).commit([
      { ...create, path: '/app' },
      { ...create, path: '/app/box', lifetime: { mode: 'container' } },
    ]);
    await raise(zk, '/app', 2 ** 30 + 5);
    await treeOf(zk).guard('/half', GuardAction.blockWrites, 'cp');
    const expected = await exactly(zk, '/app');
    expect(expected).toMatchObject({ '': { counter: 2 ** 30 + 5 }, '/box': stat });
    await zk.close();
    await source.server.close();
    const exported = await quoll('export', `${root}/data`, '--into', `${root}/back`);
    expect(exported).toMatchObject(failure(0, 'left /half incomplete'));
    const args = ['--data-log-dir', `${root}/back`, '--into', `${root}/again/data`];
    expect(await quoll('import', `${root}/back`, ...args)).toMatchObject({ code: 0 });
    const again = await TestRun.start([], { directory: `${root}/again` });
    zk = await connect(`127.0.0.1:${again.server.port}`);
    expect(await exactly(zk, '/app')).toEqual(expected);
    await zk.close();
    await again.server.close();
  });

  it('refuse a log volume that is not mounted', async () => {
    const { root, config } = await site();
    rmSync(`${root}/logs/version-2`, { recursive: true });
    expect(await quoll('import', config, '--dry-run')).toMatchObject(failure(3, 'is mounted'));
  });

  it('name what is wrong with the arguments', async () => {
    const { root, config, log } = await site();
    expect(await quoll('import', config)).toMatchObject(failure(2, '--into'));
    expect(await quoll('import', `${root}/none`, '--dry-run')).toMatchObject(
      failure(2, 'no such file'),
    );
    expect(await quoll('import', log, '--dry-run')).toMatchObject(failure(2, 'zoo.cfg'));
    expect(await quoll('import', root, '--dry-run')).toMatchObject(
      failure(3, 'no ZooKeeper snapshot'),
    );
    expect(await quoll('import', `${root}/zk`, '--dry-run')).toMatchObject(
      failure(3, '--data-log-dir'),
    );
    for (const target of ['zk', 'logs/version-2']) {
      expect(await quoll('import', config, '--into', `${root}/${target}`)).toMatchObject(
        failure(3, "ZooKeeper's files"),
      );
    }
    expect(await quoll('export', config, '--into', `${root}/back`)).toMatchObject(
      failure(3, 'no Quoll data'),
    );
  });

  it('leave nothing that a server starts on when the source is corrupt', async () => {
    const { root, config, into, log } = await site();
    writeFileSync(log, readFileSync(log).fill(0xee, 100, 101));
    expect(await quoll('import', config, '--into', into)).toMatchObject(
      failure(3, `${log}, byte 77`),
    );
    expect(await quoll('log', log)).toMatchObject({
      ...failure(3, 'byte 77'),
      out: expect.stringContaining('createSession'),
    });
    await expect(TestRun.start([], { directory: root })).rejects.toThrow(
      '"quoll import" did not finish',
    );
  });

  it.each([
    [true, '\r\x1b[K25% readi\r\x1b[K'],
    [false, ''],
  ])('show progress only on a terminal (%s)', async (isTTY, expected) => {
    const written: string[] = [];
    await withProgress(async (report) => report({ step: 'reading', done: 1, total: 4 }), {
      isTTY,
      columns: 10,
      write: (text) => written.push(text),
    });
    expect(written.join('')).toBe(expected);
  });
});

describe('quoll log', () => {
  it("filters ZooKeeper's log, and escapes what clients wrote", async () => {
    const history = sample();
    history.create('/a b\u202e', '\x1b[2J\n');
    const { config } = await site(history);
    const zxids = async (...args: string[]) =>
      (await records(config, ...args)).map(({ zxid }) => zxid);
    expect(await zxids('--path', '/a/b/')).toEqual(['0x100000003', '0x100000005']);
    expect(await zxids('--path', '/a', '--session', '0x0100004200000002')).toEqual([
      '0x200000003',
      '0x200000005',
    ]);
    expect(
      await zxids('--since', '0x100000002', '--until', '2023-11-14 23:13:22,000+01:00'),
    ).toEqual(['0x100000002', '0x100000003']);
    expect(await zxids('--since', '15m')).toEqual([]);
    expect((await quoll('log', config, '--zxid', '0x200000006', '--data')).out).toBe(
      '2023-11-14T22:13:35.000Z 0x200000006 0x100004200000002 create "/a b\\u202e" bytes=5 data="\\u001b[2J\\n"\n',
    );
  });

  it.each([
    ['EPIPE', { code: 0, err: '' }],
    ['ENOSPC', failure(1, 'cannot write to standard output')],
  ])('waits for its output, and stops reading at %s', async (code, expected) => {
    const { root, config } = await site();
    writeFileSync(`${root}/logs/version-2/log.300000001`, 'corrupt'.repeat(10));
    const stdout = new Writable({
      write: (_bytes, _encoding, done) =>
        setImmediate(done, Object.assign(new Error(code), { code })),
    }).on('error', () => {});
    const stdio = { stdin: process.stdin, stdout };
    expect(await ran((terminal) => runCommandLine(['log', config], terminal, stdio))).toMatchObject(
      expected,
    );
  });

  it.each(['--since=2026-02-30', '--until=soon', '--zxid=0x', '--session=me', '--path=a'])(
    'rejects %s',
    async (option) => {
      expect(await quoll('log', '.', option)).toMatchObject(failure(2, 'is invalid'));
    },
  );

  it('reads across segments and snapshots while the server writes', async () => {
    const { root, into } = await site();
    const run = await TestRun.start(['snapCount=20', 'quoll.purge=false'], { directory: root });
    const zk = await connect(`127.0.0.1:${run.server.port}`);
    const paths = Array.from({ length: 100 }, (_, i) => `/n${i}`);
    const reads = [];
    for (const [i, path] of paths.entries()) {
      await zk.create(path, Buffer.alloc(60_000, 1));
      if (i % 33 === 0) reads.push(records(into, '--path', '/'));
    }
    for (const [i, seen] of (await Promise.all(reads)).entries()) {
      expect(seen.map(({ path }) => path)).toEqual(
        paths.slice(0, Math.max(seen.length, 33 * i + 1)),
      );
    }
    const { stat } = await zk.getData('/n98');
    await zk.close();
    await run.server.close();
    expect(readdirSync(`${into}/quoll/log`).length).toBeGreaterThan(2);
    expect(await records(into, '--path', '/', '--since', String(stat.czxid))).toMatchObject([
      { path: '/n98' },
      { path: '/n99' },
    ]);
  });

  it("shows each znode that Keeper's writes or a session's end changed", async () => {
    const run = await TestRun.start([]);
    onTestFinished(() => run.end());
    const client = await run.client();
    const multi = (...ops) => client.call(Op.multi, (out) => encodeMultiRequest(out, ops));
    const create = (path, flags = 0) => ({
      type: Op.createIfNotExists,
      request: createRequest(path, { data: 'xy', flags }),
    });
    const long = `/k/${'p'.repeat(1_100)}`;
    await multi(create('/k'), create('/k'), create('/k/a'), create('/k/a/b'));
    await multi(
      { type: Op.checkNotExists, request: { path: '/k/x', version: -1 } },
      { type: Op.removeRecursive, request: { path: '/k/a', limit: 2 } },
      { type: Op.tryRemove, request: { path: '/k/a', version: -1 } },
      create(long),
      create(`${long}/e`, 1),
    );
    await client.call(Op.closeSession);
    const lines = await records(`${run.directory}/data`, '--path', '/k');
    expect(
      lines.map(({ operation, path, cause, bytes }) => [operation, path, cause, bytes]),
    ).toEqual([
      ['createIfNotExists', '/k', 'multi', 2],
      ['createIfNotExists', '/k', 'noChange', undefined],
      ['createIfNotExists', '/k/a', 'multi', 2],
      ['createIfNotExists', '/k/a/b', 'multi', 2],
      ['delete', '/k/a/b', 'removeRecursive', undefined],
      ['delete', '/k/a', 'removeRecursive', undefined],
      ['tryRemove', '/k/a', 'noChange', undefined],
      ['createIfNotExists', long, 'multi', 2],
      ['createIfNotExists', `${long}/e`, 'multi', 2],
      ['delete', `${long}/e`, 'closeSession', undefined],
    ]);
  });

  it('shows who changed what on a running Quoll', async () => {
    const { root, config, into } = await site();
    await quoll('import', config, '--into', into);
    const run = await TestRun.start([], { directory: root });
    const zk = await connect(`127.0.0.1:${run.server.port}`);
    await zk.addAuth('digest', 'alice:secret');
    await zk
      .multi()
      .create('/n', Uint8Array.of(0xff))
      .check('/n', { version: 0 })
      .create('/n/e', 'x', { ephemeral: true, sequential: true })
      .commit();
    await expect(zk.multi().check('/n', { version: 0 }).delete('/n').commit()).rejects.toThrow();
    await zk.create('/m');
    const failing = zk.multi().setData('/m', '1').check('/m', { version: 7 }).delete('/m');
    await expect(failing.commit()).rejects.toThrow();
    await zk.close();
    expect(await records(into, '--path', '/m')).toMatchObject([
      { operation: 'create' },
      { operation: 'setData', error: 'rolledBack' },
      { operation: 'check', error: 'badVersion' },
      { operation: 'delete', error: 'rolledBack' },
    ]);
    expect(await records(into, '--path', '/n', '--data', '--since', '1h')).toMatchObject([
      {
        operation: 'create',
        path: '/n',
        dataBase64: '/w==',
        identities: ['ip:127.0.0.1', 'digest:alice'],
      },
      { operation: 'create', path: '/n/e0000000000', data: 'x', cause: 'multi' },
      { operation: 'delete', path: '/n', error: 'notEmpty' },
      { operation: 'delete', path: '/n/e0000000000', cause: 'closeSession' },
    ]);
    expect(await quoll('export', into, '--into', `${root}/back`)).toMatchObject(
      failure(3, 'locked'),
    );
    await run.server.close();
    const segment = `${into}/quoll/log/${readdirSync(`${into}/quoll/log`)
      .sort()
      .find((name) => readFileSync(`${into}/quoll/log/${name}`).includes('/n/e'))}`;
    const bytes = readFileSync(segment);
    writeFileSync(segment, bytes.fill(1, bytes.indexOf('/n/e'), bytes.indexOf('/n/e') + 1));
    expect(await quoll('log', into)).toMatchObject(failure(3, `${segment}, byte `));
  });
});
