import { expect, it } from 'vitest';
import { TestGroup } from '../../replica/group.test-helper.ts';
import { CatchUpReceiver } from './receiver.ts';

it.each([
  [0, 100, false],
  [101, 100, true],
  [0, -1, true],
])('with %i unapplied bytes and a headroom of %i, a transfer waits: %j', (bytes, value, waits) => {
  const replica = new TestGroup().replica(1);
  replica.applier.pendingBytes = bytes;
  Object.defineProperty(replica.state, 'headroomBytes', { value });
  const receiver = new CatchUpReceiver({ replica } as never, null);
  expect(receiver.hasBacklog).toBe(waits);
});
