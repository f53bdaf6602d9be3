import { expect, it } from 'vitest';
import type { Cause } from '../../server/health/diagnosis.ts';
import { serverLine, simulatedConfig } from '../config.ts';
import { stall } from '../disk-timing.ts';
import { Generations } from './lineage.test-helper.ts';

const ALL = [1, 2, 3];
const SPARE = 4;

/** Three voters with the znode `/data`, and a spare machine. */
class VotersWithSpare extends Generations {
  static async formed(ids = ALL) {
    const site = new VotersWithSpare(1, SPARE);
    site.run(ids, ids);
    await site.create(1, '/data');
    await site.names(...ids);
    await site.wait(2);
    return site;
  }

  /** Starts server `id` on a machine, with other hosts in its server lines. */
  runWith(id: number, hosts: Record<number, string>, machine = id) {
    const lines = ALL.map((one) =>
      `server.${one}=${serverLine(one, 'participant')}`.replace(
        `s${one}:`,
        `${hosts[one] ?? `s${one}`}:`,
      ),
    );
    const server = this.server(machine);
    server.kill();
    server.config = simulatedConfig(['gossip.enabled=false', ...lines], id);
    server.start();
  }

  corrupt(id: number) {
    this.kill(id);
    const { disk } = this.server(id);
    const [log = ''] = disk.paths().filter((path) => path.endsWith('.qlog'));
    disk.flipBit(log, 8 * Math.floor(disk.contentOf(log).findLastIndex(Boolean) * 0.7));
  }

  /** Server 2 runs on the spare machine, where no other file lists it. */
  move() {
    this.kill(2);
    this.server(SPARE).mount(this.server(2).disk.copy());
    this.runWith(2, { 2: 's4' }, SPARE);
  }

  /** Its name leads to a machine that drops packets, as the former address of a pod does. */
  restartBehindStaleName(id: number) {
    const { network } = this;
    const find = network.find.bind(network);
    network.links.split([`s${SPARE}`], ['s1', 's2', 's3']);
    network.find = (host) => find(host === `s${id}` ? `s${SPARE}` : host);
    this.refreshNames = () => Object.assign(network, { find });
    this.run([id], ALL);
  }

  refreshNames = (): unknown => null;

  listMove() {
    for (const id of ALL) this.runWith(id, { 2: 's4' }, id === 2 ? SPARE : id);
  }

  async contest() {
    this.kill(...ALL);
    await this.succeed(1);
    this.run([2, 3], ALL);
    await this.create(2, '/late');
    this.run([1], ALL);
  }
}

interface Case {
  /** The ensemble at first. */
  ids?: number[];
  accident(site: VotersWithSpare): unknown;
  /** The server that reports the cause. */
  at: number;
  /** The part of the advice that `follow` carries out. */
  advice: string;
  follow(site: VotersWithSpare): unknown;
  /** The machines that serve afterwards. */
  serving?: number[];
}

/** late-rollback.test.ts follows the advice for the remaining cause. */
const CASES: Record<Exclude<Cause, 'rolled-back-with-conflict'>, Case[]> = {
  'no-quorum': [
    {
      accident: (site) => site.kill(2, 3),
      at: 1,
      advice: 'Start the missing voters with their data',
      follow: (site) => site.run([2, 3], ALL),
    },
    {
      accident: (site) => {
        for (const id of [1, 3]) site.server(id).wipe();
        site.run([1, 3], ALL);
      },
      at: 2,
      advice: 'run "quoll status" for the next step',
      follow: (site) => site.recover(2),
    },
    {
      accident: (site) => {
        for (const id of [2, 3]) site.server(id).wipe();
      },
      at: 1,
      advice: 'run "quoll status" for the next step',
      follow: async (site) => {
        site.kill(1);
        await site.succeed(1);
        site.run(ALL, ALL);
      },
    },
  ],
  'unresolved-names': [
    {
      accident: (site) => {
        site.kill(...ALL);
        for (const id of ALL) site.runWith(id, { 1: 'x1', 2: 'x2', 3: 'x3', [id]: `s${id}` });
      },
      at: 1,
      advice: 'Correct DNS or the server lines',
      follow: (site) => site.run(ALL, ALL),
    },
  ],
  'unreached-address': [
    {
      accident: (site) => site.restartBehindStaleName(3),
      at: 3,
      advice: 'wait until the DNS caches of its peers have the new one',
      follow: (site) => site.refreshNames(),
    },
  ],
  'unlisted-address': [
    {
      accident: (site) => {
        site.kill(3);
        site.move();
      },
      at: 1,
      advice: 'Correct the server lines on all servers, and restart them',
      follow: (site) => site.listMove(),
      serving: [1, SPARE, 3],
    },
  ],
  'voter-without-vote': [
    {
      accident: (site) => site.move(),
      at: 1,
      advice: 'Correct the server lines on all servers, and restart them',
      follow: (site) => site.listMove(),
      serving: [1, SPARE, 3],
    },
  ],
  'awaiting-listed-voters': [
    {
      ids: [1],
      accident: (site) => site.run([1], ALL),
      at: 1,
      advice: 'Start them',
      follow: (site) => site.run([2, 3], ALL),
    },
    {
      ids: [1],
      accident: (site) => site.run([1], ALL),
      at: 1,
      advice: 'correct the server lines',
      follow: (site) => site.run([1], [1]),
      serving: [1],
    },
  ],
  'rolled-back': [
    {
      accident: async (site) => {
        const old = site.server(2).disk.copy();
        await site.create(2, '/later');
        await site.wait(2);
        site.kill(2, 3);
        await site.wait(2);
        site.server(2).mount(old);
        site.run([2], ALL);
      },
      at: 2,
      advice: 'Start all voters, and check the network',
      follow: (site) => site.run([3], ALL),
    },
  ],
  'corrupt-log': [
    {
      accident: (site) => {
        site.kill(3);
        site.corrupt(2);
        site.run([2], ALL);
      },
      at: 2,
      advice: 'Start all voters, and check the network',
      follow: (site) => site.run([3], ALL),
    },
  ],
  'no-election': [
    {
      accident: async (site) => {
        await site.ask(1, { command: 'transfer-leadership', to: 1 });
        site.network.links.split(['s1'], ['s3']);
      },
      at: 3,
      advice: 'Check the network between the voters',
      follow: (site) => site.network.links.heal(),
    },
    {
      accident: (site) => {
        site.kill(3);
        for (const id of [1, 2]) site.corrupt(id);
        site.run(ALL, ALL);
      },
      at: 3,
      advice: 'Run "quoll status"',
      follow: (site) => site.recover(3),
    },
  ],
  'conflicting-history': [
    {
      ids: [1],
      accident: async (site) => {
        const old = site.server(1).disk.copy();
        site.run(ALL, ALL);
        await site.untilVoters(2, 3);
        await site.create(2, '/grown');
        site.server(1).mount(old);
        site.run([1], [1]);
        for (const name of 'abcd') await site.create(1, `/${name}`);
        site.kill(2);
      },
      at: 3,
      advice: 'Start all voters, and stop any that runs on a copied data directory',
      follow: (site) => {
        site.kill(1);
        site.run([2], ALL);
      },
      serving: [2, 3],
    },
  ],
  'duplicate-process': [
    {
      accident: (site) => {
        site.server(SPARE).mount(site.server(2).disk.copy());
        site.runWith(2, { 2: '0.0.0.0' }, SPARE);
      },
      at: 1,
      advice: 'Stop the one that runs on a copied data directory',
      follow: (site) => site.kill(SPARE),
    },
  ],
  'replaced-ensemble': [
    {
      accident: (site) => site.contest(),
      at: 2,
      advice: '"quoll resolve --keep old"',
      follow: (site) => site.ask(1, { command: 'resolve', keep: 'old' }),
    },
  ],
  'contested-ensemble': [
    {
      accident: (site) => site.contest(),
      at: 1,
      advice: '"quoll resolve --keep new"',
      follow: (site) => site.ask(1, { command: 'resolve', keep: 'new' }),
    },
  ],
};

const rows = Object.entries(CASES).flatMap(([cause, cases]) =>
  cases.map((one) => ({ cause, ...one })),
);

it.each(rows)('$cause ends with: $advice', async (row) => {
  const { cause, ids, at, serving = ALL } = row;
  const site = await VotersWithSpare.formed(ids);
  const diagnosisAt = (id: number) => site.statuses.get(id)?.diagnosis() ?? null;
  await row.accident(site);
  await site.wait(15);
  expect(diagnosisAt(at)).toMatchObject({ cause, advice: expect.stringContaining(row.advice) });
  await row.follow(site);
  await site.wait(3);
  await site.until(() => serving.every((id) => site.serving().includes(id) && !diagnosisAt(id)));
  const trees = await site.names(...serving);
  expect(new Set(trees).size).toBe(1);
  expect(trees[0]?.split(' ')).toContain('data');
});

it('a server that waits for DNS warns of that, and logs no error', async () => {
  const site = await VotersWithSpare.formed();
  site.restartBehindStaleName(3);
  await site.wait(30);
  expect(site.said.filter((line) => /s3 logs (warn: no leader|error)/.test(line))).toEqual([
    expect.stringContaining('warn: no leader: it reaches its peers, but they do not find it'),
  ]);
});

it('an empty server at a new address is admitted once the advice is followed', async () => {
  const site = await VotersWithSpare.formed();
  site.kill(2);
  site.runWith(2, { 2: 's4' }, SPARE);
  await site.wait(15);
  const { reasons = [] } = site.statuses.get(SPARE)?.service() ?? {};
  const reason = reasons.find(({ code }) => code === 'awaiting-admission');
  expect(reason?.advice).toContain('give all servers the same server lines, with that address');
  site.listMove();
  await site.until(() => site.serving().includes(SPARE) && site.reasons(SPARE).length === 0);
});

it('a server whose disk hangs before it has greeted the leader advises checking the volume', async () => {
  const site = await VotersWithSpare.formed();
  site.network.links.split(['s1'], ['s2']);
  site.kill(3);
  site.run([1], ALL);
  await site.until(() => site.server(1).isServing);
  const resume = stall(site.server(1).speed);
  await site.wait(5);
  site.run([3], ALL);
  site.network.links.heal();
  await site.until(() => site.reasons(1).includes('leader-unreachable'));
  expect(site.statuses.get(1)?.service().reasons[0]?.advice).toContain('Check its volume');
  resume();
  await site.until(() => site.reasons(1).length === 0);
});
