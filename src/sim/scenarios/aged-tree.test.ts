import { beforeAll, describe, expect, it } from 'vitest';
import { EPOCH_MS } from '../../common/io/memory/process-clock.ts';
import { NodeCiphers } from '../../common/io/node/crypto/ciphers.ts';
import type { State } from '../../core/state/state.ts';
import { Archive } from '../../server/archive/archive.ts';
import { ArchiveObjects, NO_ENCRYPTION } from '../../server/archive/objects.ts';
import { type RestoreOptions, restore } from '../../server/datadir/restore.ts';
import { writeFiles } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { ARCHIVE_URL } from '../archive/archive-testbed.test-helper.ts';
import { Bucket } from '../archive/bucket.ts';
import { serverLine, simulatedConfig } from '../config.ts';
import type { SimServer } from '../server.ts';
import { Generations } from './lineage.test-helper.ts';

const AGED_NUMBERS = 100_000;
/** The chunks of a fresh server with the same znodes. */
const FRESH_NUMBERS_MAX = 12;
const ARCHIVING = ['gossip.enabled=false', 'standaloneEnabled=false', ARCHIVE_URL];
const NO_HISTORY = ['quoll.undoBytes=0'];
const VALUES = [10, 3_000, 40_000, 50_000].map((bytes, i) => String(i).repeat(bytes));

/** Servers whose chunk numbers are far apart, as versions up to 0.7.0 leave them. */
class AgedEnsemble extends Generations {
  override readonly bucket: Bucket = new Bucket(this.world);

  stateOf(id: number): State {
    return this.statuses.get(id)!.clients!.context.replica.state;
  }

  async age(ids: readonly number[]): Promise<void> {
    await this.names(...ids);
    for (const id of ids) this.stateOf(id).tree.arena.skipNumbers(AGED_NUMBERS);
    const client = this.client(1);
    for (const [i, value] of VALUES.entries()) await this.settle(client.create(`/n${i}`, value));
    // Enough snapshots for the log to be trimmed, so that it cannot replace them.
    for (let round = 0; round < 5; round++) {
      for (const [i, value] of VALUES.entries()) await this.settle(client.setData(`/n${i}`, value));
      await this.wait(1);
      for (const id of ids) this.statuses.get(id)!.clients!.controls.requestSnapshot();
      await this.wait(1);
    }
  }

  async expectHealed(id: number): Promise<void> {
    const client = this.client(id);
    await this.settle(client.sync('/'));
    for (const [i, value] of VALUES.entries())
      expect((await this.settle(client.getData(`/n${i}`, { as: 'string' }))).data).toBe(value);
    expect(this.stateOf(id).tree.arena.chunks.length).toBeLessThan(FRESH_NUMBERS_MAX);
  }
}

async function expectRestored(from: RestoreOptions['from'], files = {}): Promise<void> {
  const site = new AgedEnsemble(1, 1);
  const server = site.server(1);
  const io = site.io(server);
  await writeFiles(server.disk, '/backups', files);
  await restore({ ...io, from, into: '/data' });
  site.run([1]);
  await site.expectHealed(1);
}

function newestSnapshot({ disk }: SimServer): Uint8Array {
  return disk.contentOf(disk.paths().findLast((path) => path.endsWith('.qsnap')) ?? '');
}

/** Whether a snapshot has the head of a blobs item with that chunk number. */
function hasAgedChunk(snapshot: Uint8Array): boolean {
  return Buffer.from(snapshot).includes(Buffer.from(Int32Array.of(5, AGED_NUMBERS).buffer));
}

describe('an aged tree has the chunk numbers of a fresh one once it is loaded', () => {
  const site = new AgedEnsemble(1, 3, NO_HISTORY);
  let backup: Uint8Array;

  beforeAll(async () => {
    site.run([1, 2, 3]);
    await site.age([1, 2, 3]);
    backup = newestSnapshot(site.server(1));
    expect(site.servers.map(newestSnapshot).map(hasAgedChunk)).toEqual([true, true, true]);
  });

  it('from a backup', () => expectRestored({ file: '/backups/file' }, { file: backup }));

  it('from a peer, or from the data directory', async () => {
    site.server(3).wipe();
    site.run([3]);
    await site.logged('receiving snapshot from peer');
    await site.expectHealed(3);
    site.run([2]);
    await site.expectHealed(2);
    expect([...site.errors]).toEqual([]);
  });

  it('from an archive', async () => {
    const source = new AgedEnsemble(1, 1, NO_HISTORY);
    const server = source.server(1);
    source.run([1]);
    await source.age([1]);
    // An archive begins with the newest snapshot on the disk.
    source.kill(1);
    server.config = simulatedConfig([`server.1=${serverLine(1, 'participant')}`, ...ARCHIVING], 1);
    server.start();
    await source.wait(20);
    expect([...source.bucket.objects.values()].some(hasAgedChunk)).toBe(true);
    const { checksums, hashes: secrets } = source.platform;
    const io = { checksums, secrets, ciphers: new NodeCiphers() };
    const objects = new ArchiveObjects(source.bucket.direct(), NO_ENCRYPTION, io);
    const archive = await Archive.read(objects, EPOCH_MS + source.world.nowUs / 1_000);
    await expectRestored(archive.source(archive.histories[0]!));
  });
});
