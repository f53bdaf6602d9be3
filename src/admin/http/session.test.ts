import { expect, it, onTestFinished } from 'vitest';
import { Op } from '../../protocol/constants.ts';
import { TestServer } from '../../server/test-server.test-helper.ts';
import { InProcessSession } from './session.ts';

const ANYONE = { address: '127.0.0.1', subject: undefined, uris: [], auth: null };

it("does not take a ping's early reply for that of a slow write", async () => {
  const server = new TestServer();
  const turns = setInterval(() => server.clock.settle());
  onTestFinished(() => clearInterval(turns));
  const session = new InProcessSession(server.port, ANYONE);
  onTestFinished(() => session.connection.stream.destroy());
  await session.open(ANYONE);

  server.log.automatic = false;
  const deletion = session.call(Op.delete, { path: '/missing', version: -1 });
  server.clock.advance(1_000);
  const ping = session.call(Op.ping, null).then(() => 'ping');
  expect(await Promise.race([ping, deletion.then(() => 'deleted')])).toBe('ping');
  server.log.finish();
  await expect(deletion).rejects.toMatchObject({ code: 'noNode' });
});
