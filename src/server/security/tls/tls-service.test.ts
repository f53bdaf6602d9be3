import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { DECODE_ERROR_ALERT, EMPTY_CLIENT_HELLO } from '../../../common/io/tls-probe.ts';
import { TestCa } from './certificates.test-helper.ts';
import { HANDSHAKE_MS_MAX } from './handshakes.ts';
import { TlsContext } from './tls-context.ts';
import { TlsService } from './tls-service.ts';

const PATIENT = { timeout: 20_000 };

async function open() {
  const ca = await TestCa.create();
  const keyStore = {
    path: (await ca.issue('a')).path,
    password: '',
    passwordPath: null,
    origin: '',
  };
  const logger = { ...silentLogger, info: vi.fn(), warn: vi.fn() };
  const io = { clock: new SimClock(Date.now()), logger };
  const config = {
    prefix: 'ssl',
    protocols: ['TLSv1.3'],
    cipherSuites: [],
    clientAuth: 'none',
  } as const;
  const context = await TlsContext.open(
    { ...config, keyStore, trustStore: null, verifiesCallerHost: false },
    io,
  );
  return { ca, logger, clock: io.clock, context, service: new TlsService(context, io, 10) };
}

it('notices a renewed certificate when its files are polled', async () => {
  const { ca, context } = await open();
  const { tls } = await ca.issue('a');
  await context.reload();
  expect(String(context.material.certificate)).toBe(tls.cert);
});

it("answers a peer's probe, and counts no failed handshake", async () => {
  const { service } = await open();
  const handler = { onData: vi.fn(), onDrain: () => {}, onClose: vi.fn() };
  const listener = await service
    .network({ acceptsPlaintext: false, verifiesServerHost: true, verifyCaller: async () => true })
    .listen({ host: '127.0.0.1', port: 0, backlog: undefined }, () => handler);
  onTestFinished(() => listener.close());
  const socket = connect(listener.port, '127.0.0.1');
  socket.write(EMPTY_CLIENT_HELLO);
  expect([...Buffer.concat(await socket.toArray())]).toEqual([...DECODE_ERROR_ALERT]);
  await expect.poll(() => handler.onClose.mock.calls, PATIENT).toHaveLength(1);
  expect(handler.onData).not.toHaveBeenCalled();
  expect(service.status).toMatchObject({ handshakesFailed: 0, handshakesOutstanding: 0 });
});

it('closes a stalled handshake at its deadline', async () => {
  const { clock, service } = await open();
  const events: string[] = [];
  const handler = {
    onData: () => events.push('data'),
    onDrain: () => {},
    onClose: () => events.push('close'),
  };
  const listener = await service
    .network({ acceptsPlaintext: false, verifiesServerHost: true, verifyCaller: async () => true })
    .listen({ host: '127.0.0.1', port: 0, backlog: undefined }, () => handler);
  onTestFinished(() => listener.close());
  const socket = connect(listener.port, '127.0.0.1').resume();
  socket.write(Uint8Array.of(0x16, 3, 3));
  await expect.poll(() => service.status.handshakesOutstanding, PATIENT).toBe(1);
  clock.advance(HANDSHAKE_MS_MAX - 1);
  expect(service.status.handshakesFailed).toBe(0);
  clock.advance(1);
  await once(socket, 'close');
  expect(service.status).toMatchObject({ handshakesFailed: 1, handshakesOutstanding: 0 });
  await expect.poll(() => events, PATIENT).toEqual(['close']);
});

it('logs a rare failure amid a frequent one, and a silent caller without a warning', async () => {
  const { clock, logger, service } = await open();
  const accept = vi.fn(() => ({ onData: () => {}, onDrain: () => {}, onClose: () => {} }));
  const listener = await service
    .network({ acceptsPlaintext: false, verifiesServerHost: true, verifyCaller: async () => true })
    .listen({ host: '127.0.0.1', port: 0, backlog: undefined }, accept);
  onTestFinished(() => listener.close());
  const call = (text: string) => {
    const socket = connect(listener.port, '127.0.0.1').resume();
    socket.on('error', () => {}).write(text);
    return new Promise((resolve) => socket.once('close', resolve));
  };
  logger.warn.mockClear();
  for (const text of ['ruok', 'ruok', 'PROXY TCP4']) await call(text);
  const closed = call('');
  await expect.poll(() => accept.mock.calls, PATIENT).toHaveLength(4);
  clock.advance(HANDSHAKE_MS_MAX);
  await closed;
  const from = '127.0.0.1';
  expect(logger.warn.mock.calls.map(([fields]) => fields)).toMatchObject([
    { from, reason: expect.stringContaining('plaintext') },
    { from, reason: expect.stringContaining('PROXY') },
  ]);
  expect(logger.info).toHaveBeenLastCalledWith(
    { from, port: 'client', unsaid: 0 },
    expect.stringContaining('did not begin in time'),
  );
});
