import { describe, expect, it } from 'vitest';
import { type Logger, silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import type { Network, Stream, StreamHandler } from '../../../common/io/network.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { EventLoopTurn } from '../../replica/turn.ts';
import { serveJoining } from '../bootstrap/joining.ts';
import { FrameStream, FrameType } from './frames.ts';
import { ANY_SERVER, encodeHello, type Greeting, Purpose } from './hello.ts';
import { NOT_READY, OTHER_ENSEMBLE, OTHER_SERVER, PeerListener } from './listener.ts';
import { peerTime } from './peer-timeouts.test-helper.ts';

/** The listener's end of a connection whose other end never closes it. */
class Held implements Stream {
  readonly remoteAddress = '127.0.0.1';
  readonly remotePort = 1;
  readonly written: Uint8Array[] = [];
  isOpen = true;

  write(bytes: Uint8Array): boolean {
    this.written.push(bytes.slice());
    return true;
  }

  pause(): void {}

  resume(): void {}

  end(): void {}

  destroy(): void {
    this.isOpen = false;
  }
}

async function listening(greeting: Partial<Greeting> = {}, logger: Logger = silentLogger) {
  const clock = new SimClock();
  let accept: (stream: Stream) => StreamHandler | null = () => null;
  const network: Network = {
    listen: (_options, accepting) => {
      accept = accepting;
      return Promise.resolve({ address: '', port: 1, close: () => Promise.resolve() });
    },
    connect: () => () => {},
  };
  const turn = new EventLoopTurn(clock);
  const nowMs = (): number => clock.monotonicMs();
  const io = { network, checksums: new NodeChecksums(), turn, logger, ...peerTime(nowMs, logger) };
  const listener = new PeerListener(io, 1, null);
  await listener.open(undefined, 1);
  const note = { clusterId: new Uint8Array(16), creatorId: 1, membershipText: '', genesis: null };
  serveJoining(listener, () => note);
  const asker = new Held();
  const frames = new FrameStream(asker, io, { onFrame: () => {}, onClose: () => {} });
  const hello = { serverId: 7, identity: new Uint8Array(16), line: '', toServerId: ANY_SERVER };
  const writer = frames.begin(FrameType.hello);
  encodeHello(writer, { ...hello, purpose: Purpose.joining, clusterId: null, ...greeting });
  // A hello without server lines and without a process ends with its level.
  if (greeting.level !== undefined) writer.bytes[writer.at - 1] = greeting.level;
  frames.end();
  clock.settle();
  const [question] = asker.written as [Uint8Array];
  /** Connects, and sends its hello after a delay. */
  const ask = (afterMs = 0): Held => {
    const held = new Held();
    const handler = accept(held);
    const greet = (): void => {
      if (held.isOpen) handler?.onData(question.slice());
    };
    if (afterMs === 0) greet();
    else clock.after(afterMs, greet);
    clock.settle();
    return held;
  };
  return { clock, listener, ask };
}

describe('the port for other servers', () => {
  it('answers queries, and closes even if callers never disconnect', async () => {
    const { clock, listener, ask } = await listening();
    const all = Array.from({ length: 200 }, () => ask());
    expect(all.every(({ written }) => written.length === 1)).toBe(true);
    expect(all.filter(({ isOpen }) => isOpen).length).toBeLessThanOrEqual(64);
    clock.advance(6_000);
    listener.sweep();
    expect(all.filter(({ isOpen }) => isOpen)).toEqual([]);
  });

  it('admits some of a flood of high-latency connections', async () => {
    const { clock, ask } = await listening();
    const all: Held[] = [];
    // With a key, a hello takes a round trip, during which 100 more connections arrive here.
    for (let i = 0; i < 2_000; i++) {
      all.push(ask(50));
      clock.advance(0.5);
    }
    expect(all.filter(({ written }) => written.length > 0).length).toBeGreaterThan(200);
  });

  it('logs the refusal of a server once a minute, however often it retries', async () => {
    const said: string[] = [];
    const logger = { ...silentLogger, warn: (_: unknown, message: string) => said.push(message) };
    const { clock, ask } = await listening({ toServerId: 5 }, logger);
    for (let i = 0; i < 100; i++) {
      ask();
      clock.advance(500);
    }
    expect(said).toEqual(['rejected connection from peer']);
    clock.advance(60_000);
    ask();
    expect(said.length).toBe(2);
  });

  it('does not warn when a server connects before the port is ready', async () => {
    const said: string[] = [];
    const note = (level: string) => () => said.push(level);
    const logger = { ...silentLogger, info: note('info'), warn: note('warn') };
    const { ask } = await listening({ toServerId: 1, purpose: Purpose.messages }, logger);
    ask();
    expect(said).toEqual(['info']);
  });
});

describe('who may call', () => {
  const checks = {
    clusterId: new Uint8Array(16).fill(1),
    guard: { refusalOf: () => null },
    refuse: () => 'another replica',
    refuseNonMember: () => 'no member',
  };

  async function serving(name: string, greeting: Partial<Greeting> = {}) {
    const port = await listening({ toServerId: 1, purpose: Purpose[name], ...greeting });
    port.listener.serve(Purpose[name], () => 'let in');
    return port;
  }

  const textOf = ({ written }: Held) => Buffer.concat(written).toString('latin1');
  const OUTCOMES = {
    messages: 'let in',
    fetch: 'another replica',
    bootstrap: 'let in',
    joining: 'let in',
    observing: 'another replica',
    probe: 'let in',
    lineage: 'let in',
    lineageNews: 'let in',
    gossipKeys: 'need a secure connection',
    sessions: OTHER_ENSEMBLE,
    clients: 'no member',
    transfer: 'no member',
    voterReport: OTHER_ENSEMBLE,
    handshakeCheck: 'let in',
    credentialsChanged: 'let in',
    logPin: 'another replica',
    handBack: 'no member',
    handBackReports: OTHER_ENSEMBLE,
  };

  it.each(Object.keys(Purpose))('checks a stranger who calls for %s', async (name) => {
    const { listener, ask } = await serving(name);
    const needsChecks = name !== 'gossipKeys' && OUTCOMES[name] !== 'let in';
    expect(textOf(ask())).toContain(needsChecks ? NOT_READY : OUTCOMES[name]);
    listener.callerChecks = checks;
    expect(textOf(ask())).toContain(OUTCOMES[name]);
  });

  it.each([
    [ANY_SERVER, ['joining', 'lineage', 'lineageNews']],
    [5, ['lineage', 'lineageNews']],
  ])('takes a hello to server %i only for %j', async (toServerId, expected) => {
    const taken: string[] = [];
    for (const name of Object.keys(Purpose)) {
      const { ask } = await serving(name, { toServerId });
      if (!textOf(ask()).includes(OTHER_SERVER)) taken.push(name);
    }
    expect(taken).toEqual(expected);
  });

  it.each([
    ['lets it in', null, false, 'let in'],
    ['refuses it', 'no member', false, 'no member'],
    ['is not ready if the instance has stopped', null, true, NOT_READY],
  ])('waits for a slow check of a caller, and then %s', async (_, verdict, stops, text) => {
    const { clock, listener, ask } = await serving('clients');
    listener.callerChecks = { ...checks, refuseNonMember: async () => verdict };
    const held = ask();
    expect(held.written).toEqual([]);
    if (stops) listener.serve(Purpose.clients, null);
    await new Promise(setImmediate);
    clock.settle();
    expect(textOf(held)).toContain(text);
  });
});

it.each([
  [5, true],
  [6, false],
])('a hello of feature level %i is refused as too old: %s', async (level, isRefused) => {
  const { ask } = await listening({ level });
  const answer = Buffer.concat(ask().written).toString('latin1');
  expect(answer.includes('stop all servers, install')).toBe(isRefused);
});
