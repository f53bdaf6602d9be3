import { expect, it, vi } from 'vitest';
import { PausableStream } from './stream.ts';
import { PausableTaskQueue, VirtualProcess } from './virtual-process.ts';

it('reports a drain only for a write that returned false', () => {
  const way = new PausableTaskQueue();
  const written: Uint8Array[] = [];
  const socket = { write: (bytes: Uint8Array) => written.push(bytes) < 0 };
  const stream = new PausableStream(socket as never, new VirtualProcess(), way);
  const onDrain = vi.fn();
  stream.handler = { ...stream.handler, onDrain };
  const buffer = Buffer.of(1);
  way.shut();
  expect(stream.write(buffer)).toBe(true);
  buffer.fill(2);
  way.open();
  stream.onDrain();
  // Delayed by a pause, this drain would free the buffer of the next write too early.
  expect(onDrain).not.toHaveBeenCalled();
  expect(stream.write(buffer)).toBe(false);
  stream.onDrain();
  expect(onDrain).toHaveBeenCalledOnce();
  expect([...Buffer.concat(written)]).toEqual([1, 2]);
});
