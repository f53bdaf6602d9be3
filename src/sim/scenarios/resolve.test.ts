import { describe, expect, it } from 'vitest';
import type { Keep } from '../../server/cluster/lineage/sides.ts';
import { simulatedConfig } from '../config.ts';
import { ALL, EnsembleWithSpares, SHORT_LOG, STAGING } from './ensemble-with-spares.test-helper.ts';

const MEMBER = ['standaloneEnabled=false'];

/** Server 1 has been rescued, while servers 2 and 3 go on as the old ensemble. */
async function split(lines: readonly string[] = []): Promise<EnsembleWithSpares> {
  const site = await EnsembleWithSpares.formed(1, lines);
  site.kill(1);
  await site.succeed(1);
  site.network.links.split(['s1', 's4', 's5'], ['s2', 's3']);
  return site;
}

async function compare(site: EnsembleWithSpares, id: number, keep: Keep) {
  site.network.links.heal();
  await site.until(() => site.sides(id)[0] !== undefined);
  await site.wait(4);
  const { sides = [], rejoining } = await site.ask(id, { command: 'status', keep });
  return {
    writes: Object.fromEntries(sides.map((one) => [one.name, one.writesSinceSplit])),
    prospects: rejoining?.servers.map(({ serverId, prospect }) => `${serverId} ${prospect}`),
    lines: rejoining?.lines ?? [],
  };
}

function runWith(site: EnsembleWithSpares, ids: readonly number[], lines: readonly string[]): void {
  for (const id of ids) {
    site.kill(id);
    site.server(id).config = simulatedConfig(['gossip.enabled=false', ...lines], id);
    site.server(id).start();
  }
}

async function fill(site: EnsembleWithSpares, id: number, act: 'read' | 'write'): Promise<void> {
  const firstSlot = (): number => site.statuses.get(id)?.clients?.storage.log.firstSlot ?? 0;
  for (let i = 0; firstSlot() < 40; i++)
    await (act === 'read' ? site.names(id, id, id, id) : site.create(id, `/${i}`));
}

describe('client writes since the split', () => {
  it.each([
    [[], { old: 'no', new: 'no' }],
    [[1], { old: 'no', new: 'yes' }],
    [[2], { old: 'yes', new: 'no' }],
    [[1, 2], { old: 'yes', new: 'yes' }],
  ])('after writes through the servers %j, and reads through both', async (writers, expected) => {
    const site = await split();
    site.run([1], [1]);
    for (const id of writers) await site.create(id, '/later');
    await site.names(1, 2);
    for (const id of [1, 3]) expect((await compare(site, id, 'old')).writes).toEqual(expected);
  });

  it('include a write just before the command, also beside a standalone successor', async () => {
    const site = await split();
    site.runAt([1], [1]);
    await site.names(1);
    expect((await compare(site, 1, 'old')).writes).toEqual({ old: 'no', new: 'no' });
    await site.create(2, '/later');
    const { sides } = await site.ask(1, { command: 'status', keep: 'old' });
    expect(sides?.map((one) => one.writesSinceSplit)).toEqual(['no', 'yes']);
  });

  it('are unknown if the log is trimmed, unless its rest has one', async () => {
    const site = await split([SHORT_LOG]);
    site.run([1], [1]);
    await site.create(1, '/trimmed');
    await fill(site, 1, 'read');
    await fill(site, 2, 'write');
    expect((await compare(site, 1, 'old')).writes).toEqual({ old: 'yes', new: 'unknown' });
  });

  it('are unknown for a sibling that was made from a later point', async () => {
    const site = await EnsembleWithSpares.formed(1);
    site.kill(1);
    await site.create(2, '/later');
    site.kill(2, 3);
    for (const id of [1, 2]) await site.succeed(id);
    for (const id of [1, 2]) site.run([id], [id]);
    await site.names(1, 2);
    site.run([1, 2], [1, 2]);
    expect((await compare(site, 1, 'this')).writes).toEqual({ this: 'no', other: 'unknown' });
  });
});

interface Case {
  start(site: EnsembleWithSpares): unknown;
  keep: Keep;
  prospects: string[];
  /** The ids in the lines to set. */
  listed: number[];
  /** The emptied servers that wait for those lines. */
  waiting: number[];
}

const CASES: Record<string, Case> = {
  'a successor with the old lines': {
    start: (site) => site.run([1], ALL),
    keep: 'old',
    prospects: ['1 joins'],
    listed: [],
    waiting: [],
  },
  'a member with only its own line': {
    start: (site) => site.runAt([1], [1], MEMBER),
    keep: 'old',
    prospects: ['1 joins'],
    listed: [1, 2, 3],
    waiting: [],
  },
  'a standalone successor': {
    start: (site) => site.runAt([1], [1]),
    keep: 'old',
    prospects: ['1 is-standalone'],
    listed: [1, 2, 3],
    waiting: [1],
  },
  'old servers beside a standalone successor': {
    start: (site) => site.runAt([1], [1]),
    keep: 'new',
    prospects: ['2 kept-is-standalone', '3 kept-is-standalone'],
    listed: [1, 2, 3],
    waiting: [2, 3],
  },
  'old servers beside a successor that does not list them': {
    start: (site) => site.runAt([1], [1], MEMBER),
    keep: 'new',
    prospects: ['2 follows', '3 follows'],
    listed: [1, 2, 3],
    waiting: [],
  },
};

describe('the prospect of joining', () => {
  it.each(Object.entries(CASES))('comes true for %s', async (_, row) => {
    const site = await split();
    await row.start(site);
    await site.wait(3);
    const { prospects, lines } = await compare(site, 1, row.keep);
    expect(prospects.toSorted()).toEqual(row.prospects);
    expect(lines.map((line) => Number(/^server\.(\d+)=/.exec(line)?.[1]))).toEqual(row.listed);
    await site.ask(1, { command: 'resolve', keep: row.keep });
    await site.wait(15);
    expect(site.serving()).toEqual(ALL.filter((id) => !row.waiting.includes(id)));
    for (const id of row.waiting) {
      const reasons = site.statuses.get(id)?.service().reasons;
      expect(reasons).toMatchObject([
        { code: 'awaiting-server-lines', detail: lines.join(' ') },
        { code: 'data-set-aside' },
      ]);
    }
    expect([...site.errors]).toEqual([]);
    if (lines.length > 0) runWith(site, ALL, lines);
    for (const id of ALL) await site.untilVoters(id, 3);
    await site.until(() =>
      ALL.every((id) => site.reasons(id).every((code) => code === 'data-set-aside')),
    );
    expect(await site.names(...ALL)).toEqual(['data', 'data', 'data']);
  });

  it('is not promised to a restored copy that a stale name leads to', async () => {
    const site = await EnsembleWithSpares.formed(1);
    await site.restoreToStaging();
    site.kill(6);
    site.misdirect(6, 3);
    const { prospects } = await compare(site, STAGING[0], 'old');
    expect(prospects).toEqual(['1 unknown', '2 unknown']);
  });

  it('is a replacement by hand with quoll.autoReplace=false', async () => {
    const site = await split(['quoll.autoReplace=false']);
    site.run([1], ALL);
    expect((await compare(site, 1, 'old')).prospects).toEqual(['1 needs-replace']);
    await site.ask(1, { command: 'resolve', keep: 'old' });
    expect(await site.errorOf(1)).toContain('quoll replace 1');
  });
});

it.each([0, 0.2, 0.4, 0.6])(
  'a successor that still waits for its peers leaves only after far servers have confirmed (%#)',
  async (seconds) => {
    const site = await split();
    site.network.links.setDistance(['s1'], ['s2', 's3'], 300);
    site.run([1], ALL);
    await compare(site, 1, 'old');
    await site.wait(seconds);
    await site.ask(1, { command: 'resolve', keep: 'old' });
    await site.until(() => site.serving().length === ALL.length);
    expect(await site.names(...ALL)).toEqual(['data', 'data', 'data']);
  },
);
