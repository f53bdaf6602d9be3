import type { Reader } from '../../common/base/reader.ts';
import type { LogFields } from '../../common/io/logger.ts';
import type { WriteRules } from '../../common/protocol/policy.ts';
import type { Identities } from '../../core/state/identities.ts';
import type { ReadCaller } from '../../core/state/state-reader.ts';
import type { TrialFailure } from '../../core/state/trial.ts';
import type { RefusalCode } from '../refusals/reasons.ts';
import type { AttachedClient, SessionAttachment } from '../replica/sessions/attachment.ts';
import type { Certificate } from './auth/auth.ts';
import type { PendingRequests } from './dispatch/pending.ts';
import type { ReplyWriter } from './output/reply-writer.ts';
import type { TenantAccount } from './policy/accounts.ts';
import type { ClientUseRecord } from './policy/use-record.ts';
import type { Services } from './services.ts';

/** Closing a connection's socket, in the units of `Work`. */
export const CLOSE_COST = 40;

/** The states of a connection, in order. `README.md` describes each. */
export type Phase = 'greeting' | 'opening' | 'ready' | 'finishing' | 'leaving' | 'closed';

/** The session id and negotiated timeout of a ConnectResponse. */
export interface SessionInfo {
  readonly high: number;
  readonly low: number;
  readonly timeoutMs: number;
}

/** The SASL exchange of a connection. */
export interface SaslProgress {
  /** True while a token is verified off the event loop. Later requests wait for the result. */
  readonly isBusy: boolean;
  receive(token: Uint8Array, xid: number): void;
  /** Releases the resources of the exchange. */
  finish(): void;
}

/** Charges a connection's tenant for what a request costs beyond its first token. */
export interface Meter {
  charge(kind: 'reads' | 'writes', tokens: number): void;
  /** The connection asks for a new session. Returns how long that must wait. */
  opening(timeoutMs: number): number;
  /** The admitted write is now the newest pending request. */
  submitted(): void;
  /** Adds the rates and allowances that would delay the connection's requests. */
  withDelays(rules: WriteRules): WriteRules;
}

/** Keeps the data of refused writes out of the log. */
export interface Precheck {
  /** How the write that is being handled fails, if it is large and certain to; otherwise null. */
  check(opcode: number, body: Reader): TrialFailure | null;
}

/** Follows a connection's pings through the pipeline, so that none is answered twice. */
export interface PingCounts {
  /** A ping leaves the input. True if it has had its reply. */
  takeReceived(): boolean;
  /** That ping is now the newest pending request. */
  addDeferred(): void;
  /** A ping leaves the pending requests. True if it has had its reply. */
  takeDeferred(): boolean;
}

/** The shared services, and the server's other connections. */
export interface ServerView extends Services {
  readonly connections: Iterable<Caller>;
}

/** The sender of a request, as the stages of the request pipeline see it. */
export interface Caller extends AttachedClient, ReadCaller {
  readonly context: ServerView;
  readonly remoteAddress: string;
  /** The zxid when the handshake ended. A stream from a bare zxid delivers only later changes. */
  acceptedZxid: number;
  readonly usesTls?: boolean;
  /** The names in the client's verified TLS certificate. */
  readonly certificate?: Certificate | undefined;
  readonly pending: PendingRequests;
  readonly replies: ReplyWriter;
  readonly pings: PingCounts;
  /** For each deferred request, oldest first: the caller's identities when it arrived. */
  readonly deferredIdentities: Identities[];
  readonly attachment: SessionAttachment | null;
  /** Both are null without a tenant policy. */
  account: TenantAccount | null;
  readonly meter: Meter | null;
  /** Null until the first large request. */
  readonly precheck: Precheck | null;
  /** Finds or creates its entry in the record of use; null for an operator. */
  openUse(): ClientUseRecord | null;
  /** A read-only session is local to this server and never logged; null for other sessions. */
  readOnlySession: SessionInfo | null;
  identities: Identities;
  /** Null until the first SASL token. */
  sasl: SaslProgress | null;
  phase: Phase;
  /** Monotonic time at which the current input arrived or reading resumed. */
  nowMs: number;
  lastOpcode: number;
  /** The client has read the feature flags below `/keeper`, and gets Keeper's form of multiRead. */
  hasReadKeeperFlags: boolean;
  /** Moves to its tenant's account under the current policy. Cheap if it is there already. */
  followPolicy(): void;
  /** Writes the watch events that wait for this connection to its output, which may close it. */
  sendEvents(): void;
  /** True if its requests should wait for such events. A flush follows the end of the wait. */
  waitsForEvents(): boolean;
  /** Schedules a flush, which also wakes a waiting connection. */
  markDirty(): void;
  /** Sends the replies written so far, then closes. Pending requests get no reply. */
  finish(): void;
  /** The same, for a client that has not asked for it. The arguments are those of `RefusalLog`. */
  leave(code: RefusalCode, fields?: LogFields): void;
  /** Closes immediately, and logs why. */
  close(code: RefusalCode, fields?: LogFields, cause?: string): void;
}
