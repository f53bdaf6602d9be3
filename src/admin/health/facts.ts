import type { Peer } from '../../io/network.ts';
import type { QuorumSpec } from '../../paxos/quorum.ts';
import type { Reason, ServiceState } from '../../server/service/state.ts';
import type { Health } from '../four-letter/health.ts';

/** What one server reports about itself. A field is undefined if no enabled word reports it. */
export interface Probe {
  readonly peer?: Peer;
  /** Why there is no answer. */
  readonly error?: string;
  /** Set if something answers at the address, so that starting the server is no remedy. */
  readonly obstacle?:
    | 'connection-limit'
    | 'certificate-expired'
    | 'tls-mismatch'
    | 'other-ensemble'
    | 'other-member';
  readonly id?: number | undefined;
  /** As in `srvr`; undefined while the server neither serves nor counts for a quorum. */
  readonly mode?: string | undefined;
  readonly version?: string | undefined;
  readonly membership?: string | undefined;
  readonly usedBytes?: number | undefined;
  /** Undefined if there is no answer. */
  readonly service?: ServiceState;
  readonly health?: Health;
}

export interface Member extends Probe {
  /** Transactions behind the leader. */
  readonly lag?: number;
  /** Known only through gossip, which reports it alive. */
  readonly isDynamic?: boolean;
  /** What the server of another ensemble reports. It may know how the two are related. */
  readonly foreignReasons?: readonly Reason[];
}

export interface Survey {
  readonly members: readonly Member[];
  /** Null for a standalone server, or if no server reported the membership. */
  readonly quorum: QuorumSpec | null;
}
