// The cache edits a list in place, so no socket, TLS layer or I/O thread may still need it.
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { FrameBuffer } from '../../common/io/memory/frame-buffer.ts';
import { create, list, namesOf, remove, times } from '../port/output/large-replies.test-helper.ts';
import { connectRequest, type Frame, replyOf } from '../port/server.test-helper.ts';
import { TestCa } from '../security/tls/certificates.test-helper.ts';

/** A list of 8 MB is more than the kernel's buffers take. */
const CHILDREN = 80;
const NAME_LENGTH = 100_000;

const nameOf = (index: number) => `${index}.`.padEnd(NAME_LENGTH, `${index}.`);
const indexOf = (name: string | null) => {
  const index = Number.parseInt(name ?? '', 10);
  return name === nameOf(index) ? index : 'damaged';
};

it.each([
  ['TCP', 0],
  ['TCP', 1],
  ['TLS', 0],
  ['TLS', 1],
])('a list that waits to be sent keeps its bytes: %s, %i I/O threads', async (kind, threads) => {
  const ca = await TestCa.create();
  const run = await TestRun.start([
    'secureClientPort=0',
    'secureClientPortAddress=127.0.0.1',
    `ssl.keyStore.location=${escapePath((await ca.issue('server')).path)}`,
    'ssl.clientAuth=none',
    `quoll.ioThreads=${threads}`,
  ]);
  onTestFinished(() => run.end());
  const fast = await run.client();
  const ask = async (...requests: Uint8Array[]) => {
    fast.send(...requests);
    for (const _ of requests) expect((await fast.reply())?.err).toBe(0);
  };
  await ask(create('/p'), ...times(CHILDREN, (i) => create(`/p/${nameOf(i)}`)));

  const host = '127.0.0.1';
  const slow =
    kind === 'TLS'
      ? connectTls({ host, port: run.server.securePort ?? 0, rejectUnauthorized: false })
      : connectTcp({ host, port: run.server.port });
  onTestFinished(() => void slow.destroy());
  slow.write(connectRequest({ timeoutMs: 600_000 }));
  await once(slow, 'data');
  slow.write(list('/p'));
  await once(slow, 'readable');

  // A shorter list is moved within the same memory, unless a reply still refers to that.
  for (const i of [0, 1]) await ask(remove(`/p/${nameOf(i)}`), list('/p'));

  const frames = new FrameBuffer();
  let reply: Frame | undefined;
  for await (const bytes of slow) {
    frames.append(bytes);
    const frame = frames.next();
    if (frame === null) continue;
    reply = replyOf(frame);
    break;
  }
  expect(namesOf(reply).map(indexOf)).toEqual(times(CHILDREN, (i) => i));
});
