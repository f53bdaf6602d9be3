import { VERSION as BUILD_VERSION } from '../../../common/base/build.ts';
import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import {
  hasWildcard,
  parseServerLine,
  printServerLine,
  withHost,
} from '../../../common/protocol/server-line.ts';
import { LEVEL_SUPPORTED } from '../../../core/state/ensemble.ts';
import { decodeId, ID_BYTES } from '../../../core/state/membership.ts';

/** What a connection between replicas is for. `purposes.ts` says who may open it. */
export const Purpose = {
  /** Paxos and related messages, from the dialler. */
  messages: 1,
  /** Decided entries and snapshots, for the dialler. */
  fetch: 2,
  /** Information about the ensemble, for a server that is about to bootstrap or join it. */
  bootstrap: 3,
  /** Information about the ensemble, for a dynamic observer that is joining. */
  joining: 4,
  /** A dynamic observer's only connection. */
  observing: 5,
  /** Asks which replica runs at this address. */
  probe: 6,
  /** Asks which history a server holds, and from which ensembles that descends. */
  lineage: 10,
  /** The same, from a server whose own answer has changed. The receiver asks its peers. */
  lineageNews: 12,
  /** Subscribes to the temporary gossip keys of a secured ensemble. */
  gossipKeys: 16,
  /** Asks which of some sessions are connected to this server. */
  sessions: 17,
  /** A member asks about this server's clients, for an operator. */
  clients: 18,
  /** Passes an operator's request to transfer the leadership to the leader. */
  transfer: 20,
  /** Asks whether a voter is serving, before another one stops. */
  voterReport: 24,
  /** Tests whether a new connection is accepted. */
  handshakeCheck: 25,
  /** The same, from a member whose credentials have changed. The receiver tests the way back. */
  credentialsChanged: 26,
  /** The receiver of a snapshot asks its sender to keep the log after it. */
  logPin: 27,
  /** The member that has `quoll hand-back` asks another to check itself, to hold or to stop. */
  handBack: 28,
  /** The participants of a hand-back tell each other how far they are. */
  handBackReports: 29,
} as const;

/** The `toServerId` of a joining observer that knows an address but no server id. */
export const ANY_SERVER = 0;

const MAGIC = 0x51504552;
/** The version of the peer protocol. Each side refuses a version that it does not know. */
const VERSION = 1;
const NO_CLUSTER = new Uint8Array(ID_BYTES);

/** A version such as `0.12.0` as a number that is larger for each later release. */
export function releaseOf(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split(/\D/, 3).map(Number);
  return major * 1_000_000 + minor * 1_000 + patch;
}

const OWN_RELEASE = releaseOf(BUILD_VERSION);
const UNNAMED_RELEASE = releaseOf('0.11.0');

/** The first frame on every connection between replicas. */
export interface Hello {
  readonly purpose: number;
  /** The id of the sender's ensemble, or null if it belongs to none yet. */
  readonly clusterId: Uint8Array | null;
  readonly serverId: number;
  /** The identity of the replica with that id. A wiped server comes back with a new one. */
  readonly identity: Uint8Array;
  /** The server id that the sender expects to reach. */
  readonly toServerId: number;
  /** The sender's own server line, so that a server that is not configured here can be dialled. */
  readonly line: string;
  /** Encoded `ServerLines`, if the sender's files control the membership. */
  readonly serverLines?: Uint8Array | undefined;
  /**
   * The id of the sender's process. Random at each start, so it tells copies of one replica apart.
   * Most questions name none. The flags that follow need it, and so does the release.
   */
  readonly process?: Uint8Array | undefined;
  /** A fetch may be answered with a snapshot to save bytes. */
  readonly prefersSnapshot?: boolean | undefined;
  /** A fetch may be answered with `backlog` frames. One that only compares histories may not. */
  readonly readsBacklog?: boolean | undefined;
  /** A fetch takes the log however old it is, and no snapshot. */
  readonly wantsHistory?: boolean | undefined;
  /** With `wantsHistory`: writes wait for the caller, so it may soon ask for a snapshot. */
  readonly isUrgent?: boolean | undefined;
}

/** A received hello. */
export interface Greeting extends Hello {
  /** The feature level that the sender's version supports. */
  readonly level: number;
  /**
   * The sender's release; compare it with `releaseOf`. Version 0.11.0 sends none, and neither does
   * a hello that names no process. Both count as 0.11.0.
   */
  readonly release: number;
}

/** The hello of a connection for messages, which always names its process. */
export interface MemberGreeting extends Greeting {
  readonly process: Uint8Array;
}

/** A hello that names neither an ensemble nor a replica. */
export function anonymousHello(purpose: number, serverId: number, toServerId: number): Hello {
  const identity = new Uint8Array(ID_BYTES);
  return { purpose, clusterId: null, serverId, identity, toServerId, line: '' };
}

export function namesProcess(hello: Greeting): hello is MemberGreeting {
  return hello.process !== undefined;
}

/**
 * `magic:i32 version:i32 purpose:u8 clusterId:16 serverId:i32 identity:16 toServerId:i32
 * line:ustring level:i32 [serverLines:buffer [process:16 unused:bool prefersSnapshot:bool
 * unused:bool readsBacklog:bool wantsHistory:bool isUrgent:bool release:i32]]`
 */
export function encodeHello(writer: Writer, hello: Hello): void {
  writer.i32(MAGIC);
  writer.i32(VERSION);
  writer.u8(hello.purpose);
  writer.raw(hello.clusterId ?? NO_CLUSTER);
  writer.i32(hello.serverId);
  writer.raw(hello.identity);
  writer.i32(hello.toServerId);
  writer.ustring(hello.line);
  writer.i32(LEVEL_SUPPORTED);
  const { serverLines, process } = hello;
  if (serverLines !== undefined || process !== undefined) writer.buffer(serverLines ?? null);
  if (process === undefined) return;
  writer.raw(process);
  writer.bool(false);
  writer.bool(hello.prefersSnapshot === true);
  writer.bool(false);
  writer.bool(hello.readsBacklog === true);
  writer.bool(hello.wantsHistory === true);
  writer.bool(hello.isUrgent === true);
  writer.i32(OWN_RELEASE);
}

export function decodeHello(reader: Reader): Greeting {
  if (reader.i32() !== MAGIC) throw new DecodeError('peer is not a Quoll server');
  const version = reader.i32();
  if (version !== VERSION) throw new DecodeError(`unsupported peer protocol version ${version}`);
  const purpose = reader.u8();
  const clusterId = decodeId(reader);
  const isNone = clusterId.every((byte) => byte === 0);
  return {
    purpose,
    clusterId: isNone ? null : clusterId,
    serverId: reader.i32(),
    identity: decodeId(reader),
    toServerId: reader.i32(),
    line: reader.ustring() ?? '',
    level: reader.i32(),
    serverLines: reader.remaining > 0 ? reader.buffer()?.slice() : undefined,
    process: reader.remaining > 0 ? decodeId(reader) : undefined,
    ...decodeTail(reader),
  };
}

/** Version 0.11.0 ends its hello after the last flag that is set. */
function decodeTail(reader: Reader) {
  const flags = Array.from({ length: 6 }, () => reader.remaining > 0 && reader.bool());
  const [, prefersSnapshot, , readsBacklog, wantsHistory, isUrgent] = flags;
  const release = reader.remaining > 0 ? reader.i32() : UNNAMED_RELEASE;
  return { prefersSnapshot, readsBacklog, wantsHistory, isUrgent, release };
}

/** A peer whose own line has a wildcard host is dialled at the address it connected from. */
export function reachableAt(hello: Greeting, remoteAddress: string): Greeting {
  const line = parseServerLine(hello.line);
  if (typeof line === 'string' || !hasWildcard(line)) return hello;
  return { ...hello, line: printServerLine(withHost(line, remoteAddress)) };
}
