import { once } from 'node:events';
import { get } from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { isExempt, proxyAgent } from './https-proxy.ts';
import { classOf } from './s3-errors.ts';

it.each([
  ['', 's3.example.com', false],
  ['*', 's3.example.com', true],
  ['a.test, EXAMPLE.com', 's3.example.com', true],
  ['.example.com', 'example.com', true],
  ['*.example.com', 's3.example.com', true],
  ['ample.com', 's3.example.com', false],
  ['example.com:443', 's3.example.com', true],
  ['example.com:9000', 's3.example.com', false],
  ['10.0.0.0/8', '10.1.2.3', true],
  ['10.0.0.0/8', '11.1.2.3', false],
  ['10.0.0.0/80,x/8,10.0.0.0/', '10.1.2.3', false],
  ['2.3', '10.1.2.3', false],
  ['::1', '::1', true],
  ['[::1]:443', '::1', true],
  ['fd00::/8', 'fd12::1', true],
])('NO_PROXY=%s exempts %s: %s', (list, host, expected) => {
  expect(isExempt(list, host, 443)).toBe(expected);
});

it('uses no proxy if the variable is empty', async () => {
  expect(await proxyAgent({ HTTPS_PROXY: ' ' })).toBeNull();
});

/** Sends a request to a loopback server that closes every connection. */
async function attempt(env: Record<string, string>) {
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const { port } = server.address() as AddressInfo;
    const agent = (await proxyAgent(env)) ?? undefined;
    const [error] = await once(get({ host: '127.0.0.1', port, agent }), 'error');
    return { connections, message: (error as Error).message };
  } finally {
    server.close();
  }
}

it.each(['socks5://me:hunter2@127.0.0.1', 'http://me:hunter2@'])(
  'refuses HTTPS_PROXY=%s without showing it, unless the host is exempt',
  async (HTTPS_PROXY) => {
    const message = expect.stringMatching(/^(?!.*hunter2).*a URL/);
    expect(await attempt({ HTTPS_PROXY })).toEqual({ connections: 0, message });
    expect(await attempt({ HTTPS_PROXY, NO_PROXY: '127.0.0.1' })).toMatchObject({ connections: 1 });
  },
);

it.each([
  ['HTTP/1.1 407 Denied\r\n\r\n', 'was refused (HTTP 407)', false],
  ['HTTP/1.1 302 Found\r\n\r\n', 'was refused (HTTP 302)', false],
  ['HTTP/1.1 503 Busy\r\n\r\n', 'was refused (HTTP 503)', true],
  ['SSH-2.0-OpenSSH_9.6\r\n\r\n', 'the answer is not HTTP', false],
  ['', 'ended', true],
])('names a proxy that answers %j, and tells whether to retry', async (reply, text, mayPass) => {
  let received = '';
  const proxy = createServer((socket) =>
    socket.once('data', (bytes) => {
      received = String(bytes);
      socket.end(reply);
    }),
  );
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const { port } = proxy.address() as AddressInfo;
  const agent = (await proxyAgent({ HTTPS_PROXY: `me:5%p%40@127.0.0.1:${port}` })) ?? undefined;
  const [error] = await once(get({ host: '127.0.0.1', port, agent }), 'error');
  expect(received).toContain(`Basic ${btoa('me:5%p@')}`);
  expect(error.message).toContain(`proxy 127.0.0.1:${port}: `);
  expect(error.message).toContain(text);
  expect(classOf(error).isTransient).toBe(mayPass);
});

it('ends a tunnel that is still opening when the agent is destroyed', async () => {
  const proxy = createServer((socket) => socket.resume());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const { port } = proxy.address() as AddressInfo;
  const agent = (await proxyAgent({ HTTPS_PROXY: `127.0.0.1:${port}` })) ?? undefined;
  const failed = once(get({ host: '127.0.0.1', port, agent }), 'error');
  const [socket] = await once(proxy, 'connection');
  agent?.destroy();
  const [[error]] = await Promise.all([failed, once(socket, 'close')]);
  expect(error.code).toBe('ABORT_ERR');
});
