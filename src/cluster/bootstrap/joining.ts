import { DecodeError, type Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import type { Clock } from '../../io/clock.ts';
import type { Peer } from '../../io/network.ts';
import { type NamedServer, parseEnsemble } from '../../protocol/ensemble-text.ts';
import { Asker } from '../transport/ask.ts';
import { takeBytes } from '../transport/fields.ts';
import { FrameType } from '../transport/frames.ts';
import { ANYBODY, type Hello, ID_BYTES, Purpose } from '../transport/hello.ts';
import type { PeerIo, PeerListener } from '../transport/listener.ts';

const ASK_EVERY_MS = 500;
const LOG_EVERY_ROUNDS = 4;
const SILENT = 'does not answer';

/** A member's reply to a joining observer. */
export interface JoiningNote {
  readonly clusterId: Uint8Array;
  /** The server that wrote slot 1. */
  readonly founder: number;
  /** The members, as /zookeeper/config has them. */
  readonly membershipText: string;
  /** The body of slot 1; null once it has been trimmed. */
  readonly genesis: Uint8Array | null;
}

/** The same, parsed. */
export interface FoundEnsemble extends Omit<JoiningNote, 'membershipText'> {
  readonly servers: readonly NamedServer[];
}

/** Answers joining observers. */
export function serveJoining(listener: PeerListener, note: () => JoiningNote): void {
  listener.serve(Purpose.joining, (_hello, frames) => {
    encodeNote(frames.begin(FrameType.joining), note());
    frames.end();
    return null;
  });
}

export interface JoiningOptions {
  readonly io: PeerIo;
  readonly clock: Clock;
  /** Current or former members. */
  readonly addresses: readonly Peer[];
  readonly hello: Omit<Hello, 'purpose' | 'toServerId' | 'clusterId'>;
}

/** Polls the join addresses until a member answers. */
export class Joining {
  private readonly options: JoiningOptions;
  private readonly asker: Asker;
  private readonly asking = new Set<string>();
  /** The last failure at each address. */
  private readonly reasons = new Map<string, string>();
  /** The last logged reasons. */
  private loggedReasons = '';
  private rounds = 0;
  private stopAsking: () => void = () => {};
  private settle: (found: FoundEnsemble) => void = () => {};

  constructor(options: JoiningOptions) {
    this.options = options;
    this.asker = new Asker(options.io, options.clock);
  }

  async find(): Promise<FoundEnsemble> {
    const { clock } = this.options;
    const found = await new Promise<FoundEnsemble>((resolve) => {
      this.settle = resolve;
      this.stopAsking = clock.every(ASK_EVERY_MS, () => this.ask());
      this.ask();
    });
    this.stop();
    return found;
  }

  stop(): void {
    this.stopAsking();
    this.asker.stop();
  }

  private ask(): void {
    if (++this.rounds % LOG_EVERY_ROUNDS === 0) this.logWaitReason();
    for (const address of this.options.addresses) {
      const key = `${address.host}:${address.port}`;
      if (!this.asking.has(key)) void this.askOne(key, address);
    }
  }

  private logWaitReason(): void {
    const asked = Object.fromEntries(this.reasons);
    const lacks = JSON.stringify(asked);
    if (lacks === this.loggedReasons) return;
    this.loggedReasons = lacks;
    const message =
      'found no ensemble to join yet: use a quorum port (the first port of a server line); a ' +
      'standalone server must be started with --joinable';
    this.options.io.logger.warn({ asked }, message);
  }

  private async askOne(key: string, address: Peer): Promise<void> {
    const { hello } = this.options;
    this.asking.add(key);
    if (!this.reasons.has(key)) this.reasons.set(key, SILENT);
    const answer = await this.asker.ask(address, {
      hello: { ...hello, purpose: Purpose.joining, clusterId: null, toServerId: ANYBODY },
      replyType: FrameType.joining,
      decode: decodeNote,
      isLong: true,
    });
    this.asking.delete(key);
    if (answer.kind === 'reply') this.settle(answer.reply);
    else this.reasons.set(key, answer.kind === 'refused' ? answer.reason : SILENT);
  }
}

/** `clusterId:16 founder:i32 members:ustring genesis:buffer` */
function encodeNote(writer: Writer, note: JoiningNote): void {
  writer.raw(note.clusterId);
  writer.i32(note.founder);
  writer.ustring(note.membershipText);
  writer.buffer(note.genesis);
}

function decodeNote(reader: Reader): FoundEnsemble {
  const clusterId = takeBytes(reader, ID_BYTES).slice();
  const founder = reader.i32();
  const servers = serversIn(reader.ustring() ?? '');
  return { clusterId, founder, servers, genesis: reader.buffer() };
}

function serversIn(membershipText: string): readonly NamedServer[] {
  const entries = membershipText.split('\n').flatMap((line): [string, string][] => {
    const at = line.indexOf('=');
    return line.startsWith('version=') || at < 0 ? [] : [[line.slice(0, at), line.slice(at + 1)]];
  });
  const parsed = parseEnsemble(entries);
  if ('key' in parsed) throw new DecodeError(`${parsed.key} ${parsed.message}`);
  return parsed.servers;
}
