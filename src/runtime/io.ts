import type { HttpControl } from '../admin/http/host.ts';
import type { ProcessProbe } from '../admin/process-status.ts';
import type { ServerStatus } from '../admin/status.ts';
import type { Tuning } from '../archive/tuning.ts';
import type { ProcessMemory } from '../base/memory-budget.ts';
import type { PeerSecurity } from '../cluster/security/peer-security.ts';
import type { KeyFile } from '../cluster/transport/key-file.ts';
import type { Checksums } from '../io/checksums.ts';
import type { Ciphers } from '../io/ciphers.ts';
import type { Clock } from '../io/clock.ts';
import type { Datagrams } from '../io/datagrams.ts';
import type { Disk } from '../io/disk.ts';
import type { ProbeWriters } from '../io/file-writers.ts';
import type { Gssapi } from '../io/gssapi.ts';
import type { Gunzip } from '../io/gunzip.ts';
import type { Logger } from '../io/logger.ts';
import type { Network } from '../io/network.ts';
import type { ObjectStore, S3Location } from '../io/object-store.ts';
import type { Secrets } from '../io/secrets.ts';
import type { TransportSecurity } from '../io/transport-security.ts';
import type { NamedServer } from '../protocol/ensemble-text.ts';
import type { ReplicaHooks } from '../replica/hooks.ts';
import type { SaslService } from '../security/sasl/service.ts';
import type { AuditLog } from '../server/audit/audit-log.ts';
import type { State } from '../state/state.ts';
import type { StorageOptions } from '../storage/types.ts';

/** All that a replica has of the world. The simulator puts its own in the place of Node.js. */
export interface Io {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly network: Network;
  /** Absent: nobody gossips. */
  readonly datagrams?: Datagrams;
  /** Absent: nothing can be encrypted. */
  readonly ciphers?: Ciphers;
  readonly secrets: Secrets;
  /** Keys that servers share, once they are read; absent: nothing between them is sealed. */
  readonly keyFile?: KeyFile;
  /** Absent: the archive can only be a directory. */
  readonly openS3?: (location: S3Location) => ObjectStore;
  /** Set during startup if the archive is encrypted. */
  readonly archiveKeys?: KeyFile;
  /** Absent: the usual sizes and periods. */
  readonly archiveTuning?: Tuning;
  /** Absent: Kerberos is unavailable. */
  readonly gssapi?: Gssapi;
  /** SASL for clients, once its credentials are loaded. */
  readonly sasl?: SaslService;
  /** Required if the configuration asks for TLS or quorum authentication. */
  readonly security?: TransportSecurity;
  readonly audit?: AuditLog | undefined;
  /** Set during startup if `sslQuorum` or `quorum.auth.*` is configured. */
  readonly peerSecurity?: PeerSecurity;
  /** Restricts where a network that replaces `network` may listen for peers. */
  readonly guardListeners?: (network: Network) => Network;
  /** Absent: ZooKeeper's gzip snapshots cannot be read. */
  readonly gunzip?: Gunzip;
  /** Absent: a take-over does not check whether ZooKeeper's log is open. */
  readonly probeWriters?: ProbeWriters;
  /** Absent: no HTTP port opens. */
  readonly http?: HttpControl;
  readonly checksums: Checksums;
  readonly logger: Logger;
  /** What the process tells of itself; absent: nothing. */
  readonly process?: ProcessProbe;
  /** Absent: unlimited. */
  readonly memory?: ProcessMemory;
  /** Receives the live status of the process before bootstrap and recovery start. */
  readonly onStatus?: (status: ServerStatus) => void;
  /** Ends a start that still loads its data or waits for other servers. */
  readonly stopped?: AbortSignal;
  /** Who shows it is on this machine (`local-access.ts`); absent: nobody can. */
  readonly localToken?: string;
  /** Atomically edits a configuration file; absent: files are never rewritten. */
  readonly rewriteFile?: (path: string, edit: (bytes: Uint8Array) => Uint8Array) => Promise<void>;
  /** The server lines that a configuration file has now; absent: files are read only at startup. */
  readonly readServerLines?: (path: string) => Promise<readonly NamedServer[]>;
  readonly hooks?: ReplicaHooks;
  /** Sizes of files; absent: the usual ones. Small ones make rolls and trims frequent. */
  readonly storageSizes?: StorageSizes;
  /** Sizes of messages between replicas; absent: the usual ones. */
  readonly messageSizes?: MessageSizes;
  /** The behaviour level that this server can follow; absent: all that this version can. */
  readonly levelSupported?: number;
  /** What a blank state begins with, on all replicas alike; absent: nothing. */
  readonly prepare?: (blank: State) => void;
}

export interface MessageSizes {
  /** Entries that a leader keeps in memory for those that are behind. */
  readonly retainBytes: number;
  /** Entries in one message; a longer one goes alone. */
  readonly chunkBytes: number;
}

export type StorageSizes = Pick<
  StorageOptions,
  'segmentBytesFirst' | 'segmentBytesMax' | 'reserveBytes'
>;
