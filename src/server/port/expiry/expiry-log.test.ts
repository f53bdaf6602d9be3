import { expect, it, vi } from 'vitest';
import { CreateMode, Op } from '../../../common/protocol/constants.ts';
import { createBody, request } from '../server.test-helper.ts';
import { sessionText } from '../session-text.ts';
import { TestServer } from '../test-server.test-helper.ts';

function logged() {
  const server = new TestServer();
  const lines = server.infos;
  vi.spyOn(server.context.refusalLog, 'note').mockReturnValue();
  const pass = (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      server.clock.advance(1_000);
      server.clock.settle();
    }
  };
  return { server, lines, pass, sessions: () => [...server.state.sessions.values()] };
}

it('logs the id, timeout, ephemerals and address, and nothing else of the session', () => {
  const { server, lines, pass, sessions } = logged();
  const create = request(1, Op.create, createBody('/a', '', CreateMode.ephemeral));
  server.exchange(server.client(4_000, '10.0.0.7'), create);
  const [session] = sessions().map(sessionText);
  pass(6);
  expect(lines).toEqual([
    {
      message: 'session expired',
      session,
      timeoutMs: 4_000,
      ephemerals: 1,
      from: '10.0.0.7:40000',
      ended: 'silent',
      silentMs: expect.toSatisfy((ms) => ms >= 4_000),
    },
  ]);
});

it.each([
  ['a request exceeded a size limit', request(1, Op.create, createBody('/a', 'x'.repeat(20_000)))],
  ['a request had an unsupported opcode', request(1, 9_999)],
])('logs that the server closed the connection because %s', (reason, frame) => {
  const { server, lines, pass } = logged();
  server.exchange(server.client(4_000), frame);
  pass(6);
  expect(lines).toMatchObject([{ ended: 'closed by the server', reason }]);
});

it('does not call a client silent whose session an operator ends', () => {
  const { server, lines, pass, sessions } = logged();
  server.client();
  for (const { high, low } of sessions()) server.replica.expireSession(high, low);
  pass(1);
  expect(lines).toMatchObject([{ ended: 'closed by the server' }]);
});

it('logs and keeps nothing of sessions that their clients close', () => {
  const { server, lines, pass } = logged();
  server.exchange(server.client(4_000), request(1, Op.closeSession));
  const hasty = server.client(4_000);
  hasty.send(request(1, Op.closeSession));
  hasty.hangUp();
  pass(6);
  expect(lines).toEqual([]);
  expect(server.context.expiryLog.rememberedCount).toBe(0);
});

it('summarizes a mass expiry, names each session once, and then logs single lines again', () => {
  const { server, lines, pass, sessions } = logged();
  for (let i = 0; i < 1_000; i++) server.client(4_000).hangUp();
  const ids = sessions().map(sessionText);
  pass(20);
  expect(lines).toHaveLength(55);
  const message = 'many sessions expired';
  expect(lines.at(-1)).toMatchObject({ message, total: 1_000, ended: 'closed by the client' });
  expect(JSON.stringify(lines).match(/0x\w+/g)?.sort()).toEqual(ids.sort());
  expect(server.context.expiryLog.rememberedCount).toBe(0);
  server.client(4_000);
  pass(6);
  expect(lines.at(-1)).toMatchObject({ message: 'session expired' });
});

it('records the ends of dropped connections over several turns', () => {
  const { server, lines, pass } = logged();
  for (let i = 0; i < 1_000; i++) server.client(4_000);
  server.port.drop('all');
  expect(server.context.expiryLog.rememberedCount).toBeLessThan(100);
  pass(20);
  expect(lines.filter(({ reason }) => reason !== 'this server stopped serving')).toEqual([]);
  expect(lines.at(-1)).toMatchObject({ total: 1_000 });
});

it('knows why it dropped a connection whose session expires before its turn', () => {
  const { server, lines, pass, sessions } = logged();
  for (let i = 0; i < 1_000; i++) server.client();
  server.port.drop('all');
  for (const { high, low } of sessions().slice(-1)) server.replica.expireSession(high, low);
  pass(1);
  expect(lines).toMatchObject([{ reason: 'this server stopped serving' }]);
  expect(server.context.expiryLog.rememberedCount).toBe(999);
});

it.each([false, true])('names every session at a stop; just dropped: %s', (isDropped) => {
  const { server, lines, sessions } = logged();
  for (let i = 0; i < 1_000; i++) server.client();
  if (isDropped) server.port.drop('all');
  server.port.close();
  const ids = sessions().map(sessionText);
  expect(JSON.stringify(lines).match(/0x\w+/g)?.sort()).toEqual(ids.sort());
  expect(lines.at(-1)).toMatchObject({ reason: 'this server stopped serving' });
});
