import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { Stream } from '../../network.ts';
import { NodeNetwork } from '../network.ts';
import { kernelQueueBytes } from './queued-bytes.ts';

const WAIT = { timeout: 30_000 };

it.runIf(process.platform === 'linux')(
  'a stream shows that its peer reads, long before the socket is writable again',
  async () => {
    let stream: Stream | undefined;
    const handler = { onData() {}, onDrain() {}, onClose() {} };
    const listener = await new NodeNetwork().listen(
      { host: '127.0.0.1', port: 0, backlog: undefined },
      (accepted) => {
        stream = accepted;
        return handler;
      },
    );
    onTestFinished(() => listener.close());
    const client = connect(listener.port, '127.0.0.1').on('error', () => {});
    onTestFinished(() => void client.destroy());
    await once(client, 'connect');
    await expect.poll(() => stream, WAIT).toBeDefined();

    const total = 64 * 2 ** 20;
    expect(stream.write(new Uint8Array(total))).toBe(false);
    const { _handle: handle } = stream.socket;
    await expect.poll(() => kernelQueueBytes(handle.fd), WAIT).toBeGreaterThan(0);
    let readBytes = 0;
    let last = { queued: stream.queuedBytes(), inNode: handle.writeQueueSize };
    const fallsInKernelAlone = () => {
      const before = last;
      last = { queued: stream.queuedBytes(), inNode: handle.writeQueueSize };
      readBytes += client.read()?.length ?? 0;
      return readBytes > 0 && last.queued < before.queued && last.inNode === before.inNode;
    };
    await expect.poll(fallsInKernelAlone, { ...WAIT, interval: 10 }).toBe(true);
    expect(last.queued).toBeLessThanOrEqual(total - readBytes + 2 ** 20);
  },
);
