import { DecodeError, Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import type { Clock } from '../../../common/io/clock.ts';
import type { Peer } from '../../../common/io/network.ts';
import { withResolvers } from '../../../common/io/resolvers.ts';
import { type FrameStream, FrameType } from './frames.ts';
import { Purpose } from './hello.ts';
import type { PeerEndpoint } from './listener.ts';
import { PeerRpcClient, type RpcResult } from './peer-rpc-client.ts';
import { type OperatorQuestion, PURPOSES } from './purposes.ts';

/** Writes the payload of a frame. */
type Encode = (writer: Writer) => void;

export interface QuestionSender {
  readonly serverId: number;
  readonly remoteAddress: string;
}

/**
 * Asks and answers a replica's questions on behalf of an operator, with one short connection each.
 * `PURPOSES` has their frames and limits, and `PeerListener` checks the caller.
 */
export class PeerQuestions {
  private readonly self: PeerEndpoint;
  private readonly clock: Clock;
  private readonly clusterId: Uint8Array;
  private readonly rpcClient: PeerRpcClient;
  private readonly answered: OperatorQuestion[] = [];
  private isStopped = false;

  constructor(self: PeerEndpoint, clock: Clock, clusterId: Uint8Array) {
    this.self = self;
    this.clock = clock;
    this.clusterId = clusterId;
    this.rpcClient = new PeerRpcClient(self.peerIo, clock);
  }

  /** Without an address, the server counts as silent. */
  async ask<T>(
    kind: OperatorQuestion,
    toServerId: number,
    address: Peer | null,
    decode: (reply: Reader) => T,
    request: Encode = () => {},
  ): Promise<RpcResult<T>> {
    if (this.isStopped || address === null) return { kind: 'silent' };
    const { clusterId, self } = this;
    const { serverId, identity } = self;
    const row = PURPOSES[kind];
    const { requestType } = row;
    const purpose = Purpose[kind];
    const process = row.caller === 'member' ? self.process : undefined;
    return this.rpcClient.ask(address, {
      ...row,
      hello: { purpose, clusterId, serverId, identity, process, toServerId, line: '' },
      ...(requestType && { onWelcome: (frames) => send(frames, requestType, request) }),
      decode,
    });
  }

  /**
   * Answers until `stop`. `respond` throws `DecodeError` if the request is malformed.
   * `closed` resolves when the connection has ended, which the asker does once it has the reply.
   */
  answer(
    kind: OperatorQuestion,
    respond: (
      request: Reader,
      from: QuestionSender,
      closed: Promise<void>,
    ) => Encode | Promise<Encode>,
  ): void {
    const { requestType, replyType, welcomeHasIdentity, openMsMax } = PURPOSES[kind];
    this.answered.push(kind);
    this.self.listener.serve(Purpose[kind], ({ serverId }, frames) => {
      let expectedType = requestType;
      const closed = withResolvers<void>();
      const reply = (request: Reader): void => {
        const from = { serverId, remoteAddress: frames.stream.remoteAddress };
        Promise.resolve(respond(request, from, closed.promise)).then(
          (encode) => {
            send(frames, replyType, encode);
            frames.finish();
          },
          () => frames.destroy(),
        );
      };
      if (requestType === undefined) reply(new Reader());
      else
        send(frames, FrameType.welcome, (to) => welcomeHasIdentity && to.raw(this.self.identity));
      const cancelTimeout = this.clock.after(openMsMax, () => frames.drop('peer-silent'));
      return {
        onFrame: (type, payload) => {
          if (type !== expectedType) throw new DecodeError(`unexpected frame type ${type}`);
          expectedType = undefined;
          reply(payload);
        },
        onClose: () => {
          cancelTimeout();
          closed.resolve();
        },
      };
    });
  }

  /** Refuses new callers, and ends this server's own questions as silent. */
  stop(): void {
    this.isStopped = true;
    for (const kind of this.answered) this.self.listener.serve(Purpose[kind], null);
    this.rpcClient.stop();
  }
}

function send(frames: FrameStream, type: number, encode: Encode): void {
  encode(frames.begin(type));
  frames.end();
}

export function asJson(value: unknown): Encode {
  return (writer) => writer.ustring(JSON.stringify(value));
}

export function takeJson(reader: Reader): unknown {
  try {
    return JSON.parse(reader.ustring() ?? '');
  } catch {
    throw new DecodeError('malformed JSON');
  }
}
