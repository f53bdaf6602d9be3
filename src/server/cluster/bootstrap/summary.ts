import type { Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
} from '../../../core/paxos/configuration.ts';
import { decodeId } from '../../../core/state/membership.ts';
import type { Topic } from '../peer-poll.ts';
import { putList, takeList } from '../transport/fields.ts';
import { FrameType } from '../transport/frames.ts';
import { type Hello, Purpose } from '../transport/hello.ts';
import { NOT_READY, type PeerListener } from '../transport/listener.ts';
import { type ArchiveView, decodeArchiveView, encodeArchiveView } from './archive-view.ts';
import { Commitment } from './commitment.ts';
import { decodeSeed, encodeSeed, type Seed } from './seeds.ts';

/** No seed starts with this bit, which tells an optional field from the seed that follows. */
const UNCOMMITTED = 0x80;
/** Has that bit too. It is sent only if the archive is unread or has data. */
const ARCHIVE = 0xa0;
/** Has that bit too, and takes the place of a seed. */
const RAN_STANDALONE = 0xa1;

/** The replica that has a server id in an existing ensemble. */
export interface KnownMember {
  readonly serverId: number;
  readonly identity: Uint8Array;
  readonly isVoter: boolean;
}

/** A server's reply to a peer that bootstraps. */
export interface BootstrapSummary {
  readonly identity: Uint8Array;
  /** Its server lines, groups, weights and quorum sizes. */
  readonly text: string;
  /** The ensemble that the sender belongs to, or null while it has none. */
  readonly ensemble: ReportedEnsemble | null;
  readonly seed?: Seed | undefined;
  /** The sender has set aside an unused standalone history; see `EmptyServer`. */
  readonly ranStandalone?: boolean | undefined;
  /** Whether the sender may still cancel its take-over. Absent: committed. */
  readonly commitment?: Commitment;
  /** What the sender has seen in its archive. Absent: no archive, or an empty one. */
  readonly archive?: ArchiveView | undefined;
}

export interface ReportedEnsemble {
  readonly clusterId: Uint8Array;
  readonly members: readonly KnownMember[];
  /** The body of slot 1; null once it has been trimmed. */
  readonly genesis: Uint8Array | null;
  readonly creatorId: number;
  /**
   * The voters, as far as the sender knows. A joining server starts with these: by its own files
   * it would be a voter, and several new servers could elect a leader among themselves.
   */
  readonly configuration: Configuration;
  /** Right after a take-over: what a preloaded server needs in place of the first snapshot. */
  readonly handoff?: Uint8Array | null;
}

/**
 * Answers each request with the current `summary`. If that is null, the peer must ask again. The
 * handoff holds transactions, so it is left out for a caller that may get no data.
 */
export function serveBootstrap(
  listener: PeerListener,
  summary: () => BootstrapSummary | null,
  onNonMember: (hello: Hello) => void,
): void {
  listener.serve(Purpose.bootstrap, (hello, frames) => {
    onNonMember(hello);
    const reply = summary();
    if (reply === null) return NOT_READY;
    const { ensemble } = reply;
    const isWhole = ensemble === null || listener.mayGiveData(hello, frames.stream);
    const shown = isWhole ? reply : { ...reply, ensemble: { ...ensemble, handoff: null } };
    encodeSummary(frames.begin(FrameType.bootstrap), shown);
    frames.end();
    return null;
  });
}

/**
 * ```
 * summary := identity:16 text:ustring isThere:bool
 *         [clusterId:16 creatorId:i32 members:i32 (id:i32 identity:16 isVoter:bool)* genesis:buffer
 *          configuration [handoff:buffer]]
 *         [0xa0:u8 archive] [0xa1:u8 | [0x80+commitment:u8] seed]  (only without an ensemble)
 * ```
 */
function encodeSummary(writer: Writer, summary: BootstrapSummary): void {
  writer.raw(summary.identity);
  writer.ustring(summary.text);
  writer.bool(summary.ensemble !== null);
  if (summary.ensemble === null) {
    const { seed, commitment = Commitment.committed, archive = [] } = summary;
    if (archive === 'unread' || archive.length > 0) {
      writer.u8(ARCHIVE);
      encodeArchiveView(writer, archive);
    }
    if (seed === undefined && summary.ranStandalone) writer.u8(RAN_STANDALONE);
    if (seed === undefined) return;
    if (commitment !== Commitment.committed) writer.u8(UNCOMMITTED + commitment);
    encodeSeed(writer, seed);
    return;
  }
  const { clusterId, creatorId, members, genesis, configuration, handoff } = summary.ensemble;
  writer.raw(clusterId);
  writer.i32(creatorId);
  putList(writer, members, ({ serverId, identity, isVoter }) => {
    writer.i32(serverId);
    writer.raw(identity);
    writer.bool(isVoter);
  });
  writer.buffer(genesis);
  encodeConfiguration(writer, configuration);
  if (handoff != null) writer.buffer(handoff);
}

function decodeArchive(reader: Reader): Pick<BootstrapSummary, 'archive'> {
  if (reader.remaining === 0 || reader.view.getUint8(reader.at) !== ARCHIVE) return {};
  reader.skip(1);
  return { archive: decodeArchiveView(reader) };
}

function decodeOffer(
  reader: Reader,
): Pick<BootstrapSummary, 'seed' | 'commitment' | 'ranStandalone'> {
  if (reader.remaining === 0) return { seed: undefined };
  const first = reader.view.getUint8(reader.at);
  if (first === RAN_STANDALONE) return { seed: undefined, ranStandalone: true };
  const commitment = [Commitment.none, Commitment.agreed].find(
    (one) => first === UNCOMMITTED + one,
  );
  if (commitment === undefined) return { seed: decodeSeed(reader) };
  reader.skip(1);
  return { seed: decodeSeed(reader), commitment };
}

export function decodeSummary(reader: Reader): BootstrapSummary {
  const identity = decodeId(reader);
  const text = reader.ustring() ?? '';
  if (!reader.bool())
    return { identity, text, ensemble: null, ...decodeArchive(reader), ...decodeOffer(reader) };
  const clusterId = decodeId(reader);
  const creatorId = reader.i32();
  const members = takeList(reader, () => ({
    serverId: reader.i32(),
    identity: decodeId(reader),
    isVoter: reader.bool(),
  }));
  const genesis = reader.buffer();
  const configuration = decodeConfiguration(reader);
  const handoff = reader.remaining > 0 ? reader.buffer() : null;
  return {
    identity,
    text,
    ensemble: { clusterId, creatorId, members, genesis, configuration, handoff },
  };
}

export const BOOTSTRAP: Topic<BootstrapSummary> = { name: 'bootstrap', decode: decodeSummary };
