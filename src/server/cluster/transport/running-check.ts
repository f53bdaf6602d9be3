import type { Clock } from '../../../common/io/clock.ts';
import type { Peer, Stream, StreamHandler } from '../../../common/io/network.ts';
import { EMPTY_CLIENT_HELLO, TLS_ALERT } from '../../../common/io/tls-probe.ts';
import { FrameStream, FrameType } from './frames.ts';
import { anonymousHello, encodeHello, type Hello, Purpose } from './hello.ts';
import type { PeerIo } from './listener.ts';
import { AUTH_MESSAGE } from './message-channel.ts';

/** `quoll recover` waits for the check, and its request has a time limit. */
const WAIT_MS_MAX = 10_000;
/** The base point of P-256, compressed. Any valid public key would do. */
const PUBLIC_KEY = [
  0x03, 0x6b, 0x17, 0xd1, 0xf2, 0xe1, 0x2c, 0x42, 0x47, 0xf8, 0xbc, 0xe6, 0xe5, 0x63, 0xa4, 0x40,
  0xf2, 0x77, 0x03, 0x7d, 0x81, 0x2d, 0xeb, 0x33, 0xa0, 0xf4, 0xa1, 0x39, 0x45, 0xd8, 0x98, 0xc2,
  0x96,
];
/** The ids of the password and Kerberos mechanisms. A listener answers only its own. */
const SASL_MECHANISMS = [1, 2];

type Ids = Pick<Hello, 'serverId' | 'toServerId'>;
/** Sends the first message of one protocol, and reports whether the answer belongs to it. */
type Opening = (stream: Stream, done: (isAnswered: boolean) => void) => StreamHandler;

/**
 * Whether a server runs at a quorum address, whatever its security settings and version. A listener
 * silently closes a connection in a protocol that it does not expect, as a proxy in front of a
 * stopped server does. But it answers the first message of its own protocol, which needs no
 * credentials, so this sends the first message of each. A hung server does not count as running.
 */
export function isRunningAt(io: PeerIo, clock: Clock, address: Peer, ids: Ids): Promise<boolean> {
  const network = io.plainNetwork ?? io.network;
  const openings = [
    plainOpening(io, ids),
    rawOpening(EMPTY_CLIENT_HELLO, TLS_ALERT),
    ...SASL_MECHANISMS.map((id) =>
      rawOpening(
        Uint8Array.of(AUTH_MESSAGE, 0, 1 + PUBLIC_KEY.length, id, ...PUBLIC_KEY),
        AUTH_MESSAGE,
      ),
    ),
  ];
  return new Promise((resolve) => {
    const pending = new Set(openings);
    const finish = (isRunning: boolean): void => {
      pending.clear();
      for (const cancel of cancels) cancel();
      resolve(isRunning);
    };
    const waitMs = Math.min(2 * io.timeouts.configured.question.normalMs, WAIT_MS_MAX);
    const cancels = [clock.after(waitMs, () => finish(false))];
    for (const opening of openings) {
      const done = (isAnswered: boolean): void => {
        if (pending.delete(opening) && (isAnswered || pending.size === 0)) finish(isAnswered);
      };
      const open = (stream: Stream): StreamHandler => {
        close = () => stream.destroy();
        return opening(stream, done);
      };
      let close = network.connect(address, open, () => done(false));
      cancels.push(() => close());
    }
  });
}

/** A listener that requires a cluster key answers too, with a refusal. */
function plainOpening(io: PeerIo, { serverId, toServerId }: Ids): Opening {
  return (stream, done) => {
    const handler = { onFrame: () => done(true), onClose: () => done(false) };
    const frames = new FrameStream(stream, io, handler);
    const hello = anonymousHello(Purpose.handshakeCheck, serverId, toServerId);
    encodeHello(frames.begin(FrameType.hello), hello);
    frames.end();
    return frames;
  };
}

function rawOpening(message: Uint8Array, answerType: number): Opening {
  return (stream, done) => {
    stream.write(message);
    return {
      onData: (bytes) => done(bytes[0] === answerType),
      onDrain: () => {},
      onClose: () => done(false),
    };
  };
}
