import { describe, expect, it } from 'vitest';
import { ARCHIVE_URL } from '../archive/archive-testbed.test-helper.ts';
import { Bucket } from '../archive/bucket.ts';
import { simulatedConfig } from '../config.ts';
import { Generations } from './lineage.test-helper.ts';

const ALL = [1, 2, 3];
const MAJORITY = ['quoll.bootstrap=majority'];

class ServersWithBucket extends Generations {
  override readonly bucket: Bucket = new Bucket(this.world);
}

/** The servers `ids` have run standalone twice, and those in `used` have the znode `/dataN`. */
async function ranAlone(ids: number[], used: number[], lines: string[] = [], seed = 1) {
  const all = new ServersWithBucket(seed, 3, lines);
  for (const id of ids) {
    const server = all.server(id);
    server.config = simulatedConfig(lines, id);
    for (const isLast of [false, true]) {
      server.start();
      await all.wait(2);
      if (isLast && used.includes(id)) await all.create(id, `/data${id}`);
      if (lines.includes(ARCHIVE_URL)) await all.wait(10);
      server.kill();
    }
  }
  return all;
}

describe('servers that have run standalone without a client', () => {
  it.each(ALL)('join the data of server %i', async (id) => {
    const all = await ranAlone(ALL, [id], id === 2 ? ['dataLogDir=/log'] : []);
    all.run(ALL);
    expect(await all.names(...ALL)).toEqual(Array(3).fill(`data${id}`));
    await all.untilVoters(id, 3);
    expect(all.setAside(...ALL)).toEqual(['', '', '']);
  });

  it.each([[ALL], [[1]], [[3]]])('form an empty ensemble if they are %j', async (ids) => {
    const all = await ranAlone(ids, []);
    all.run(ALL);
    expect(await all.names(...ALL)).toEqual(['', '', '']);
  });

  it.each([
    [ALL, 1],
    [ALL, 2],
    [[1, 3], 3],
    [[2, 3], 3],
  ])('of %j make no majority without server %i, even after a restart', async (ids, id) => {
    const all = await ranAlone(ids, [id], MAJORITY);
    for (let start = 0; start < 2; start++) {
      all.run(ALL.filter((one) => one !== id));
      await all.wait(15);
      expect(all.serving()).toEqual([]);
    }
    all.run([id]);
    expect(await all.names(...ALL)).toEqual(Array(3).fill(`data${id}`));
  });

  it.each([1, 2, 3])('join through repeated power failures, with seed %i', async (seed) => {
    const all = await ranAlone(ALL, [3], [], seed);
    for (let step = 1; step <= 30; step++) {
      all.run(ALL);
      await all.wait(step * step * 0.0005);
      for (const id of ALL) all.server(id).powerOff();
    }
    all.run(ALL);
    expect(await all.names(...ALL)).toEqual(['data3', 'data3', 'data3']);
  });
});

describe('a conversion that needs an unused server for its quorum', () => {
  async function waiting() {
    const all = await ranAlone(ALL, [1, 3]);
    all.run([1, 2]);
    await all.wait(15);
    expect(all.serving()).toEqual([]);
    return all;
  }

  it('waits for all voters, and lets the operator keep the data of the last', async () => {
    const all = await waiting();
    all.run(ALL);
    await all.wait(15);
    expect(all.serving()).toEqual([]);
    all.server(1).wipe();
    all.run([1]);
    expect(await all.names(...ALL)).toEqual(['data3', 'data3', 'data3']);
  });

  it('names the missing voter, and goes on once its line is removed', async () => {
    const all = await waiting();
    expect(all.statuses.get(1)?.service().reasons).toContainEqual(
      expect.objectContaining({
        code: 'awaiting-empty-voters',
        servers: [3],
        advice: expect.stringContaining('remove its server line'),
      }),
    );
    all.run([1, 2], [1, 2]);
    expect(await all.names(1, 2)).toEqual(['data1', 'data1']);
  });

  it('does not wait if the data was recovered', async () => {
    const all = await ranAlone(ALL, [1]);
    await all.succeed(1);
    all.run([1, 2]);
    expect(await all.names(1, 2)).toEqual(['data1', 'data1']);
  });
});

describe('an archived standalone history', () => {
  it.each([1, 3])('that server %i never used blocks no bootstrap and no restore', async (id) => {
    const all = await ranAlone([id], [], [ARCHIVE_URL, 'quoll.archive.restoreAtBootstrap=true']);
    all.run(ALL);
    await all.wait(10);
    expect(all.serving()).toEqual(ALL);
    await all.create(1, '/data');
    await all.wait(10);
    for (const server of all.servers) server.wipe();
    await all.wait(600);
    all.run(ALL);
    expect(await all.names(1)).toEqual(['data']);
  });

  it('with a write blocks an empty ensemble', async () => {
    const all = await ranAlone([1], [1], [ARCHIVE_URL]);
    all.server(1).wipe();
    all.server(2).config = simulatedConfig([], 2);
    all.server(2).start();
    await all.wait(2);
    all.run(ALL);
    await all.wait(10);
    expect(all.reasons(1)).toContain('awaiting-archive');
  });
});

describe('of two servers with standalone data', () => {
  it('neither starts an ensemble if a lower id is empty', async () => {
    const all = await ranAlone(ALL, [2, 3]);
    all.run(ALL);
    await all.wait(15);
    expect(all.serving()).toEqual([]);
  });

  it.each(['its own', 'a copy'])(
    'the higher id keeps %s, and says how to compare',
    async (data) => {
      const all = await ranAlone([1, 3], [1, 3]);
      if (data === 'a copy') all.server(3).mount(all.server(1).disk.copy());
      all.run([2, 3]);
      await all.wait(10);
      expect(all.serving()).toEqual([]);
      all.run([1]);
      await all.until(() => all.errors.has(3));
      expect(String(all.errors.get(3))).toContain('First compare the copies');
    },
  );
});
