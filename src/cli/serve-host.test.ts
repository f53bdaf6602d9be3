import { afterEach, expect, it, vi } from 'vitest';
import { pendingOutput } from '../io/node/pending-output.ts';
import { exitDespiteBlockedOutput } from './serve-host.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

it.each([
  [0, 'SIGTERM'],
  [1, 'SIGKILL'],
])('with a blocked write, exit code %d becomes %s', (code, signal) => {
  vi.useFakeTimers();
  vi.spyOn(pendingOutput, 'writes', 'get').mockReturnValue(1);
  vi.spyOn(process, 'removeAllListeners').mockReturnValue(process);
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  exitDespiteBlockedOutput(code);
  vi.runAllTimers();
  expect(kill.mock.calls).toEqual([[process.pid, signal]]);
});

it('keeps the exit code while only other file operations are in flight', () => {
  vi.useFakeTimers();
  vi.spyOn(pendingOutput, 'writes', 'get').mockReturnValue(0);
  vi.spyOn(process, 'getActiveResourcesInfo').mockReturnValue(['FSReqCallback']);
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  exitDespiteBlockedOutput(3);
  vi.runAllTimers();
  expect([kill.mock.calls, exit.mock.calls]).toEqual([[], [[3]]]);
});
