import { FrameType } from './frames.ts';
import { Purpose } from './hello.ts';

/** How the asker waits for the one frame that answers a question. */
export interface ReplyTraits {
  readonly replyType: number;
  /** A fixed limit, for a question whose answer a user waits for. Absent: `limit` applies. */
  readonly timeoutMs?: number;
  readonly limit?: 'question' | 'longQuestion';
  /** Allows a reply of more than 64 KiB. */
  readonly isLong?: boolean;
}

export interface PurposeTraits extends Partial<ReplyTraits> {
  /**
   * Who may call. `secure` needs quorum TLS or SASL, and `admitted` leaves the decision to
   * `AdmissionGate`. For the last three, see `CallerChecks`.
   */
  readonly caller: 'anyone' | 'secure' | 'admitted' | 'ensemble' | 'replica' | 'member';
  /** Whether the caller gets znodes, transactions or sessions. `DataGuard` must then admit it. */
  readonly carriesData: boolean;
  /** Dynamic observers call too. Their ids mean nothing, so no certificate must match one. */
  readonly isForObservers?: true;
  /** The hello may name `ANY_SERVER`, or any id at all. Absent: it must name this server. */
  readonly toServerId?: 'optional' | 'ignored';
  /** The frame that follows `welcome`, if the hello is not the whole question. */
  readonly requestType?: number;
  readonly welcomeHasIdentity?: true;
  /** `PeerQuestions` closes the connection this long after it has accepted the hello. */
  readonly openMsMax?: number;
}

type PurposeName = keyof typeof Purpose;
type WithoutReply = 'messages' | 'observing' | 'fetch' | 'logPin';
export type OperatorQuestion =
  | 'voterReport'
  | 'sessions'
  | 'clients'
  | 'transfer'
  | 'handBack'
  | 'handBackReports';
type Table = Record<PurposeName, PurposeTraits> &
  Record<Exclude<PurposeName, WithoutReply>, ReplyTraits> &
  Record<OperatorQuestion, { readonly openMsMax: number }>;

/** One row for each `Purpose`: who may call, and which frames ask and answer. */
export const PURPOSES: Readonly<Table> = {
  // Connections that stay open.
  messages: { caller: 'admitted', carriesData: true },
  observing: { caller: 'replica', carriesData: true, isForObservers: true },
  fetch: { caller: 'replica', carriesData: true, isForObservers: true },
  // It sends none itself, but belongs to a fetch.
  logPin: { caller: 'replica', carriesData: true, isForObservers: true },
  gossipKeys: {
    caller: 'secure',
    carriesData: false,
    isForObservers: true,
    replyType: FrameType.gossipKeys,
  },

  // Questions that a server answers even without a replica.
  // An empty server that is refused here would create a second ensemble. Its handler therefore
  // answers everyone, and asks the guard before it adds the handoff of a take-over.
  bootstrap: {
    caller: 'anyone',
    carriesData: false,
    replyType: FrameType.bootstrap,
    limit: 'longQuestion',
    isLong: true,
  },
  joining: {
    caller: 'anyone',
    carriesData: false,
    isForObservers: true,
    toServerId: 'optional',
    replyType: FrameType.joining,
    isLong: true,
  },
  probe: { caller: 'anyone', carriesData: false, replyType: FrameType.probeReply },
  // A restored ensemble may have other ids at the same addresses.
  lineage: {
    caller: 'anyone',
    carriesData: false,
    toServerId: 'ignored',
    replyType: FrameType.lineage,
  },
  lineageNews: {
    caller: 'anyone',
    carriesData: false,
    toServerId: 'ignored',
    replyType: FrameType.lineage,
  },
  handshakeCheck: { caller: 'anyone', carriesData: false, replyType: FrameType.welcome },
  credentialsChanged: { caller: 'anyone', carriesData: false, replyType: FrameType.welcome },

  // Questions on behalf of an operator; see `PeerQuestions`.
  voterReport: {
    caller: 'ensemble',
    carriesData: false,
    replyType: FrameType.voterReport,
    openMsMax: 4_000,
  },
  sessions: {
    caller: 'ensemble',
    carriesData: true,
    isForObservers: true,
    welcomeHasIdentity: true,
    requestType: FrameType.findSessions,
    replyType: FrameType.foundSessions,
    isLong: true,
    openMsMax: 2_000,
  },
  // The answers name all clients, and one question ends a session, so the cluster id is not enough:
  // a clone has it too. The peer may spend a second on measuring.
  clients: {
    caller: 'member',
    carriesData: true,
    requestType: FrameType.aboutClients,
    replyType: FrameType.clientsReport,
    isLong: true,
    timeoutMs: 3_000,
    openMsMax: 3_000,
  },
  transfer: {
    caller: 'member',
    carriesData: false,
    requestType: FrameType.transfer,
    replyType: FrameType.transferReply,
    timeoutMs: 1_500,
    openMsMax: 1_500,
  },
  handBack: {
    caller: 'member',
    carriesData: false,
    requestType: FrameType.handBack,
    replyType: FrameType.handBackReply,
    isLong: true,
    timeoutMs: 3_000,
    openMsMax: 3_000,
  },
  // A stopped member has no connection by which to verify it. It proves itself by the random id of
  // the run, which it got as a verified member.
  handBackReports: {
    caller: 'ensemble',
    carriesData: false,
    requestType: FrameType.handBack,
    replyType: FrameType.handBackReply,
    isLong: true,
    timeoutMs: 3_000,
    openMsMax: 3_000,
  },
};

/** A newer version may send a purpose that has no row. It gets no exemption. */
export function traitsOf(purpose: number): PurposeTraits {
  const name = (Object.keys(Purpose) as PurposeName[]).find((one) => Purpose[one] === purpose);
  return name === undefined ? { caller: 'member', carriesData: true } : PURPOSES[name];
}
