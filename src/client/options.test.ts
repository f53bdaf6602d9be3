import { getEventListeners } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Client, connect, digestMd5, OPEN_ACL, open, Perm } from '../entry/client.ts';
import { startServer, type TestServer } from '../entry/testing.ts';

let server: TestServer;
let zk: Client;

beforeAll(async () => {
  server = await startServer();
  zk = await connect(server.connectString);
});
afterAll(async () => {
  await zk.close();
  await server.close();
});

async function client(options: object, chroot = '') {
  const other = await connect(server.connectString + chroot, options);
  onTestFinished(() => other.close());
  return other;
}

async function listen(onSocket: (socket: Socket) => void) {
  const listener = createServer((socket) => onSocket(socket.on('error', () => {})));
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void listener.close());
  return (listener.address() as AddressInfo).port;
}

describe('options', () => {
  it('are understood as environment variables deliver them', async () => {
    const options = { sessionTimeoutMs: ' 20000\r', requestTimeoutMs: '', tls: 'false', acl: null };
    const other = await client(options);
    expect(other.sessionTimeoutMs).toBe(20_000);
    const how = { ephemeral: 'true', sequential: 'false' } as never;
    const { path, stat } = await other.createWithStat('/env', 'é', how);
    expect([path, stat.ephemeralOwner]).toEqual(['/env', other.sessionId]);
    expect((await other.getData('/env', { as: 'utf8' as 'string' })).data).toBe('é');
    await expect(other.delete('/env', { version: '3' as never })).rejects.toThrow('BadVersion');
  });

  it.each([
    [{ sessionTimeoutMs: '10s' }, 'sessionTimeoutMs must be'],
    [{ requestTimeoutMs: Number.NaN }, 'requestTimeoutMs must be'],
    [{ signal: new AbortController() }, 'signal must be an AbortSignal'],
    [{ auth: 'bob:secret' }, 'auth must be an array of { scheme, auth } (got a string)'],
    [{ ssl: true }, 'connect: unknown option "ssl"'],
    [{ tls: { servername: 'zk' } }, 'connect tls: unknown option "servername"'],
    [{ backOff: { minMs: 'soon' } }, 'minMs must be'],
    [{ tls: { ca: 'ca.pem' } }, 'ca must be the content of a PEM file'],
    [{ acl: [{ scheme: 'world', id: 'anyone', perms: 'rw' }] }, 'acl must be'],
  ])('of connect are refused by name: %j', async (options, message) => {
    await expect(client(options)).rejects.toThrow(message);
  });

  it('of calls are refused before anything is written', async () => {
    await zk.create('/kept', '1');
    for (const version of ['', Number.NaN, {}, 0.5] as never[]) {
      await expect(zk.setData('/kept', '2', { version })).rejects.toThrow('version must be');
      expect(() => zk.multi().delete('/kept', { version })).toThrow('version must be');
    }
    await expect(zk.setData('/kept', Promise.resolve(2), { as: 'json' })).rejects.toThrow('await');
    await expect(zk.setData('/kept', new Map([[1, 2]]), { as: 'json' })).rejects.toThrow('Map');
    await expect(zk.getData('/kept', { watch: true as never })).rejects.toThrow('watch must be');
    await expect(zk.create('/kept/a', '', { ephemeral: true, mode: 'container' })).rejects.toThrow(
      'conflicts',
    );
    await expect(zk.delete(undefined as never)).rejects.toThrow('delete: path must be a string');
    expect(() => digestMd5({ user: 'bob' } as never)).toThrow('password must be');
    expect(await zk.exists('/kept')).toMatchObject({ version: 0, numChildren: 0 });
  });

  it('with a name that no call takes are refused, with the names that this call takes', async () => {
    await zk.create('/misnamed', '1');
    await expect(zk.setData('/misnamed', '2', { expectedVersion: 7 } as never)).rejects.toThrow(
      new TypeError(
        'setData: unknown option "expectedVersion"; the options are signal, timeoutMs, as, version',
      ),
    );
    await expect(zk.create('/misnamed/a', '', { acls: [] } as never)).rejects.toThrow('"acls"');
    expect(await zk.exists('/misnamed')).toMatchObject({ version: 0, numChildren: 0 });
  });

  it('of another call are refused too', async () => {
    await zk.create('/versioned');
    await zk.setData('/versioned', 'newer');
    await expect(zk.deleteRecursive('/versioned', { version: 0 } as never)).rejects.toThrow(
      'deleteRecursive: unknown option "version"; the options are signal, timeoutMs',
    );
    expect(await zk.exists('/versioned')).not.toBeNull();
    await expect(client({ ca: 'PEM' })).rejects.toThrow(/unknown option "ca".*, tls$/);
  });

  it('of another call are not set if they are null or undefined', async () => {
    await zk.create('/unset');
    await zk.deleteRecursive('/unset', { version: null, watch: undefined } as never);
    expect(await zk.exists('/unset')).toBeNull();
  });

  it('set a default ACL for every kind of create', async () => {
    const acl = [{ scheme: 'ip', id: '127.0.0.1', perms: Perm.all }];
    const other = await client({ acl });
    await other.createRecursive('/acl/leaf');
    await other.multi().create('/acl/multi').create('/acl/open', '', { acl: OPEN_ACL }).commit();
    for (const path of ['/acl', '/acl/leaf', '/acl/multi'])
      expect((await zk.getACL(path)).acl).toEqual(acl);
    expect((await zk.getACL('/acl/open')).acl).toEqual(OPEN_ACL);
  });

  it('share one listener on a signal, and remove it', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const read = () => Array.from({ length: 50 }, () => zk.exists('/', { signal }));
    await Promise.all(read());
    expect(getEventListeners(signal, 'abort')).toHaveLength(0);
    const calls = read().map((call) => call.catch((reason) => reason));
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    controller.abort('stop');
    expect(await Promise.all(calls)).toEqual(Array(50).fill('stop'));
  });

  it('limit the wait for a watch event, without losing the event', async () => {
    const watch = await zk.watch('/later');
    await expect(watch.next({ timeoutMs: 1 })).rejects.toThrow('OperationTimeout');
    await expect(watch.next({ signal: AbortSignal.timeout(1) })).rejects.toThrow('aborted');
    await zk.create('/later');
    expect((await watch.next())?.type).toBe('created');
  });

  it.each([
    ['localhost', true],
    ['zk1.test', { serverName: 'zk1.test' }],
  ])('send %s by SNI when tls is %j', async (name, tls) => {
    let hello = '';
    const port = await listen((socket) =>
      socket.on('data', (bytes) => {
        hello += bytes;
      }),
    );
    const other = open(`localhost:${port}`, { tls });
    onTestFinished(() => other.close());
    await expect.poll(() => hello, { timeout: 30_000 }).toContain(name);
  });
});

describe('errors', () => {
  it('name a missing or repeated chroot', async () => {
    const other = await client({}, '/nope');
    await expect(other.createRecursive('/a/b')).rejects.toThrow(
      '(chroot /nope); the chroot does not exist',
    );
    await expect(client({}, `/app,${server.connectString}/app`)).rejects.toThrow('chroot once');
    await expect(connect(undefined as never)).rejects.toThrow('connect string must be');
  });

  it('name the address that did not complete the handshake', async () => {
    const port = await listen((socket) => socket.destroy());
    const other = open(`127.0.0.1:${port}`);
    onTestFinished(() => other.close());
    const attempt = `last attempt: 127.0.0.1:${port}: `;
    const failure = () => other.exists('/', { timeoutMs: 20 }).catch((error) => error.message);
    await expect.poll(failure, { timeout: 30_000 }).toContain(attempt);
    await expect(other.connected({ timeoutMs: 1 })).rejects.toMatchObject({
      cause: expect.any(Error),
    });
  });

  it('name the znode that is not JSON, and the key that enables TTLs', async () => {
    await zk.createRecursive('/json/leaf', '1');
    await expect(zk.readTree('/json', { as: 'json' })).rejects.toThrow('data of /json:');
    await expect(zk.create('/ttl', '', { ttlMs: 1_000 })).rejects.toThrow('extendedTypesEnabled');
  });
});
