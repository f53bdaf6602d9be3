import { mkdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { expectMode } from '../../common/base/platform.test-helper.ts';
import { Err } from '../../common/protocol/constants.ts';
import { localAccessPath, parseLocalAccess } from './local-access.ts';

function accessIn(directory: string) {
  return parseLocalAccess(readFileSync(localAccessPath(`${directory}/data`), 'utf8'));
}

it('a server writes its address and local token to a file that only its user can read', async () => {
  const run = await TestRun.start([]);
  const access = accessIn(run.directory);
  expect(access?.server).toBe(`127.0.0.1:${run.server.port}`);
  expectMode(localAccessPath(`${run.directory}/data`), 0o600);
  const client = await run.client();
  expect(await client.auth('local', access?.token ?? '')).toBe(Err.ok);
  const stranger = await run.client();
  expect(await stranger.auth('local', '')).toBe(Err.authFailed);
  await stranger.closed;
  await run.end(true);
  const again = await TestRun.start([], { directory: run.directory });
  expect(accessIn(run.directory)?.token).not.toBe(access?.token);
  const late = await again.client();
  expect(await late.auth('local', access?.token ?? '')).toBe(Err.authFailed);
  await again.end();
});

it('a server that listens on all addresses writes localhost', async () => {
  const run = await TestRun.start(['clientPortAddress=']);
  expect(accessIn(run.directory)?.server).toBe(`localhost:${run.server.port}`);
  await run.end();
});

it('a server that cannot write the file still serves, and logs the consequence', async () => {
  const directory = newDirectory();
  // A file cannot be renamed over a non-empty directory.
  mkdirSync(`${localAccessPath(`${directory}/data`)}/taken`, { recursive: true });
  const run = await TestRun.start([], { directory });
  await run.said.times(
    1,
    'cannot write the local-access token; local commands need superuser credentials',
  );
  expect(await (await run.client()).create('/a')).toBe(Err.ok);
  await run.end();
});
