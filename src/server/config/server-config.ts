import type { ConnectionThrottleLimits, MultiReadLimits } from '../../common/base/limits.ts';
import type { NamedServer } from '../../common/protocol/ensemble-text.ts';
import type { JoinAddress } from '../../common/protocol/join-address.ts';
import type { JaasSource } from '../security/jaas-passwords.ts';
import type { QuorumAuthConfig, QuorumTlsConfig } from '../security/peers/config.ts';
import type { SaslConfig } from '../security/sasl/service.ts';
import type { ClientTlsConfig } from '../security/tls/config.ts';
import type { ArchiveConfig } from './archive-location.ts';
import type { HttpConfig } from './http-config.ts';
import type { Latin1Directory } from './latin1-directories.ts';
import type { Timeouts } from './timeouts.ts';

/**
 * A server's validated configuration, with all defaults filled in and units in the field names. No
 * code below the command line parses configuration text.
 */
export interface ServerConfig
  extends ClientPortConfig,
    SessionConfig,
    LimitsConfig,
    StorageConfig,
    SecurityConfig {
  /** Null for a standalone server. */
  readonly ensemble: EnsembleConfig | null;
  /** The only server line of a standalone server, if it has one. */
  readonly standaloneLine?: NamedServer;
  /** Null if the server does not gossip, whatever else is configured. */
  readonly gossip: GossipConfig | null;
  /** The cluster keys, which encrypt gossip and quorum traffic. Null: no keys. */
  readonly keyFile: string | null;
  /** Null or absent: nothing is archived. */
  readonly archive?: ArchiveConfig | null;
  readonly http: HttpConfig;
  readonly quorumTls: QuorumTlsConfig | null;
  /** Peers need a cluster key, a certificate or SASL credentials. */
  readonly authenticatesPeers: boolean;
  /** Any peer that can connect gets data: it has passed TLS or SASL, or `gossip.insecure` is set. */
  readonly trustsAllPeers: boolean;
  /** The quorum and gossip ports may be bound to loopback addresses only. */
  readonly peersOnLoopback: boolean;
  /** The settings of a dynamic observer. */
  readonly join: JoinConfig;
  /** Null: clients cannot use TLS. */
  readonly clientTls: ClientTlsConfig | null;
  /** The configuration names a TLS port for clients, but no key store. */
  readonly isSecurePortClosed: boolean;

  readonly timeouts: Timeouts;

  readonly reconfigEnabled: boolean;

  /** Unknown keys that may have protected something. */
  readonly ignoredSecurityKeys: readonly string[];
  /** Keys that control access, and that only ZooKeeper's zkEnv.sh sets. They have no effect. */
  readonly zkEnvAccessKeys: readonly string[];
  /** The path of a zkEnv.sh that exited early, so that its options are unknown. */
  readonly unreadZkEnv?: string | undefined;
  /** Tells commands whether their `--config` describes this server. Absent without a file. */
  readonly fingerprint?: readonly string[];

  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

export interface ClientPortConfig {
  /** 0 picks a free port. */
  readonly clientPort: number;
  /** An address of this host; undefined listens on all of them. */
  readonly clientPortAddress: string | undefined;
  /** Listening on all addresses means those of IPv4, for every port. */
  readonly prefersIpv4Stack: boolean;
  /** Connections that wait to be accepted; undefined leaves it to the operating system. */
  readonly listenBacklog: number | undefined;
  /** Threads for the sockets and TLS of clients; with 0 the main thread does that work. */
  readonly ioThreads: number;
  /** The enabled four-letter words, with `*` expanded and those that are always on included. */
  readonly fourLetterWhitelist: readonly string[];
  readonly keeperExtensions: boolean;
  readonly availabilityZone: string | null;
  readonly multiRead: MultiReadLimits;
  readonly maxIdentities: number;
  /** Null: the share of the memory budget. */
  readonly maxUnreadBytes: number | null;
}

export interface SessionConfig {
  readonly tickTimeMs: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** A connection that has not opened a session after this long is closed. */
  readonly sessionlessTimeoutMs: number;
  readonly zooKeeperSessionPasswords: boolean;
}

export interface LimitsConfig {
  /** Connections per client address; 0 is no limit. */
  readonly maxClientCnxns: number;
  /** Connections in all; 0 is no limit. */
  readonly maxCnxns: number;
  readonly connectionThrottle: ConnectionThrottleLimits;
  /** Above this many requests in flight, clients with pending requests are not read. */
  readonly globalOutstandingLimit: number;
  /** The longest frame a client may send. */
  readonly juteMaxbuffer: number;
  readonly largeRequest: LargeRequestConfig;
  /** Bytes the tree may take; beyond it creates and sets are refused, deletes pass. */
  readonly maxTreeBytes: number;
}

export interface StorageConfig {
  readonly dataDir: string;
  /** Equal to `dataDir` unless the operator keeps the log on a disk of its own. */
  readonly dataLogDir: string;
  readonly latin1Directories: readonly Latin1Directory[];
  /** False: a data directory that does not exist is an error, not a fresh start. */
  readonly dataDirAutocreate: boolean;
  /** Whether ZooKeeper's files in the data directories are taken over. */
  readonly takeOver: 'false' | 'true' | 'preload';
  /** A take-over that finds no ZooKeeper data may start an empty tree. */
  readonly isFirstInstall: boolean;
  /** A take-over only warns about a digest mismatch. */
  readonly ignoresDigest: boolean;
  /** False: answers do not wait for the disk, and a power cut loses acknowledged writes. */
  readonly forceSync: boolean;
  /** A write to the log that takes longer is logged and counted. */
  readonly fsyncWarningThresholdMs: number;
  /** Bytes of log after which a snapshot is written. */
  readonly snapSizeLimitBytes: number;
  /** Snapshots that purging leaves. */
  readonly snapRetainCount: number;
  /** False: old snapshots and logs stay forever. */
  readonly purge: boolean;
  /** Disk space for history beyond `snapRetainCount`; 0: none; null: a share of the volume. */
  readonly undoBytes: number | null;
  /** How far back that history should reach. */
  readonly undoMs: number;
  /** The size of the change history; 0: none is kept. */
  readonly historyBytes: number;
  /** `quoll.maxFeatureLevel`; null if it is not set. */
  readonly featureLevelMax: number | null;
  readonly enforceQuota: boolean;
  readonly extendedTypesEnabled: boolean;
  readonly containers: ContainerConfig;
}

export interface SecurityConfig {
  readonly skipACL: boolean;
  /** `super:<base64 hash>`; undefined: no password makes a super user. */
  readonly superDigest: string | undefined;
  /** The hash of the digest scheme, by its Java name. */
  readonly digestAlg: string;
  /** Whether the digest scheme exists at all. */
  readonly digestEnabled: boolean;
  /** A connection must have an identity of one of these schemes; empty: not enforced. */
  readonly enforceAuthSchemes: readonly string[];
  /** Null disables the audit log. Without a file, its records go to the server log. */
  readonly audit: { readonly file: string | null } | null;
  /** Null unless the server uses passwords from a JAAS file. */
  readonly jaas: JaasSource | null;
  readonly quorumAuth: QuorumAuthConfig | null;
  /** Path of krb5.conf; null selects the library's default. */
  readonly krb5Config: string | null;
  /** Null if clients cannot authenticate by SASL. */
  readonly sasl: SaslConfig | null;
  /** Whether ACLs may use the sasl scheme. */
  readonly saslEnabled: boolean;
  /** Whether an authProvider key names the x509 provider. */
  readonly hasX509Provider: boolean;
}

/** The settings of a dynamic observer. It gets the rest from its ensemble. */
export interface JoinConfig extends EnsembleSettings {
  /** The members to contact; empty if the server is not a dynamic observer. */
  readonly addresses: readonly JoinAddress[];
}

/** A member's configuration of its ensemble, before it has read the log. */
export interface EnsembleConfig extends EnsembleSettings {
  /** Which of `servers` this one is. */
  readonly serverId: number;
  /** As the files have them, by id; the log overrules them once there is one. */
  readonly servers: readonly NamedServer[];
  /** What the files ask for, if that is not `servers`. */
  readonly desiredServers?: readonly NamedServer[];
  /** The only line of such a file, if it names another server. */
  readonly remainingServer?: NamedServer;
  /** Groups and weights decide instead of a majority. */
  readonly hierarchical: boolean;
  /** Quorum sizes; 0 means a majority. Election and write quorums always intersect. */
  readonly electionQuorumSize: number;
  readonly writeQuorumSize: number;
  /** Reconfig may have added servers that the files do not list. */
  readonly mayHaveGrown?: boolean;
  /** A quorum of empty voters may create the ensemble; otherwise all are needed. */
  readonly majorityBootstrap?: boolean;
  /** The file that contains the server lines, if they come from one. */
  readonly file?: string;
}

/** The settings that members and dynamic observers share. */
export interface EnsembleSettings {
  /** Listens for other servers on every address, not on those of its line only. */
  readonly quorumListenOnAllIPs: boolean;
  /** A server without a leader serves reads to clients that ask for that. */
  readonly readOnlyMode: boolean;
  /** In read-only mode, a session that has only read is told that it has expired. */
  readonly localSessions: boolean;
  /** How often to try the quorum port on an IP address that the machine lacks; 0: no limit. */
  readonly bindAttempts: number;
  /** False: the leader refuses clients. */
  readonly leaderServes: boolean;
  /** The healthy voter with the highest one leads. Null: the voter's weight decides. */
  readonly leaderPriority: number | null;
  /** False: reconfig may leave a single voter. */
  readonly standaloneEnabled: boolean;
  /** A voter that returns with an empty data directory is replaced without `quoll replace`. */
  readonly autoReplace: boolean;
  /** When the files control the membership; `never` if reconfig is enabled. */
  readonly applyServerLines: 'edited' | 'always' | 'never';
  /** How long a follower waits for a silent leader before it starts an election. */
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Every read waits until all that was decided at its arrival has been applied here. */
  readonly linearizableReads: boolean;
  /** 0: not set. */
  readonly initLimitTicks: number;
  readonly syncLimitTicks: number;
  readonly timeouts: Timeouts;
}

/** How a server takes part in gossip. */
export interface GossipConfig {
  /** For a server without a server line. 0 picks a free port if it joins, else disables gossip. */
  readonly port: number;
  /** The address that such a server advertises; null: its address on the route to its peers. */
  readonly address: string | null;
  readonly listensEverywhere: boolean;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';
/** `auto`: for people on a terminal, JSON lines everywhere else. */
export type LogFormat = 'auto' | 'pretty' | 'json';

export interface LargeRequestConfig {
  /** Requests longer than this are large; 0 or less: none is. */
  readonly thresholdBytes: number;
  /** Bytes of large requests in flight; the connection that goes beyond is closed. */
  readonly maxBytes: number;
}

/** How empty containers and expired TTL znodes are removed. */
export interface ContainerConfig {
  readonly checkIntervalMs: number;
  readonly maxPerMinute: number;
  /** Containers that never had a child go after this long; 0: they stay. */
  readonly maxNeverUsedIntervalMs: number;
}
