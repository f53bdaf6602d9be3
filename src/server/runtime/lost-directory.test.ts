import { execFile } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { expect, it } from 'vitest';
import { ensembleOf } from '../../../test/kit/ensemble.test-helper.ts';
import { HTTP_LINES, HttpClient } from '../../../test/kit/http.test-helper.ts';
import type { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath, skipOnWindows } from '../../common/base/platform.test-helper.ts';

/** Runs the program behind `zkServer.sh status`. Rejects unless it exits with 0. */
async function zkServerStatus({ directory, server }: TestRun): Promise<string> {
  const input = fileURLToPath(new URL('../../cli/zkserver-status.ts', import.meta.url));
  const [file, config] = ['status.cjs', 'zoo.cfg'].map((name) => join(directory, name));
  const output = { file, format: 'cjs', codeSplitting: false } as const;
  await build({ input, platform: 'node', output, logLevel: 'silent' });
  const address = `clientPortAddress=${server.address}\nclientPort=${server.port}`;
  writeFileSync(config, `dataDir=${escapePath(directory)}\n${address}\n`);
  return (await promisify(execFile)(process.execPath, [file, 'status', config])).stdout;
}

const healthOf = async (run: TestRun) => JSON.parse(await run.word('hlth'));
const metricsOf = async ({ server }: TestRun) =>
  (await new HttpClient(server.httpUrl).get('/metrics')).text;

/** Its memory may become the last copy, so probes must pass, and operators must get answers. */
async function expectKeptAlive(run: TestRun): Promise<void> {
  const http = new HttpClient(run.server.httpUrl);
  expect(await run.word('srvr')).toMatch(/not currently serving requests\nData directory lost \(/);
  expect(await zkServerStatus(run)).toContain('Data directory lost (');
  expect(await run.word('mntr')).toContain('zk_server_state\tfollower');
  expect([await run.word('ruok'), await run.word('isro')]).toEqual(['imok', 'rw']);
  expect((await http.get('/livez')).status).toBe(200);
  expect((await http.get('/readyz')).status).toBe(503);
  expect((await http.get('/commands/mntr')).text).toMatch(/"server_state" ?: ?"follower"/);
  expect(await healthOf(run)).toMatchObject({
    mode: 'follower',
    service: { countsForQuorum: false, reasons: [{ code: 'data-directory-lost' }] },
  });
}

it('a member without its directory stays alive while it disconnects its clients', async (context) => {
  skipOnWindows(context, 'moving a directory with open files');
  const ensemble = await ensembleOf(HTTP_LINES);
  const run = ensemble.run((await ensemble.followers())[0]);
  const client = await run.client();
  const [data, moved] = ['data', 'moved'].map((name) => join(run.directory, name));
  renameSync(data, moved);
  await client.closed;
  await expectKeptAlive(run);
  const { service } = await healthOf(run);
  expect(service).toMatchObject({ clients: 'disconnected', servesReads: false });
  expect(await metricsOf(run)).toContain('\nquoll_serving 0\n');

  renameSync(moved, data);
  await until(async () => (await healthOf(run)).service.acceptsSessions);
  expect(await (await run.client()).create('/a')).toBe(0);
  expect(await metricsOf(run)).toContain('\nquoll_serving 1\n');
});
