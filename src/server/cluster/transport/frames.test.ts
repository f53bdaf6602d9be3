import { expect, it, vi } from 'vitest';
import { Writer } from '../../../common/base/writer.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { encodeMessage } from '../../../core/paxos/codec.ts';
import { FrameStream, PASSING_BYTES_MAX, refusalFrame } from './frames.ts';
import { peerTime } from './peer-timeouts.test-helper.ts';

it('a frame with an entry is too long for the shared slab', () => {
  const [ballot, hash] = [{ round: 1, replica: 1 }, new Uint8Array(32)];
  const entry = { slot: 2, round: 1, replica: 1, kind: 0, body: new Uint8Array(0), hash };
  const writer = new Writer(256);
  encodeMessage(writer, {
    type: 'accept',
    ballot,
    configurationId: 1,
    decided: 1,
    after: { slot: 1, hash },
    entries: [entry],
    hash,
  });
  expect(writer.at).toBeGreaterThan(PASSING_BYTES_MAX);
});

it('a corrupt frame is a warning only after a valid one, which shows that a peer is calling', () => {
  const logger = { ...silentLogger, info: vi.fn(), warn: vi.fn() };
  const io = { checksums: new NodeChecksums(), ...peerTime(() => 0, logger) };
  const valid = refusalFrame(io.checksums, 'text');
  const corrupt = valid.map((byte, i) => byte ^ Number(i === valid.length - 1));
  const receive = (remoteAddress: string, ...all: Uint8Array[]) => {
    const stream = { remoteAddress, destroy: vi.fn() };
    const frames = new FrameStream(stream, io, { onFrame: () => {}, onClose: () => {} });
    for (const bytes of all) frames.onData(bytes);
    expect(stream.destroy).toHaveBeenCalledOnce();
  };
  receive('10.0.0.1', corrupt);
  receive('10.0.0.2', valid, corrupt);
  expect(logger.info.mock.calls).toMatchObject([[{ from: '10.0.0.1' }, expect.any(String)]]);
  expect(logger.warn.mock.calls).toMatchObject([[{ from: '10.0.0.2' }, expect.any(String)]]);
});
