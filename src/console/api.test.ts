import { expect, it, onTestFinished, vi } from 'vitest';
import { watch, write } from './api.ts';

it.each([
  ['PUT', 'node', {}, { version: -1 }, 'quoll edit'],
  ['PUT', 'acl', {}, { version: -1 }, 'quoll acl --set'],
  ['DELETE', 'node', { version: -1 }, undefined, 'quoll rm'],
] as const)('refuses %s %s at version -1', async (method, route, query, body, advice) => {
  await expect(write(method, route, { path: '/a', ...query }, body)).rejects.toThrow(advice);
});

it('ends a watch whose server has missed a heartbeat', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  let stream: ReadableStreamDefaultController;
  vi.stubGlobal('location', { href: 'http://localhost/' });
  vi.stubGlobal('fetch', async (_, { signal }) => {
    signal.addEventListener('abort', () => stream.error(signal.reason));
    const start = (controller: ReadableStreamDefaultController): void => {
      stream = controller;
    };
    return new Response(new ReadableStream({ start }));
  });
  const onEnd = vi.fn();
  watch('/', () => {}, new AbortController().signal).catch(onEnd);
  for (let beat = 0; beat < 3; beat++) {
    await vi.advanceTimersByTimeAsync(10_000);
    stream.enqueue(Uint8Array.of(10));
  }
  expect(onEnd).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(20_000);
  expect(onEnd).toHaveBeenCalled();
});
