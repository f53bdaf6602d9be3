import { afterEach, expect, it, vi } from 'vitest';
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
  vi.spyOn(process, 'getActiveResourcesInfo').mockReturnValue(['FSReqCallback']);
  vi.spyOn(process, 'removeAllListeners').mockReturnValue(process);
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  exitDespiteBlockedOutput(code);
  vi.runAllTimers();
  expect(kill.mock.calls).toEqual([[process.pid, signal]]);
});
