import { mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { digestOf, newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { raise, treeOf } from '../../../test/kit/subtree.test-helper.ts';
import { escapePath, expectMode } from '../../common/base/platform.test-helper.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { GuardAction } from '../../common/protocol/exact.ts';
import { encodeMultiRequest, type MultiOp } from '../../common/protocol/multi.ts';
import { connect } from '../../entry/client.ts';
import { recordingAudit } from '../port/audit/audit.test-helper.ts';
import { createBody, request, setBody } from '../port/server.test-helper.ts';
import { TestServer } from '../port/test-server.test-helper.ts';

async function start(name = 'audit.log') {
  const directory = newDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = `${directory}/${name}`;
  const run = await TestRun.start(['audit.enable=true', `quoll.auditLogFile=${escapePath(path)}`], {
    directory,
  });
  const records = () =>
    readFileSync(path, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  await expect.poll(records, { timeout: 30_000 }).not.toEqual([]);
  return { run, path, records };
}

it("records writes and failed authentications with ZooKeeper's fields", async () => {
  const { run, path, records } = await start();
  const client = await run.client();
  const multi = (...ops: MultiOp[]) => client.call(Op.multi, (out) => encodeMultiRequest(out, ops));
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const target = { path: '/a', version: -1 };
  await client.auth('digest', 'bob\n":pw');
  await client.create('/a');
  await client.create('/a');
  await client.call(Op.setData, setBody('/a', 'data'));
  await multi(
    { type: Op.check, request: target },
    { type: Op.create, request: { path: '/a/e', data: null, acl, flags: 3 } },
  );
  await multi({ type: Op.check, request: target }, { type: Op.delete, request: target });
  await client.call(Op.closeSession);
  const zk = await connect(`127.0.0.1:${run.server.port}`);
  await zk.exists('/a');
  await zk.setACL('/a', [{ perms: 3, scheme: 'digest', id: digestOf('bob', 'pw') }]);
  await zk.delete('/a');
  await zk.close();
  await (await run.client()).auth('local', 'wrong');
  await run.end(true);
  const bob = {
    session: expect.stringMatching(/^0x\w+$/),
    user: '127.0.0.1,bob\n"',
    ip: '127.0.0.1',
  };
  expect(records()).toMatchObject([
    { time: expect.any(Number), operation: 'serverStart', result: 'success' },
    { ...bob, operation: 'create', znode: '/a', znode_type: 'persistent', result: 'success' },
    { operation: 'create', znode: '/a', result: 'failure', error: Err.nodeExists },
    { operation: 'setData', znode: '/a', result: 'success' },
    { operation: 'create', znode: '/a/e0000000000', znode_type: 'ephemeral_sequential' },
    { operation: 'multiOperation', result: 'failure', error: Err.notEmpty },
    { operation: 'ephemeralZNodeDeletionOnSessionCloseOrExpire', znode: '/a/e0000000000' },
    { operation: 'setAcl', acl: 'digest:bob:x:rw', result: 'success' },
    { operation: 'delete', znode: '/a', result: 'success' },
    { operation: 'authenticate', scheme: 'local', ip: '127.0.0.1', result: 'failure' },
    { operation: 'serverStop', result: 'invoked' },
  ]);
  expectMode(path, 0o600);
});

it('keeps serving while the file cannot be written, and follows rotation', async () => {
  const { run, path, records } = await start();
  renameSync(path, `${path}.1`);
  mkdirSync(path);
  expect(await (await run.client()).create('/a')).toBe(Err.ok);
  await run.said.times(1, 'cannot write the audit log; records are lost');
  rmSync(path, { recursive: true });
  await run.end(true);
  expect(records()).toMatchObject([{ operation: 'serverStop' }]);
});

it('does not start if the file cannot be opened', async () => {
  await expect(start('missing/audit.log')).rejects.toThrow('correct quoll.auditLogFile');
});

it('uses the server log without a file', async () => {
  const run = await TestRun.start(['audit.enable=true']);
  await run.end();
  expect(run.said.count('audit')).toBe(2);
});

it.each(['success', 'unknown', 'failure'])('records a write whose client is gone: %s', (result) => {
  const { records, audit } = recordingAudit();
  const server = new TestServer({}, { audit });
  const peer = server.client();
  server.log.automatic = false;
  server.writable = result !== 'failure';
  server.exchange(peer, request(1, Op.create, createBody('/a', '')));
  peer.hangUp();
  server.clock.settle();
  if (result === 'unknown') audit.abandonWrites();
  server.log.finish();
  server.clock.settle();
  expect(records).toMatchObject([{ operation: 'create', znode: '/a', result }]);
});

it('CVE-2026-84439, CVE-2026-84501: what a client sends forges no field and no line', async () => {
  const { run, records } = await start();
  const forged = 'x\tresult=success","znode":"/forged"}\n{"operation":"delete';
  const zk = await connect(`127.0.0.1:${run.server.port}`);
  await zk.addAuth('digest', `${forged.replaceAll(':', '=')}:pw`);
  await zk.create('/a');
  const id = digestOf(forged.replaceAll(':', '='), 'pw');
  await zk.setACL('/a', [{ perms: 31, scheme: 'digest', id }]);
  await zk.close();
  await (await run.client()).auth('ensemble', forged);
  await run.end(true);
  expect(records().map(({ operation, znode, result }) => [operation, znode, result])).toEqual([
    ['serverStart', undefined, 'success'],
    ['create', '/a', 'success'],
    ['setAcl', '/a', 'success'],
    ['authenticate', undefined, 'failure'],
    ['serverStop', undefined, 'invoked'],
  ]);
  expect(JSON.stringify(run.said)).not.toContain('forged');
});

it('records exact writes and guards, but not those that change nothing', async () => {
  const { run, records } = await start();
  const zk = await connect(`127.0.0.1:${run.server.port}`);
  const other = await connect(`127.0.0.1:${run.server.port}`);
  const tree = treeOf(zk);
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }];
  const lifetime = { mode: 'container' } as const;
  await tree.guard('/a', GuardAction.blockWrites, 'cp');
  await tree.commit([
    { kind: 'check the guard of', path: '/a' },
    { kind: 'create', path: '/a', data: null, acl, lifetime, exact: { counter: 7 } },
  ]);
  await raise(zk, '/a', 3);
  await raise(zk, '/a', 9);
  await expect(other.setData('/a', 'x')).rejects.toMatchObject({ code: Err.operationTimeout });
  await tree.guard('/a', GuardAction.release, '');
  await Promise.all([zk.close(), other.close()]);
  await run.end(true);
  expect(records().filter(({ znode }) => znode === '/a')).toMatchObject([
    { operation: 'guard', result: 'success' },
    { operation: 'create', znode_type: 'container', result: 'success' },
    { operation: 'setData', result: 'success' },
    { operation: 'setData', result: 'failure', error: Err.operationTimeout },
    { operation: 'releaseGuard', result: 'success' },
  ]);
});

it('records the deletion of 10,000 ephemerals before a later write', async () => {
  const { run, records } = await start();
  const [owner, other] = [await run.client(), await run.client()];
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }];
  const creates = Array.from({ length: 10_000 }, (_, i) => ({
    type: Op.create,
    request: { path: `/e${i}`, data: null, acl, flags: 1 },
  }));
  await owner.call(Op.multi, (out) => encodeMultiRequest(out, creates));
  await expect.poll(records, { timeout: 30_000 }).toHaveLength(10_001);
  await owner.call(Op.closeSession);
  await other.create('/later');
  await run.end(true);
  expect(records().findIndex(({ znode }) => znode === '/later')).toBe(20_001);
});
