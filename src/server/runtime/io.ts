import type { ProcessMemory } from '../../common/base/memory-budget.ts';
import type { BasicIo } from '../../common/io/basic-io.ts';
import type { Ciphers } from '../../common/io/ciphers.ts';
import type { Datagrams } from '../../common/io/datagrams.ts';
import type { ProbeWriters } from '../../common/io/file-writers.ts';
import type { Gssapi } from '../../common/io/gssapi.ts';
import type { Gunzip } from '../../common/io/gunzip.ts';
import type { ContainerMounts } from '../../common/io/mounts.ts';
import type { Network } from '../../common/io/network.ts';
import type { ObjectStore, S3Location } from '../../common/io/object-store.ts';
import type { TransportSecurity } from '../../common/io/transport-security.ts';
import type { NamedServer } from '../../common/protocol/ensemble-text.ts';
import type { Paxos } from '../../core/paxos/paxos.ts';
import type { State } from '../../core/state/state.ts';
import type { ShrinkTuning } from '../../core/state/tree/shrinker.ts';
import type { HttpControl } from '../admin/http/host.ts';
import type { ProcessProbe, ProcessStatus } from '../admin/process-status.ts';
import type { ArchiveTuning } from '../archive/tuning.ts';
import type { PeerSecurity } from '../cluster/security/peer-security.ts';
import type { KeyFile } from '../cluster/transport/key-file.ts';
import type { AuditLog } from '../port/audit/audit-log.ts';
import type { ReplicaHooks } from '../replica/hooks.ts';
import type { WatchTuning } from '../replica/watches/watch-manager.ts';
import type { SaslService } from '../security/sasl/service.ts';
import type { DataDirGuardedDisk } from '../storage/deleted-files/guarded-disk.ts';
import type { StorageOptions } from '../storage/types.ts';

/** A server's access to its machine and process. The simulator replaces that of Node.js. */
export interface Platform extends BasicIo {
  /** For the plaintext client port. Absent: `network`. */
  readonly clientNetwork?: Network;
  /** Absent: gossip is off. */
  readonly datagrams?: Datagrams;
  /** Absent: nothing can be encrypted. */
  readonly ciphers?: Ciphers;
  /** Absent: the archive can only be a directory. */
  readonly openS3?: (location: S3Location) => ObjectStore;
  /** Absent: the archive does not record this machine. */
  readonly hostName?: string;
  /** For commands in advice. Absent: the platform has no numeric user ids. */
  readonly userId?: number | undefined;
  /** For paths in advice. Absent: they stay as configured. */
  readonly absolutePath?: (path: string) => string;
  /** Absent: Kerberos is unavailable. */
  readonly gssapi?: Gssapi;
  /** Absent: ZooKeeper's gzip snapshots cannot be read. */
  readonly gunzip?: Gunzip;
  /** Absent: a take-over does not check whether ZooKeeper's log is open. */
  readonly probeWriters?: ProbeWriters;
  /** Absent: the server does not run in Quoll's container image. */
  readonly mounts?: ContainerMounts | undefined;
  /** Absent: no HTTP port opens. */
  readonly http?: HttpControl;
  /** Process statistics for monitoring. Absent: none are reported. */
  readonly process?: ProcessProbe;
  /** Receives the live status of the process before bootstrap and recovery start. */
  readonly onStatus?: (status: ProcessStatus) => void;
  /** Absent: unlimited. */
  readonly memory?: ProcessMemory;
  /** Collects garbage and shrinks the process. Absent: the runtime decides when to do so. */
  readonly releaseMemory?: () => Promise<void>;
  /** Ends a start that still loads its data or waits for other servers. */
  readonly stopped?: AbortSignal;
  /**
   * A start waits for disk space, because an exit would cause a crash loop. Absent: the start
   * fails, so that a program which contains the server gets the error.
   */
  readonly waitsForSpace?: boolean;
  /** Aborted when a part of this interface has failed. The server then stops with that error. */
  readonly failed?: AbortSignal;
  /** Atomically edits a configuration file; absent: files are never rewritten. */
  readonly rewriteFile?: (path: string, edit: (bytes: Uint8Array) => Uint8Array) => Promise<void>;
  /** The server lines that a configuration file has now; absent: files are read only at startup. */
  readonly readServerLines?: (path: string) => Promise<readonly NamedServer[]>;
}

/** What startup has loaded or opened, as the configuration asks: keys, credentials and logs. */
export interface StartupResults {
  /** The cluster keys, once they are read. Absent: they do not encrypt traffic between servers. */
  readonly keyFile?: KeyFile;
  /** Set during startup if the archive is encrypted. */
  readonly archiveKeys?: KeyFile;
  /** SASL for clients, once its credentials are loaded. */
  readonly sasl?: SaslService;
  /** Required if the configuration asks for TLS or quorum authentication. */
  readonly security?: TransportSecurity;
  readonly audit?: AuditLog | undefined;
  /** Set during startup if `sslQuorum` or `quorum.auth.*` is configured. */
  readonly peerSecurity?: PeerSecurity;
  /** Restricts where a network that replaces `network` may listen for peers. */
  readonly guardListeners?: (network: Network) => Network;
  /** The token that proves local access (`local-access.ts`). Absent: local access is off. */
  readonly localToken?: string;
}

/** Hooks and overrides for the simulator and the tests. A production server sets none. */
export interface TestSettings {
  /** Absent: the usual sizes and periods. */
  readonly archiveTuning?: ArchiveTuning;
  readonly hooks?: ReplicaHooks;
  /** File sizes; absent: the defaults. Small ones make rolls and trims frequent. */
  readonly storageSizes?: StorageSizes;
  /** Absent: the defaults. Small values make even a small tree shrink, in many steps. */
  readonly shrinkTuning?: ShrinkTuning;
  /** Absent: the defaults. Small values make even a few watch events wait for slices. */
  readonly watchTuning?: WatchTuning | undefined;
  /** Absent: the default. With 1, even short lists of children are cached. */
  readonly cachedChildrenMin?: number | undefined;
  /** Message sizes between replicas; absent: the defaults. */
  readonly messageSizes?: MessageSizes;
  /** Lets the simulator corrupt the entries in memory. */
  readonly onPaxos?: (paxos: Paxos) => void;
  /** Probes and requests to peers count from here. It simulates a long uptime. */
  readonly messageNumberBase?: number;
  /** Initializes an empty state. It must be the same on all replicas. */
  readonly prepare?: (blank: State) => void;
}

/** For the code that assembles a server. Its parts declare only the members that they use. */
export interface Io extends Platform, StartupResults, TestSettings {}

/** The interface of one role, whose files belong to the data directory that it has opened. */
export interface RoleIo extends Io {
  readonly disk: DataDirGuardedDisk;
}

export interface MessageSizes {
  /** Bytes of entries that a leader keeps in memory for lagging followers. */
  readonly retainBytes: number;
  /** Bytes of entries in one message. A longer entry is sent alone. */
  readonly chunkBytes: number;
  /** See `ReplicaOptions`. */
  readonly taggedBytesMin?: number;
}

export type StorageSizes = Pick<
  StorageOptions,
  'segmentBytesFirst' | 'segmentBytesMax' | 'reserveBytes'
>;
