import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ensembleOf } from '../../../test/kit/ensemble.test-helper.ts';
import { HTTP_LINES, HttpClient, startHttp } from '../../../test/kit/http.test-helper.ts';
import { freePort } from '../../../test/kit/running-server.test-helper.ts';
import { splitWords } from '../../common/base/platform.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const SLOW = { timeout: 30_000 };
const quoll = (line: string) => runWithStdio(splitWords(line));

it('a second voter may stop only once the first is back', async () => {
  const ensemble = await ensembleOf(HTTP_LINES);
  const leader = await ensemble.leader();
  const [first, second] = (await ensemble.followers()) as [number, number];
  const at = (id: number) => `--server 127.0.0.1:${ensemble.run(id).server.port}`;
  const route = (id: number) =>
    new HttpClient(ensemble.run(id).server.httpUrl).get('/safe-to-stop');
  for (const id of ensemble.ids) {
    expect((await quoll(`safe-to-stop ${at(id)} --timeout 30`)).code).toBe(0);
    await expect.poll(async () => (await route(id)).status, SLOW).toBe(200);
  }
  const stopped = at(first);
  await ensemble.stopServer(first);
  for (const id of [leader, second]) {
    const verdict = {
      code: 'quorum-at-risk',
      notReady: [{ id: first, reason: 'does not answer' }],
    };
    const { code, out } = await quoll(`safe-to-stop ${at(id)} --json`);
    expect([code, JSON.parse(out)]).toMatchObject([4, verdict]);
    expect(await route(id)).toMatchObject({ status: 503, json: verdict });
  }
  expect((await quoll(`safe-to-stop ${stopped}`)).code).toBe(1);
  expect((await quoll(`safe-to-stop ${at(second)} --id ${first}`)).code).toBe(0);
  expect((await quoll(`safe-to-stop ${at(second)} --id 9`)).out).toContain('has no server 9');
  expect((await quoll(`wait ${stopped} --timeout 0`)).code).toBe(1);

  const waiting = [quoll(`wait ${stopped}`), quoll(`safe-to-stop ${at(second)} --timeout 50`)];
  await ensemble.startServer(first);
  expect((await Promise.all(waiting)).map(({ code }) => code)).toEqual([0, 0]);

  const { server } = await ensemble.join(HTTP_LINES);
  expect((await quoll(`wait --server 127.0.0.1:${server.port}`)).code).toBe(0);
  expect((await quoll(`safe-to-stop --server 127.0.0.1:${server.port}`)).code).toBe(0);
  expect((await new HttpClient(server.httpUrl).get('/safe-to-stop')).json.code).toBe('not-a-voter');
});

it('does not wait for a leader that leaves clients to its followers', async () => {
  const ensemble = await ensembleOf(['leaderServes=no']);
  const results = await Promise.all(
    ensemble.ids.map((id) =>
      quoll(`wait --server 127.0.0.1:${ensemble.run(id).server.port} --timeout 30s`),
    ),
  );
  expect(results.map(({ code }) => code)).toEqual([0, 0, 0]);
  expect(results.map(({ out }) => out).join()).toContain('leaves clients to its followers');
});

it('finds a standalone server by its file, and does not wait for a spare voter', async () => {
  const { run, http } = await startHttp();
  const file = `${run.directory}/wait.cfg`;
  writeFileSync(file, `dataDir=/d\nclientPortAddress=127.0.0.1\nclientPort=${run.server.port}\n`);
  expect((await quoll(`wait --config ${file}`)).out).toContain('is serving as standalone');
  expect((await quoll(`safe-to-stop --config ${file} --timeout 600`)).code).toBe(4);
  expect((await http.get('/safe-to-stop')).json.code).toBe('no-spare-voter');
  expect((await quoll(`wait --config ${file}.absent`)).code).toBe(2);
});

it('stops waiting when the process has exited', async () => {
  const { pid } = spawnSync(process.execPath, ['--version']);
  const line = `wait --server 127.0.0.1:${await freePort()} --timeout 600 --pid ${pid}`;
  expect(await quoll(line)).toMatchObject({ code: 1, err: expect.stringContaining('has exited') });
});
