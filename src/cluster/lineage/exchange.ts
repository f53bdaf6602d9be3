import type { Clock } from '../../io/clock.ts';
import { Asker } from '../transport/ask.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';
import type { PeerAddress } from '../transport/peers.ts';
import { Succession } from './ancestor.ts';
import { type LineageNote, putNote, takeNote } from './note.ts';
import type { PeerAnswer } from './recovery-plan.ts';

/** The hello of these purposes names an ancestor as its cluster id, and reports its new state. */
const REPORTS = new Map<Succession, number>([
  [Succession.contested, Purpose.contest],
  [Succession.keptNew, Purpose.keepNew],
  [Succession.keptOld, Purpose.keepOld],
]);

export interface LineagePeer {
  readonly peerIo: PeerIo;
  readonly listener: PeerListener;
  readonly serverId: number;
  readonly identity: Uint8Array;
}

/** Asks and answers about lineage on the quorum port. The answer is always the server's note. */
export class LineageExchange {
  private readonly self: LineagePeer;
  private readonly asker: Asker;

  constructor(self: LineagePeer, clock: Clock) {
    this.self = self;
    this.asker = new Asker(self.peerIo, clock);
  }

  /** `reported` is null for a mere question. */
  serve(answer: (hello: Hello, reported: Succession | null) => LineageNote): void {
    for (const [reported, purpose] of [[null, Purpose.lineage] as const, ...REPORTS]) {
      this.self.listener.serve(purpose, (hello, frames) => {
        const note = answer(hello, reported);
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
    reported?: Succession,
  ): Promise<PeerAnswer> {
    const { serverId, identity } = this.self;
    const purpose = (reported === undefined ? null : REPORTS.get(reported)) ?? Purpose.lineage;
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

  stop(): void {
    this.asker.stop();
  }
}
