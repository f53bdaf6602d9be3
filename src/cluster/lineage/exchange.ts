import { type Clock, sleep } from '../../io/clock.ts';
import { Asker } from '../transport/ask.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { type LineageNote, putNote, takeNote } from './note.ts';
import type { PeerAnswer } from './recovery-plan.ts';

const PURPOSES = [Purpose.lineage, Purpose.contest, Purpose.lineageNews, Purpose.appeal];
const TELL_EVERY_MS = 100;
const TELL_MS_MAX = 3_000;

export interface LineagePeer {
  readonly peerIo: PeerIo;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly identity: Uint8Array;
}

/** Asks and answers about lineage on the quorum port. The answer is always the server's note. */
export class LineageExchange {
  private readonly self: LineagePeer;
  private readonly clock: Clock;
  private readonly asker: Asker;
  private isStopped = false;

  constructor(self: LineagePeer, clock: Clock) {
    this.self = self;
    this.clock = clock;
    this.asker = new Asker(self.peerIo, clock);
  }

  serve(answer: (hello: Hello) => LineageNote): void {
    for (const purpose of PURPOSES) {
      this.self.listener.serve(purpose, (hello, frames) => {
        const note = answer(hello);
        putNote(frames.begin(FrameType.lineage), note);
        frames.end();
        return null;
      });
    }
  }

  /** Asks at all addresses of the peer. Resolves with the first note, or when all have failed. */
  ask(
    { serverId: toServerId, addresses }: PeerAddress,
    clusterId: Uint8Array | null,
    purpose: number = Purpose.lineage,
  ): Promise<PeerAnswer> {
    const { serverId, identity } = this.self;
    const hello = { purpose, clusterId, serverId, identity, toServerId, line: '' };
    const question = { hello, replyType: FrameType.lineage, decode: takeNote };
    return new Promise((resolve) => {
      const asked = addresses.map(async (address) => {
        const result = await this.asker.ask(address, question);
        if (result.kind === 'reply') resolve({ serverId: toServerId, answer: result.reply });
        return result.kind;
      });
      void Promise.all(asked).then((kinds) =>
        resolve({ serverId: toServerId, answer: kinds.includes('refused') ? 'refused' : 'silent' }),
      );
    });
  }

  /** Has the peer fetch this server's note. False if its answer does not show that in time. */
  async tell(
    peer: PeerAddress,
    clusterId: Uint8Array | null,
    knows: (note: LineageNote) => boolean,
  ): Promise<boolean> {
    const giveUpMs = this.clock.monotonicMs() + TELL_MS_MAX;
    for (
      let isFirst = true;
      !this.isStopped && this.clock.monotonicMs() < giveUpMs;
      isFirst = false
    ) {
      const { answer } = await this.ask(peer, clusterId, Purpose.lineageNews);
      if (typeof answer !== 'string' && knows(answer)) return true;
      // Later it may be restarting because of the news.
      if (typeof answer === 'string' && isFirst) return false;
      await sleep(this.clock, TELL_EVERY_MS);
    }
    return false;
  }

  stop(): void {
    this.isStopped = true;
    this.asker.stop();
  }
}
