import { expect, it } from 'vitest';
import { utf8Encode } from '../../common/base/utf8.ts';
import type { LogFields } from '../../common/io/logger.ts';
import { Op } from '../../common/protocol/constants.ts';
import type { ServerLimits } from './context.ts';
import { limitReplies } from './output/large-replies.test-helper.ts';
import { connectRequest, createBody, pathBody, request } from './server.test-helper.ts';
import { TestServer } from './test-server.test-helper.ts';

/** A server, and its log lines about rejected clients. */
function talkative(limits: Partial<ServerLimits> = {}): { server: TestServer; said: LogFields[] } {
  const server = new TestServer(limits);
  return { server, said: server.warnings };
}

it('logs a client over the per-address limit, with the key that raises it', () => {
  const { server, said } = talkative({ connectionsPerAddressMax: 1, connectionsMax: 2 });
  for (const address of ['10.0.0.1', '10.0.0.1', '10.0.0.2', '10.0.0.3']) {
    server.network.dial(address);
  }
  expect(said).toMatchObject([
    { from: '10.0.0.1', limit: 1, key: 'maxClientCnxns' },
    { from: '10.0.0.3', limit: 2, key: 'maxCnxns, or ulimit -n' },
  ]);
});

it('logs repeated rejections once a minute for each reason', () => {
  const { server, said } = talkative({ connectionsPerAddressMax: 1, handshakeTimeoutMs: 1e9 });
  server.network.dial();
  for (let seconds = 0; seconds < 120; seconds++) {
    server.network.dial('127.0.0.1');
    server.clock.advance(1_000);
    if (seconds === 0) server.network.dial('10.0.0.1').send(utf8Encode('GET / HTTP/1.1\r\n'));
  }
  expect(said.map(({ unsaid }) => unsaid)).toEqual([0, 0, 59]);
});

it('distinguishes oversized requests, TLS and HTTP', () => {
  const { server, said } = talkative({ frameBytesMax: 1_000 });
  server.exchange(server.client(), request(1, Op.create, createBody('/a', 'x'.repeat(2_000))));
  const clientHello = Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0, 1);
  for (const bytes of [clientHello, utf8Encode('GET / HTTP/1.1\r\n'), utf8Encode('\xff\xff\xff')]) {
    server.network.dial().send(bytes);
  }
  expect(said).toMatchObject(
    [
      { message: /size limit/, bytes: 2_049, limit: 1_000, key: 'jute.maxbuffer' },
      { message: /TLS/ },
      { message: /HTTP/ },
      { message: /not a ZooKeeper request/ },
    ].map(({ message, ...fields }) => ({ message: expect.stringMatching(message), ...fields })),
  );
});

it.each(['PROXY TCP4 10.0.0.1 10.0.0.2 4000 2181\r\n', '\r\n\r\n\0\r\nQUIT\n'])(
  'recognizes the PROXY header %j',
  (header) => {
    const { server, said } = talkative();
    server.network.dial().send(utf8Encode(header));
    expect(said).toMatchObject([{ message: expect.stringContaining('PROXY protocol header') }]);
  },
);

it('logs a client that is disconnected for not reading', () => {
  const { server, said } = talkative({ frameBytesMax: 2_000_000 });
  limitReplies(server, 1);
  const writer = server.client();
  const reader = server.network.dial('10.0.0.9');
  reader.send(connectRequest());
  server.clock.settle();
  server.exchange(writer, request(1, Op.create, createBody('/a', 'x'.repeat(1_500_000))));
  server.exchange(reader, request(1, Op.exists, pathBody('/a', true)));
  reader.reading = false;
  server.exchange(reader, request(2, Op.getData, pathBody('/a', false)));
  server.exchange(
    writer,
    request(2, Op.delete, (body) => {
      body.ustring('/a');
      body.i32(-1);
    }),
  );
  expect(reader.closed).toBe(true);
  const closes = said.filter(({ message }) => `${message}`.startsWith('connection closed'));
  expect(closes).toMatchObject([{ from: '10.0.0.9' }]);
  expect(closes[0]?.unreadBytes).toBeGreaterThan(1_500_000);
});

it('a client that has seen data that a standalone server lost is reported separately', () => {
  const { server, said } = talkative();
  const peer = server.network.dial('10.0.0.1');
  peer.send(connectRequest({ lastZxidSeen: 100 }));
  server.clock.settle();
  expect(peer.closed).toBe(true);
  expect(said).toMatchObject([{ from: '10.0.0.1', clientZxid: 100, zxid: 0 }]);
  expect(server.context.aheadClients.conditions).toEqual([{ code: 'client-ahead' }]);
});

it('names an unsupported opcode, and logs no byte of a malformed request', () => {
  const { server, said } = talkative();
  server.exchange(
    server.client(10_000, '10.0.0.1'),
    request(1, 9_999, () => {}),
  );
  const cutShort = request(-4, Op.auth, (body) => {
    body.i32(0);
    body.i32(100);
    body.raw(utf8Encode('user:secret'));
  });
  server.exchange(server.client(10_000, '10.0.0.2'), cutShort);
  expect(said).toEqual([
    { message: expect.stringContaining('opcode'), from: '10.0.0.1', opcode: 9_999, unsaid: 0 },
    { message: expect.stringContaining('malformed'), from: '10.0.0.2', unsaid: 0 },
  ]);
});

it('one reason of failed authentications does not hide another', () => {
  const { server, said } = talkative({ enforceAuthSchemes: ['sasl'] });
  for (let i = 0; i < 5; i++)
    server.exchange(server.client(), request(1, Op.exists, pathBody('/', false)));
  const unknownScheme = request(-4, Op.auth, (body) => {
    body.i32(0);
    body.ustring('unknown');
    body.buffer(utf8Encode('secret'));
  });
  server.exchange(server.client(), unknownScheme);
  expect(said.map(({ reason }) => reason)).toEqual([
    'the server requires authentication',
    'invalid credentials or unavailable scheme',
  ]);
});

it('logs the refusals of a server in trouble as information, once each', () => {
  const { server, said } = talkative();
  server.client(10_000, '10.0.0.1');
  server.client(10_000, '10.0.0.1');
  server.port.drop('all');
  server.attachable = false;
  for (let i = 0; i < 5; i++) server.client(10_000, '10.0.0.2');
  server.port.quiesce();
  server.network.dial('10.0.0.3');
  expect(said).toEqual([]);
  expect(server.infos).toMatchObject([
    { from: '10.0.0.1', clients: 2 },
    { from: '10.0.0.2', reason: 'disk-exhausted' },
    { from: '10.0.0.3', message: expect.stringContaining('starting or stopping') },
  ]);
});

it('logs nothing for a health check or a closed session', () => {
  const { server, said } = talkative();
  server.network.dial().hangUp();
  server.network.dial().send(utf8Encode('ruok'));
  server.exchange(
    server.client(),
    request(1, Op.closeSession, () => {}),
  );
  server.clock.advance(60_000);
  expect([...said, ...server.infos]).toEqual([]);
});
