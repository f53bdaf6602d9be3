// A follower that stays a fixed time behind the leader, because a writer fills its narrow link.
import assert from 'node:assert/strict';
import { pauseMs } from '../../lib/waiting.mjs';
import { Connection } from '../../lib/wire.mjs';

const MBIT = 2;
/** What the link has left beside the packet headers and the traffic of the other clients. */
const BYTES_PER_MS = 200;
const VALUE_BYTES = 20_000;
const BUILD_UP_MS = 5_000;

export async function keepLagging({ ensemble, faulty, ids }, lagMs, ms) {
  const writer = await Connection.open(ensemble.member(ids[0]));
  const write = { kind: 'set', path: '/', data: 'x'.repeat(VALUE_BYTES), version: -1 };
  await ensemble.network.limitReceiving(faulty, MBIT);
  const startedMs = performance.now();
  for (let bytes = 0, atMs = 0; atMs < ms; atMs = performance.now() - startedMs) {
    const dueBytes = BYTES_PER_MS * (atMs + lagMs * Math.min(atMs / BUILD_UP_MS, 1));
    // One write at a time would not fill the link on a slow machine.
    const replies = [];
    for (; bytes < dueBytes; bytes += VALUE_BYTES) replies.push(writer.write(write));
    for (const { err } of await Promise.all(replies)) assert.equal(err, 0);
    await pauseMs(50);
  }
  await ensemble.network.limitReceiving(faulty, 0);
  await writer.closeSession();
}
