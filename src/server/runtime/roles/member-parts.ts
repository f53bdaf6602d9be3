import type { Configuration } from '../../../core/paxos/configuration.ts';
import type { Membership } from '../../../core/state/membership.ts';
import type { PeerNotesStore } from '../../cluster/admission/peer-notes-store.ts';
import type { StartupWatermarks } from '../../cluster/admission/startup-watermarks.ts';
import type { LogPinClient } from '../../cluster/catch-up/log-pin-client.ts';
import type { LineageDriver } from '../../cluster/lineage/driver.ts';
import type { ServerLines } from '../../cluster/reconfig/server-lines.ts';
import type { StartWait } from '../../cluster/start-wait.ts';
import type { NonMemberIdentities } from '../../cluster/transport/non-members.ts';
import type { EnsembleConfig } from '../../config/server-config.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';

/** A member from the moment at which its quorum port is open. */
export interface MemberPort extends Endpoint {
  readonly config: EnsembleConfig;
  readonly servers: EnsembleConfig['servers'];
  /** Its own server line, for its hello. */
  readonly line: string;
  /** Applies until the log contains a configuration. */
  readonly initialConfiguration: Configuration;
  readonly startWait: StartWait;
  readonly lineage: LineageDriver;
}

/** A member that has recovered its data. */
export interface RecoveredMember extends MemberPort {
  readonly peerNotes: PeerNotesStore;
  readonly startState: StartupWatermarks;
  readonly logPin: LogPinClient;
  readonly nonMembers: NonMemberIdentities;
  /** The members in slot 1, decided or not; null if that slot was trimmed. */
  readonly firstMembership: Membership | null;
  /** Null if the files do not control the membership. */
  readonly serverLines: ServerLines | null;
}
