import { expect, test } from 'vitest';
import { requestOptionalSnapshot } from './optional-snapshot.ts';

async function writtenFor({ spare = 100, history = 0, isFailing = false, requests = 1 }) {
  let written = 0;
  const snapshotter = { isWriting: false, isFailing };
  const options = {
    state: { bytesUsed: 100 },
    storage: { spareBytes: async () => spare, reclaimableBytes: { snapshots: history, log: 0 } },
    snapshotter,
    writeSnapshot: () => {
      snapshotter.isWriting = true;
      written++;
    },
  };
  await Promise.all(Array.from({ length: requests }, () => requestOptionalSnapshot(options)));
  return written;
}

test('concurrent requests cause one snapshot', async () => {
  expect(await writtenFor({ requests: 3 })).toBe(1);
});

test.each([
  ['it does not fit', { spare: 99 }],
  ['it fits only in place of the history', { history: 1 }],
  ['the last one has failed', { isFailing: true }],
])('no snapshot is written if %s', async (_, situation) => {
  expect(await writtenFor(situation)).toBe(0);
});
