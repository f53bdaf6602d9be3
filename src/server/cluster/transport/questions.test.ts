import { afterEach, expect, it, vi } from 'vitest';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { PeerRpcClient } from './peer-rpc-client.ts';
import { PeerQuestions } from './questions.ts';

afterEach(() => vi.restoreAllMocks());

const PROCESS = new Uint8Array(16).fill(2);

function setUp() {
  const clock = new SimClock();
  const acceptances = new Map();
  const listener = { serve: (purpose, acceptance) => acceptances.set(purpose, acceptance) };
  const self = { listener, serverId: 1, identity: new Uint8Array(16), process: PROCESS };
  const questions = new PeerQuestions(self as never, clock, new Uint8Array(16));
  const events: string[] = [];
  let [type, writer] = [0, new Writer()];
  const frames = {
    stream: { remoteAddress: '127.0.0.1' },
    begin: (begun: number) => {
      [type, writer] = [begun, new Writer()];
      return writer;
    },
    end: () => events.push(`frame ${type} with ${writer.at} bytes`),
    finish: () => events.push('finish'),
    drop: () => events.push(`destroy at ${clock.monotonicMs()}`),
  };
  return { clock, acceptances, questions, events, frames };
}

// The numbers are those of version 0.10.0.
it.each([
  ['sessions', 17, ['frame 2 with 16 bytes'], 50, 51, 2_000],
  ['clients', 18, ['frame 2 with 0 bytes'], 52, 53, 3_000],
  ['transfer', 20, ['frame 2 with 0 bytes'], 60, 61, 1_500],
  ['voterReport', 24, [], null, 70, 4_000],
] as const)('answers %s once, and closes', async (kind, purpose, welcome, request, reply, ms) => {
  const { clock, acceptances, questions, events, frames } = setUp();
  questions.answer(kind, () => (writer) => writer.u8(7));
  const handler = acceptances.get(purpose)({ serverId: 2 }, frames);
  expect(() => handler.onFrame(99, new Reader())).toThrow(DecodeError);
  if (request !== null) handler.onFrame(request, new Reader());
  expect(() => handler.onFrame(request, new Reader())).toThrow(DecodeError);
  await new Promise(setImmediate);
  clock.advance(10_000);
  const last = [`frame ${reply} with 1 bytes`, 'finish', `destroy at ${ms}`];
  expect(events).toEqual([...welcome, ...last]);
  questions.stop();
  expect(acceptances.get(purpose)).toBeNull();
});

it.each([
  ['sessions', undefined],
  ['clients', PROCESS],
  ['transfer', PROCESS],
  ['voterReport', undefined],
] as const)('asks %s until it stops, naming its process only if needed', async (kind, process) => {
  const ask = vi.spyOn(PeerRpcClient.prototype, 'ask').mockResolvedValue({ kind: 'silent' });
  const { questions } = setUp();
  const address = { host: 'zk', port: 2888 };
  await questions.ask(kind, 2, address, () => null);
  questions.stop();
  await questions.ask(kind, 2, address, () => null);
  expect(ask.mock.calls.map(([, { hello }]) => hello.process)).toEqual([process]);
});
