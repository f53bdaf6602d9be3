/** The commands that change an archive. */

import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { vi } from 'vitest';
import { escapePath } from '../../src/common/base/platform.test-helper.ts';
import { connect } from '../../src/entry/client.ts';
import { TestRun } from '../kit/running-server.test-helper.ts';
import { until } from '../kit/waiting.test-helper.ts';
import type { SweepRow } from './contract.ts';
import { asSuper, awaitingEffect } from './operator-rows.ts';
import { atFileWrite } from './stops.ts';
import { SERVER_CONFIG, type SweepTestbed } from './testbed.ts';

const HOUR_MS = 3_600_000;
const MISSING = 'the archive is missing or is another one; uploads have stopped';

function objectsIn(archive: string): string[] {
  const names = readdirSync(archive, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => /\.(?!tmp)\w+$/.test(name));
}

function startArchiving({ files }: SweepTestbed, archive: string): Promise<TestRun> {
  mkdirSync(archive);
  const lines = [`quoll.archive.url=${escapePath(archive)}`, 'quoll.archive.intervalMs=10'];
  return TestRun.start([...SERVER_CONFIG, ...lines], { directory: `${files}.archiving` });
}

/** Leaves the history of a stopped server in a new directory. */
async function writeHistory(testbed: SweepTestbed, archive: string): Promise<void> {
  const run = await startArchiving(testbed, archive);
  const zk = await connect(`127.0.0.1:${run.server.port}`);
  await until(() => objectsIn(archive).some((name) => name.endsWith('.host')));
  await zk.close();
  await run.end(true);
}

const remove: SweepRow = {
  command: 'archive remove',
  variant: 'the only history',
  stopper: atFileWrite,
  kind: 'steps',
  async prepare(testbed) {
    const archive = testbed.file('archive');
    // A history with a recent upload cannot be removed.
    const { now } = Date;
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() - HOUR_MS);
    await writeHistory(testbed, archive).finally(() => clock.mockRestore());
    const [{ id }] = JSON.parse(await testbed.offline('archive', 'list', archive, '--json'));
    return [archive, '--history', id];
  },
  observe: async (testbed) => ({ objects: objectsIn(testbed.file('archive')).join() }),
};

function hasBegun(testbed: SweepTestbed): boolean {
  return objectsIn(`${testbed.files}.archive`).length > 0;
}

const begin: SweepRow = {
  ...awaitingEffect(hasBegun),
  command: 'archive begin',
  variant: 'after a loss',
  async prepare(testbed) {
    const archive = `${testbed.files}.archive`;
    await writeHistory(testbed, archive);
    renameSync(archive, `${archive}.lost`);
    const run = await startArchiving(testbed, archive);
    testbed.cleanups.push(() => run.end());
    testbed.relay.port = run.server.port;
    await testbed.offline('create', '/later', '', ...asSuper(testbed));
    await until(() => run.said.count(MISSING) > 0);
    return asSuper(testbed);
  },
};

export const ARCHIVE_ROWS: readonly SweepRow[] = [remove, begin];
