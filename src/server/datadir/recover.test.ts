import { expect, test } from 'vitest';
import { SimClock } from '../../common/io/memory/clock.ts';
import { SimDisk } from '../../common/io/memory/disk.ts';
import { NodeSecrets } from '../../common/io/node/crypto/secrets.ts';
import { STANDALONE_CONFIGURATION, STANDALONE_SERVER_ID } from '../cluster/voters.ts';
import { openingBody } from '../replica/pipeline/proposer.ts';
import { append, recover as reopen, storageOptions } from '../storage/storage.test-helper.ts';
import { openStorage } from '../storage/storage.ts';
import { recover } from './recover.ts';

test('replayed operations follow the snapshot, so they count towards the next one', async () => {
  const disk = new SimDisk();
  const { storage } = await reopen(disk);
  const oneCommand = openingBody(1, false);
  await append(storage, [oneCommand, oneCommand, oneCommand]);
  await storage.close();
  const { state, snapshotBase } = await recover({
    storage: await openStorage(disk, storageOptions()),
    clock: new SimClock(),
    secrets: new NodeSecrets(),
    serverId: STANDALONE_SERVER_ID,
    maxTreeBytes: Number.MAX_SAFE_INTEGER,
    firstConfiguration: STANDALONE_CONFIGURATION,
  });
  expect(snapshotBase).toMatchObject({ slot: 0, operations: 0 });
  expect(state).toMatchObject({ slot: 3, operations: 3 });
});
