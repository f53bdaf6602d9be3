import { Readable } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { PodObserver } from './observe.ts';

vi.mock('node:fs', () => ({ readFileSync: () => 'test' }));

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

const pod = (deletionTimestamp?: string) => ({ metadata: { deletionTimestamp }, status: {} });

it.each([
  [[{ id: 2, reason: 'has a full disk' }], [1]],
  [[{ id: 3, reason: 'does not answer' }], []],
])('reads whether a terminating peer counts on this server: %j', async (notReady, expected) => {
  const replies: Record<string, object> = {
    '127.0.0.1:8080/safe-to-stop': { safe: true, ready: [1, 3], notReady: [] },
    'zk-0.zk-headless:8080/safe-to-stop': { safe: false, ready: [], notReady },
    'namespaces/test': { metadata: {} },
    'statefulsets/zk': { metadata: {}, spec: { replicas: 3 }, status: {} },
    'pods/zk-0': pod('2020-01-01T00:00:00Z'),
    'pods/zk-1': pod('2020-01-01T00:01:00Z'),
    'pods/zk-2': pod(),
  };
  const get = (url: string, _: object, onResponse: (response: Readable) => void) => {
    const [, body] = Object.entries(replies).find(([end]) => url.endsWith(end)) ?? [];
    const response = Readable.from([JSON.stringify(body)], { objectMode: false });
    onResponse(Object.assign(response, { statusCode: 200 }));
    return { on: () => {} };
  };
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
  vi.spyOn(process, 'getBuiltinModule').mockReturnValue({ get });
  const observer = new PodObserver({ set: 'zk', ordinal: 1 }, 8080);
  await observer.observe();
  expect((await observer.observe()).notCountedBy).toEqual(expected);
  expect(observer.apiError).toBeNull();
});
