import { describe, expect, it } from 'vitest';
import type { RecoveryChoices } from '../../runtime/operator/messages.ts';
import { Bucket } from '../archive/bucket.ts';
import { ARCHIVE_URL } from '../archive/site.test-helper.ts';
import { Generations } from './lineage.test-helper.ts';

const ALL = [1, 2, 3];

class Site extends Generations {
  override readonly bucket: Bucket = new Bucket(this.world);

  static async archiving() {
    const site = new Site(1, 3, [ARCHIVE_URL]);
    site.run(ALL);
    await site.create(1, '/data');
    await site.wait(5);
    return site;
  }

  /** Server 1 is down while the others write, upload and then lose their disks. */
  static async behindBy(writes: number) {
    const site = await Site.archiving();
    site.kill(1);
    await site.names(2);
    for (let i = 0; i < writes; i++) await site.create(2, `/later${i}`);
    await site.wait(20);
    await site.loseMajority();
    return site;
  }

  async loseMajority() {
    for (const id of [2, 3]) this.server(id).wipe();
    this.run(ALL);
    await this.wait(3);
  }

  async plan(choices: RecoveryChoices = {}) {
    for (;;) {
      const report = await this.ask(1, { command: 'plan-recovery', ...choices });
      if (report.archive?.comparison !== null) return report;
      expect(report.refusal).toContain('still reading');
    }
  }
}

describe('quoll recover beside an archive', () => {
  it('counts its later writes, and gives them up only with consent', async () => {
    const site = await Site.behindBy(3);
    const { archive, refusal, fingerprint: confirmed } = await site.plan();
    expect(archive?.comparison).toMatchObject({ state: 'ahead', writes: 3 });
    expect(refusal).toContain('3 later writes');
    await expect(site.ask(1, { command: 'recover', confirmed })).rejects.toThrow('--accept-loss');
    site.bucket.fault = 'slow';
    expect((await site.plan()).archive?.comparison?.state).toBe('ahead');
    await site.ask(1, { command: 'recover', confirmed, acceptLoss: true });
    expect(await site.names(1)).toEqual(['data']);
  });

  it('goes on if only elections and sessions are later', async () => {
    const report = await (await Site.behindBy(0)).plan();
    expect(report).toMatchObject({ refusal: null, archive: { comparison: { state: 'covered' } } });
  });

  it.each(['down', 'hung'] as const)('goes on if the store is %s', async (fault) => {
    const site = await Site.behindBy(1);
    site.bucket.fault = fault;
    const { archive, fingerprint } = await site.plan();
    expect(archive?.comparison?.state).toBe('unreachable');
    await site.ask(1, { command: 'recover', confirmed: fingerprint });
    expect(await site.names(1)).toEqual(['data']);
  });

  it('does not advise restoring a history that has branched off', async () => {
    const site = await Site.archiving();
    const copies = ALL.map((id) => site.server(id).disk.copy());
    for (let i = 0; i < 10; i++) await site.create(2, `/archived${i}`);
    await site.wait(5);
    site.bucket.fault = 'full';
    for (const [i, copy] of copies.entries()) site.server(i + 1).mount(copy);
    site.run(ALL);
    await site.create(1, '/other');
    await site.loseMajority();
    expect((await site.plan()).archive?.comparison).toEqual({ state: 'conflicting' });
  });
});
