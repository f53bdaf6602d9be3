import { describe, expect, it } from 'vitest';
import { ALL, EnsembleWithSpares } from './ensemble-with-spares.test-helper.ts';

const NEAR = ['s1', 's2'];
const FAR = ['s3'];

/** Only the far server 3 has `/acknowledged`. Server 1 is rolled back, 2 lags, and both are down. */
async function rolledBack(): Promise<EnsembleWithSpares> {
  const site = await EnsembleWithSpares.formed(1);
  site.network.links.setDistance(NEAR, FAR, 300);
  site.kill(2);
  await site.wait(3);
  const old = site.server(1).disk.copy();
  await site.create(1, '/acknowledged');
  await site.wait(2);
  site.kill(1);
  site.server(1).mount(old);
  await site.wait(1);
  return site;
}

async function secondsUntilServing(site: EnsembleWithSpares, id: number): Promise<number> {
  const startedUs = site.world.nowUs;
  await site.until(() => site.serving().includes(id));
  return (site.world.nowUs - startedUs) / 1_000_000;
}

describe('a rolled-back voter that starts with a lagging neighbor', () => {
  it.each([0, 3])('waits for a far voter whose link is down for %i s', async (seconds) => {
    const site = await rolledBack();
    site.network.links.split(NEAR, FAR);
    site.run([1, 2], ALL);
    await site.wait(seconds);
    site.network.links.heal();
    await site.expectTree('acknowledged data', ...ALL);
    expect(site.setAside(...ALL)).toEqual(['', '', '']);
  });
});

describe('a start', () => {
  it.each([
    ['refuses', 0, 0.5, (site: EnsembleWithSpares) => site.kill(3)],
    ['does not resolve', 0, 0.5, (site: EnsembleWithSpares) => site.misdirect(3, 99)],
    ['has no power', 5, 5.6, (site: EnsembleWithSpares) => site.server(3).powerOff()],
    ['hangs', 5, 5.6, (site: EnsembleWithSpares) => site.server(3).pause()],
  ])('beside a voter that %s takes %d to %d s', async (_, least, most, fail) => {
    const site = await EnsembleWithSpares.formed(1);
    fail(site);
    site.run([1, 2], ALL);
    const seconds = await secondsUntilServing(site, 1);
    expect(seconds).toBeGreaterThanOrEqual(least);
    expect(seconds).toBeLessThan(most);
  });

  it('waits only once for a silent voter if it creates the ensemble', async () => {
    const site = new EnsembleWithSpares(1, 3, ['quoll.bootstrap=majority']);
    site.network.links.split(NEAR, FAR);
    site.run([1, 2]);
    expect(await secondsUntilServing(site, 1)).toSatisfy((seconds) => seconds > 5 && seconds < 7);
  });

  it('waits only once for a silent voter if it converts recovered data', async () => {
    const site = await EnsembleWithSpares.formed(1);
    site.kill(...ALL);
    await site.succeed(1);
    site.server(2).wipe();
    site.network.links.split(NEAR, FAR);
    site.run([1, 2], ALL);
    expect(await secondsUntilServing(site, 1)).toSatisfy((seconds) => seconds > 5 && seconds < 6);
    await site.until(() => site.server(2).isServing, 2);
  });
});
