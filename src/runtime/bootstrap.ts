import type { PeerIo } from '../cluster/transport/listener.ts';
import type { EnsembleConfig } from '../config/server-config.ts';
import type { Configuration } from '../paxos/configuration.ts';
import type { Entry } from '../paxos/entry.ts';
import type { Membership } from '../state/membership.ts';
import type { Peering, PeeringOptions } from './peering.ts';

/** How a blank replica begins. */
export interface Beginning {
  readonly clusterId: Uint8Array;
  /** Slot 1; null if the others have trimmed it: then a snapshot of theirs is the beginning. */
  readonly genesis: Entry | null;
  /** Who decides there; null for one who is no member, and hears of it with the log. */
  readonly configuration: Configuration | null;
}

/** What a process is among others, from its start to its end: who it is, and whom it knows. */
export interface Bootstrap {
  readonly config: EnsembleConfig;
  readonly identity: Uint8Array;
  readonly io: PeerIo;
  /** It is no member and can't become one. */
  readonly isOutside: boolean;
  /** Its files name others, or it has joined some. */
  readonly hasOthers: boolean;
  /** For a replica that has nothing yet; `clusterId`: what its directory was formatted for. */
  begin(clusterId: Uint8Array | null): Promise<Beginning>;
  /** Tells blank replicas of the ensemble from now on. */
  serveBootstrap(
    clusterId: Uint8Array,
    genesis: Entry | null,
    membership: () => Membership | null,
  ): void;
  /** The port where others fetch in bulk; it is opened on this host if it is not open yet. */
  openBulk(host: string | undefined): Promise<number>;
  companions(options: PeeringOptions): Peering;
  close(): Promise<void>;
}
