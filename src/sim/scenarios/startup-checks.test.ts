import { describe, expect, it } from 'vitest';
import type { Recovered } from '../../datadir/recover.ts';
import { Err } from '../../protocol/constants.ts';
import { isIncomplete } from '../../runtime/startup/history.ts';
import { serverLine } from '../config.ts';
import { Scene } from './scene.test-helper.ts';

const OTHER_VOTERS = 'logs warn: the server lines differ from the current voters';
const NO_LEADER = 'logs warn: no leader for 10 seconds; check the unreachable voters';

/** What a file says that names these servers. */
function linesOf(...ids: number[]): string[] {
  const servers = ids.map((id) => `server.${id}=${serverLine(id, 'participant')}`);
  return ['standaloneEnabled=false', 'reconfigEnabled=true', 'gossip.enabled=false', ...servers];
}

describe('servers that their ensemble does not know as voters', () => {
  it('elect nobody when the one that was alone is gone, whatever their files say', async () => {
    const scene = new Scene();
    await scene.serveAlone(1);
    scene.start(1, linesOf(1));
    scene.start(2, linesOf(1, 2, 3));
    scene.start(3, linesOf(1, 2, 3));
    await scene.follow(1, 2, 3);
    scene.kill(1);
    expect(await scene.electedMeanwhile()).toEqual([]);
    scene.start(2, linesOf(1, 2, 3));
    scene.start(3, linesOf(1, 2, 3));
    expect(await scene.electedMeanwhile()).toEqual([]);
    scene.start(1, linesOf(1));
    expect(await scene.electedMeanwhile()).toEqual([1]);
    await scene.follow(1, 2, 3);
  });

  it('find those that are, also where their files name nobody who still votes', async () => {
    const scene = new Scene();
    scene.start(1, linesOf(1));
    await scene.follow(1);
    scene.start(2, linesOf(1, 2));
    await scene.follow(1, 2);
    await scene.electedMeanwhile();
    const second = `server.2=${serverLine(2, 'participant')}`;
    expect(await scene.reconfig(1, second, '1')).toBe(Err.ok);
    await scene.electedMeanwhile();
    scene.start(3, linesOf(1, 3));
    await scene.follow(1, 2, 3);
  });
});

describe('a server that was alone, and whose file still names nobody else', () => {
  it.each([
    ['all', 21],
    ['a part', 60],
  ])('gets back from those who were added %s of what it had', async (_, percent) => {
    const scene = new Scene();
    await scene.serveAlone(1);
    scene.start(1, linesOf(1));
    await scene.follow(1);
    for (const id of [2, 3]) {
      scene.start(id, linesOf(1, 2, 3));
      await scene.follow(1, id);
      await scene.electedMeanwhile();
      const joining = `server.${id}=${serverLine(id, 'participant')}`;
      expect(await scene.reconfig(1, joining, '')).toBe(Err.ok);
    }
    await scene.follow(1, 2, 3);
    scene.damage(1, percent);
    expect(await scene.electedMeanwhile()).toHaveLength(1);
    scene.start(1, linesOf(1));
    await scene.follow(1, 2, 3);
  });
});

it('a server that was replaced, and runs on, hears that it is no member any more', async () => {
  const scene = new Scene();
  for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
  const leader = (await scene.electedMeanwhile()).at(-1) as number;
  const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
  const elsewhere = `server.${one}=${serverLine(4, 'participant')}`;
  scene.start(one, [...linesOf(leader, other), elsewhere], 4);
  expect(await scene.endOf(4)).toContain(`run "quoll replace ${one}"`);
  expect(await scene.reconfig(other, `replace.${one}`, null)).toBe(Err.ok);
  const isTold = (line: string) => line.includes(`s${one} logs warn: connection rejected by peer`);
  await scene.until(() => scene.said.some(isTold));
});

// It is a race: the other one may hear of the replacement before it is asked for its vote.
it.each([3, 4, 5])(
  'a server that was replaced, and runs on, is not elected by one that has not heard of it (seed %i)',
  async (seed) => {
    const scene = new Scene(seed);
    for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
    const leader = (await scene.electedMeanwhile()).at(-1) as number;
    const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
    const elsewhere = `server.${one}=${serverLine(4, 'participant')}`;
    scene.start(one, [...linesOf(leader, other), elsewhere], 4);
    await scene.endOf(4);
    const { links } = scene.network;
    links.split([`s${leader}`], [`s${other}`]);
    expect(await scene.reconfig(leader, `replace.${one}`, null)).toBe(Err.ok);
    links.split([`s${leader}`], [`s${one}`]);
    scene.kill(other);
    await scene.electedMeanwhile();
    scene.start(other, linesOf(1, 2, 3));
    expect(await scene.electedMeanwhile()).toEqual([]);
    links.heal();
    await scene.follow(leader, other);
  },
);

it.each([
  ['a server that was away while all others were replaced finds them', [4]],
  ['two servers that were away while all others were replaced find them, too', [4, 5]],
])('%s', async (_, away) => {
  const scene = new Scene();
  const observers = away.map((id) => `server.${id}=${serverLine(id, 'observer')}`);
  const lines = [...linesOf(1, 2, 3), ...observers];
  for (const id of [1, 2, 3, ...away]) scene.start(id, lines);
  await scene.electedMeanwhile();
  await scene.follow(1, 2, 3, ...away);
  for (const id of away) scene.kill(id);
  for (const id of [1, 2, 3]) await scene.replace(id, lines, (id % 3) + 1);
  for (const id of away) scene.start(id, lines);
  await scene.follow(1, 2, 3, ...away);
});

it('who was told of a configuration that its log does not reach yet may not lead', () => {
  const isIncompleteWith = (number: number | null, id: number): boolean => {
    const state = { membership: number === null ? null : { number } };
    const hardState = { configuration: { id } };
    const recovered = { applied: { slot: 9 }, undecided: [], state, hardState };
    return isIncomplete(recovered as unknown as Recovered);
  };
  expect(isIncompleteWith(2, 3)).toBe(true);
  expect(isIncompleteWith(3, 3)).toBe(false);
  // The first one has no stop-sign, and a log that began alone names it late.
  expect(isIncompleteWith(null, 1)).toBe(false);
});

it('a server says that its files give nobody a vote', async () => {
  const scene = new Scene();
  const hasSaidIt = (): boolean => scene.said.some((line) => line.includes(OTHER_VOTERS));
  for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
  await scene.follow(1, 2, 3);
  expect(hasSaidIt()).toBe(false);
  scene.start(3, linesOf(1, 2, 3, 4, 5));
  await scene.until(hasSaidIt);
});

it('a server that is without a leader for long says so, and not while one is elected', async () => {
  const scene = new Scene();
  const hasSaidIt = (): boolean => scene.said.some((line) => line.includes(NO_LEADER));
  for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
  await scene.electedMeanwhile();
  scene.kill(scene.leaders.at(-1) as number);
  expect(await scene.electedMeanwhile()).not.toEqual([]);
  expect(hasSaidIt()).toBe(false);
  scene.kill(scene.leaders.at(-1) as number);
  await scene.until(hasSaidIt);
});

describe('a server that is started for another part than its data have', () => {
  it('does not serve standalone data next to the ensemble that its files name', async () => {
    const scene = new Scene();
    await scene.serveAlone(1);
    for (const id of [2, 3]) scene.start(id, linesOf(2, 3));
    await scene.follow(2, 3);
    scene.start(1, linesOf(1, 2, 3));
    expect(await scene.endOf(1)).toContain('its peers have the data of another ensemble');
  });

  it('says whose they are instead of waiting for a leader', async () => {
    const scene = new Scene();
    await scene.serveAlone(2);
    scene.start(2, linesOf(1, 2, 3));
    expect(await scene.endOf(2)).toContain('Move the data to server 1');
  });

  it('says which member’s they are', async () => {
    const scene = new Scene();
    for (const id of [1, 2, 3]) scene.start(id, linesOf(1, 2, 3));
    await scene.follow(1, 2, 3);
    // Only what is followed by something else is known to be decided after a crash.
    await scene.reconfig(1, `server.3=${serverLine(3, 'participant')}`, '');
    await scene.follow(1, 2, 3);
    scene.kill(2);
    scene.move(3, 2);
    scene.start(2, linesOf(1, 2, 3));
    expect(await scene.endOf(2)).toContain('data directory belongs to server 3');
  });

  it('says that they are an ensemble’s when it is alone', async () => {
    const scene = new Scene();
    for (const id of [4, 5]) scene.start(id, linesOf(4, 5));
    await scene.follow(4, 5);
    scene.start(4, ['quoll.applyServerLines=never']);
    expect(await scene.endOf(4)).toContain('Start it with the server lines of that ensemble');
  });
});
