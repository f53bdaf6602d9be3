import { Readable } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { PodObserver } from './observe.ts';

const account = vi.hoisted(() => new Map<string | undefined, string>());
vi.mock('node:fs', () => ({
  readFileSync: (path: string) => account.get(path.split('/').at(-1)) ?? 'test',
}));
vi.mock('node:dns/promises', () => ({ lookup: async () => ({}) }));

afterEach(() => {
  account.clear();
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

it("uses the service account's renewed token and CA once the old ones have ended", async () => {
  let valid = 'old';
  const get = (_: string, { ca, headers }, onResponse: (response: Readable) => void) => {
    const isAccepted = ca === valid && headers?.authorization === `Bearer ${valid}`;
    const body = JSON.stringify({ metadata: {}, spec: { replicas: 1 }, status: {} });
    const response = Readable.from([body], { objectMode: false });
    onResponse(Object.assign(response, { statusCode: isAccepted ? 200 : 401 }));
    return { on: () => {} };
  };
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1');
  vi.spyOn(process, 'getBuiltinModule').mockReturnValue({ get });
  const observer = new PodObserver({ set: 'zk', ordinal: 0 }, 8080);
  const errorWith = async (secret: string) => {
    account.set('token', `${secret}\n`).set('ca.crt', secret);
    await observer.observe();
    return observer.apiError;
  };
  expect(await errorWith('old')).toBeNull();
  valid = 'new';
  expect(await errorWith('old')).toContain('status 401');
  expect(await errorWith('new')).toBeNull();
});
