import { expect } from 'vitest';
import { ArchiveTestbed, Ensemble, type Lines } from './archive-testbed.test-helper.ts';

export async function writing(
  size: number,
  lines: Lines = [],
  site: ArchiveTestbed = new ArchiveTestbed(),
): Promise<{ site: ArchiveTestbed; ensemble: Ensemble }> {
  const ensemble = await new Ensemble(site, 's', size, lines).start();
  ensemble.write();
  await site.wait(8);
  return { site, ensemble };
}

/** Fails if a write that is five seconds old is missing at any time. */
export async function expectCurrent(
  site: ArchiveTestbed,
  ensemble: Ensemble,
  seconds: number,
): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 0.25) {
    await site.wait(0.25);
    expect(await ensemble.archivedSlot()).toBeGreaterThanOrEqual(ensemble.slotBefore(5));
  }
}

export async function drain(site: ArchiveTestbed, ensemble: Ensemble): Promise<void> {
  ensemble.stopWriting();
  await site.wait(25);
  expect(await ensemble.archivedSlot()).toBe(ensemble.lastSlot);
}

export function reasons({ servers, statuses }: Ensemble): string[] {
  return servers.flatMap(
    (one) =>
      statuses
        .get(one)
        ?.service()
        .reasons.map(({ code }) => code) ?? [],
  );
}
