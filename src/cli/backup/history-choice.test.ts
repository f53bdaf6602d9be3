import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { beforeAll, expect, it } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { connect } from '../../entry/client.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const root = newDirectory();
const archive = `${root}/archive`;
const SETTINGS = [`quoll.archive.url=${escapePath(archive)}`, 'quoll.archive.intervalMs=10'];
const quoll = (...args: string[]) => runWithStdio(args);
const list = async () => JSON.parse((await quoll('archive', 'list', archive, '--json')).out);
const lastOfProduction = async () => `zxid ${(await list())[0].ranges[0].to.zxid},`;
const histories: Record<string, { id: string; zxid: string }> = {};

/** Runs a server in a directory of this name until the archive has one write of it. */
async function run(name: string, restoredFrom?: string) {
  const directory = `${root}/${name}`;
  mkdirSync(directory);
  if (restoredFrom !== undefined) {
    const history = ['--history', histories[restoredFrom].id];
    await quoll('restore', archive, ...history, '--into', `${directory}/data`);
  }
  const server = await TestRun.start(SETTINGS, { directory });
  const client = await connect(`127.0.0.1:${server.server.port}`);
  const zxid = `0x${(await client.setData('/', name)).mzxid.toString(16)}`;
  await until(async () => {
    const { id, ranges = [], hosts = [] } = (await list()).at(-1) ?? {};
    histories[name] = { id, zxid };
    return ranges.at(-1)?.to.zxid === zxid && hosts.length > 0;
  }, 30_000);
  await client.close();
  await server.end(true);
}

function configOf(name: string): string[] {
  const file = `${root}/${name}.cfg`;
  const dataDir = `dataDir=${escapePath(`${root}/${name}/data`)}`;
  writeFileSync(file, [dataDir, 'clientPort=2181', ...SETTINGS].join('\n'));
  return ['--config', file];
}

beforeAll(async () => {
  mkdirSync(archive);
  await run('production');
  await run('rehearsal', 'production');
});

it('lists the histories instead of taking the one that seems to replace the other', async () => {
  const { production, rehearsal } = histories;
  await expect.poll(async () => (await list())[0].replacedBy).toBe(rehearsal.id);
  const { code, err } = await quoll('restore', ...configOf('lost'));
  expect(code).toBe(3);
  const [first, second] = await list();
  expect(err).toContain(
    `${production.id} (replaced by ${rehearsal.id}): hosts ${hostname()}; last upload ${first.lastUpload}; origin: none`,
  );
  expect(err).toContain(
    `${second.lastUpload}; origin: restored or recovered from ${production.id}`,
  );
  expect(err.match(/(?<=--history )[0-9a-f]{8}/g)).toEqual([rehearsal.id, production.id]);
  expect(err).toContain(`${rehearsal.id} (newest):`);
  const chosen = await quoll('restore', ...configOf('lost'), '--history', production.id);
  expect(chosen).toMatchObject({ code: 0, out: expect.stringContaining(await lastOfProduction()) });
});

it('warns of a chosen history only if it was replaced', async () => {
  const { production, rehearsal } = histories;
  const restore = (id: string) => quoll('restore', archive, '--dry-run', '--history', id);
  expect((await restore(production.id)).err).toContain(`was replaced by ${rehearsal.id}`);
  expect(await restore(rehearsal.id)).toMatchObject({ code: 0, err: '' });
});

it('reads the ancestors of a history, although another has replaced them first', async () => {
  await run('successor', 'production');
  const { production, rehearsal, successor } = histories;
  const restore = ['restore', archive, '--dry-run', '--history', successor.id, '--until'];
  expect((await quoll(...restore, production.zxid)).out).toContain(`zxid ${production.zxid},`);
  expect((await quoll(...restore, rehearsal.zxid)).code).toBe(3);
});

it("takes the history of the server's data, and names those that may be later", async () => {
  const { production, rehearsal } = histories;
  const { code, out, err } = await quoll('restore', ...configOf('production'), '--dry-run');
  expect([code, out]).toEqual([0, expect.stringContaining(await lastOfProduction())]);
  expect(err).toMatch(
    new RegExp(`reading history ${production.id}.*later writes: ${rehearsal.id}`),
  );
});
