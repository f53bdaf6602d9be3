import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { ensembleOf } from '../../../test/kit/ensemble.test-helper.ts';
import { HTTP_LINES, HttpClient, startHttp } from '../../../test/kit/http.test-helper.ts';
import { splitWords } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const SLOW = { timeout: 30_000 };
const shed = (line: string) => runWithStdio(splitWords(`shed ${line}`));

it('closes the given share gradually, and keeps every session', async () => {
  const audited = ['audit.enable=true', 'quoll.auditLogFile=$DIR/audit.log'];
  // An election, which a pause of the process could cause, would end the shedding.
  const timing = ['minSessionTimeout=1000', 'quoll.electionTimeoutMs=5000'];
  const run = (await ensembleOf([...HTTP_LINES, ...audited, ...timing])).run(1);
  const [address, local] = [`127.0.0.1:${run.server.port}`, `--data-dir ${run.directory}/data`];
  const clients = await Promise.all(
    Array.from({ length: 10 }, () => connect(address, { sessionTimeoutMs: 30_000 })),
  );
  onTestFinished(async () => void (await Promise.all(clients.map((zk) => zk.close()))));
  await Promise.all(clients.map((zk, i) => zk.create(`/e${i}`, '', { ephemeral: true })));
  await new HttpClient(run.server.httpUrl).get('children');
  const ids = clients.map((zk) => zk.sessionId);
  const reconnects = () => run.figure('connection_revalidate_count');

  expect((await shed(`--percent 100 --server ${address}`)).err).toContain('only the super user');
  const startedMs = performance.now();
  expect((await shed(`--percent 40 --over 1 ${local}`)).out).toBe('closed 4 of 4 connections\n');
  expect(performance.now() - startedMs).toBeGreaterThan(750);
  await expect.poll(reconnects, SLOW).toBe(4);
  await Promise.all(clients.map((zk) => zk.sync('/')));

  // This session could expire before a Java client has reconnected.
  const brief = await connect(address, { sessionTimeoutMs: 3_000 });
  expect((await shed(`--percent 100 --over 0 ${local}`)).out).toBe('closed 10 of 10 connections\n');
  await brief.close();
  for (const [i, zk] of clients.entries()) {
    expect((await zk.exists(`/e${i}`))?.ephemeralOwner).toBe(ids[i]);
    expect(zk.sessionId).toBe(ids[i]);
  }

  const before = await reconnects();
  const slow = shed(`--percent 100 --over 3600 ${local}`);
  await expect.poll(reconnects, SLOW).toBe(before + 1);
  expect((await shed(`--percent 0 ${local}`)).code).toBe(0);
  expect((await slow).code).toBe(1);
  const audit = () => readFileSync(`${run.directory}/audit.log`, 'utf8').match(/\bshed\b/g);
  await expect.poll(audit, SLOW).toHaveLength(4);
});

it('refuses on a standalone server, and a share above 100 %', async () => {
  const local = `--data-dir ${(await startHttp()).run.directory}/data`;
  expect((await shed(`--percent 50 ${local}`)).err).toContain('no other server');
  expect((await shed(`--percent 101 ${local}`)).code).toBe(2);
});
