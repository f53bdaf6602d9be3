/** Every limit, with its reason. `docs/reference/limits.md` explains them to operators. */

/** ZooKeeper's default `jute.maxbuffer`: the longest frame a client may send. */
export const JUTE_MAXBUFFER_DEFAULT = 1_048_575;

/**
 * The highest `jute.maxbuffer`. One record of the log has to hold a batch of the leader that was
 * almost full, a chunk of another server that was, too, the longest command on top of that, and
 * the identities in its header.
 */
export const JUTE_MAXBUFFER_MAX = 63_963_136;

/** A log slot holds at most this many bytes of commands, plus one command of any allowed size. */
export const BATCH_BYTES_MAX = 1_048_576;

/** Znodes that one tree can address: rows are 32-bit, and 0 means none. */
export const ZNODES_MAX = 2_147_483_647;

/** Replies of one connection that wait for the kernel; above it no further request is executed. */
export const OUTPUT_HIGH_WATER_BYTES = 1_048_576;

/**
 * The most bytes passed to the kernel at once. Each part shows that a slow client is still reading,
 * and the next can be held back, so a partitioned replica soon stops sending.
 */
export const OUTPUT_PART_BYTES = 262_144;

/**
 * Beyond this a client that does not read is disconnected. It has to hold the largest reply that
 * is allowed plus the events that came meanwhile.
 */
export const OUTPUT_MAX_BYTES = 134_217_728;

/**
 * The unread output of all clients together. Above it, a client with more than
 * OUTPUT_HIGH_WATER_BYTES unread is disconnected at its next event. Otherwise a few hundred
 * watchers that never read could exhaust memory, each within its own limit.
 */
export const OUTPUT_ALL_MAX_BYTES = 268_435_456;

/**
 * A multiRead fails if it has further reads after this many bytes of results, because a small
 * request can name the largest znode a thousand times. Four times a client's default reply limit.
 */
export const MULTI_READ_BYTES_MAX = 16_777_216;

/**
 * One reply to Keeper's listings or to its form of multiRead. ClickHouse reads thousands of znodes
 * in one request and has no reply limit of its own.
 */
export const KEEPER_READ_BYTES_MAX = 67_108_864;

/**
 * The znodes that the recursive deletes of one command may remove, and the total length of their
 * paths. About what the largest default multi can delete. Apply checks these limits, so changing
 * them needs a new feature level.
 */
export const RECURSIVE_DELETE_ZNODES_MAX = 50_000;
export const RECURSIVE_DELETE_PATH_BYTES_MAX = 16_777_216;

/** The trace context after a request. W3C Trace Context expects at most 512 bytes of state. */
export const TRACE_CONTEXT_BYTES_MAX = 16_384;

/** Requests of one connection that wait for their turn; above it the socket is not read. */
export const OUTSTANDING_REQUESTS_MAX = 8_192;

/** Bytes of one connection's requests that wait for their turn; above it the socket is not read. */
export const OUTSTANDING_BYTES_MAX = 4_194_304;

/**
 * Commands of all connections that wait for the disk. Above it, connections that have something
 * outstanding are not read (ZooKeeper's globalOutstandingLimit, counted in bytes).
 */
export const COMMANDS_PENDING_BYTES_MAX = 67_108_864;

/**
 * Reads of one connection that are queued after its own writes. They all run as soon as the write
 * completes, so their replies together must fit OUTPUT_MAX_BYTES.
 */
export const REQUESTS_DEFERRED_MAX = 64;

/** Output buffers kept for reuse: how many small ones, and the total size of those that grew. */
export const OUTPUT_POOL_SMALL_BUFFERS = 16_384;
export const OUTPUT_POOL_BYTES = 33_554_432;
/** A larger output buffer is left to the garbage collector. */
export const OUTPUT_POOL_BUFFER_MAX_BYTES = 1_048_576;

/** Bytes of requests and encoded replies after which a connection waits for the next turn. */
export const CONNECTION_BYTES_PER_TURN = 524_288;
/** A connection with more output than this sends within the bulk budget. */
export const PROMPT_REPLY_BYTES_MAX = 32_768;
/** Long replies and watch events that all connections together send in one turn. */
export const BULK_BYTES_PER_TURN = 2_097_152;

/** Entries and total size of the getChildren cache. */
export const CHILD_LISTS_MAX = 4_096;
export const CHILD_LISTS_BYTES_MAX = 67_108_864;

/**
 * File descriptors that clients leave to the log, snapshots and other servers; half of them where
 * the process may have few. A log that can't open its next file ends the server.
 */
export const DESCRIPTORS_RESERVED = 256;

/** Watches of one connection; the request that would add one more gets an error. */
export const WATCHES_PER_CONNECTION_MAX = 1_000_000;
export const SUBSCRIPTIONS_PER_CONNECTION_MAX = 10_000;

/** Heap of all watches, however large the heap is: a Map holds at most 2^24 paths. */
export const WATCHES_BYTES_MAX = 4_294_967_296;

/** A getEphemerals reply. It repeats the parents' names, so it can be far larger than the tree. */
export const EPHEMERALS_REPLY_BYTES_MAX = 67_108_864;

/** Identities of one connection; adding one more fails the auth packet. */
export const IDENTITIES_PER_CONNECTION_MAX = 64;

/**
 * Bytes of one connection's identities. They travel in the header of each of its commands: without
 * a limit a few auth packets would make every small write as long as a record of the log may be.
 */
export const IDENTITIES_BYTES_MAX = 65_536;

/** A log record on disk, or a frame between peers, carries at most this many bytes of body. */
export const LOG_BODY_BYTES_MAX = 67_108_864;

/**
 * The total size that `auth` may expand to in one request's ACLs. A client with a long identity
 * could otherwise turn a small request into gigabytes. Equal ACLs count once, so eight times the
 * identity limit is enough. Apply checks this limit, so changing it needs a new feature level.
 */
export const AUTH_ENTRIES_BYTES_MAX = 524_288;

/**
 * The size of all distinct ACLs, as `AclTable` counts it. They are on the V8 heap, which is limited
 * regardless of the machine's memory. Apply checks this limit, so changing it needs a new feature
 * level.
 */
export const ACLS_BYTES_MAX = 1_073_741_824;

/**
 * One chunk of a snapshot file. An ACL has to fit one, and may be as long as the longest request
 * and what `auth` adds to it.
 */
export const SNAPSHOT_CHUNK_BYTES_MAX = 134_217_728;

/** What the superblock holds for the consensus protocol: vote, promise, configuration. */
export const SUPERBLOCK_STATE_BYTES_MAX = 65_536;

/** Characters of a four-letter word's answer; lines beyond are left out, and the answer says so. */
export const FOUR_LETTER_ANSWER_CHARS_MAX = 33_554_432;

/** Nodes below /zookeeper/quota that one report of the metrics looks at. */
export const QUOTA_NODES_TOLD_MAX = 10_000;

/** A frame between replicas: the longest record, and what is said of it. */
export const PEER_FRAME_BYTES_MAX = 68_157_440;

/**
 * The commands in flight from one replica to the leader, unless a single one is longer. Its dynamic
 * observers together get the same amount. The rest follows as these are applied. Resending
 * everything after a leader change would overflow the peer's queue, and delay the replica's votes.
 */
export const COMMANDS_UNDER_WAY_BYTES_MAX = 8_388_608;

/**
 * More commands are sent to the leader (a megabyte, or one long command) only while less than this
 * is queued. Votes share the connection, and below 100 Mbit/s, eight megabytes would delay them
 * beyond the leader's timeout.
 */
export const COMMANDS_AHEAD_BYTES = 262_144;

/**
 * Sessions that one server is opening or attaching at once. Further clients wait, and are dropped
 * if they disconnect. A submitted opening is always applied, so after hours without a quorum,
 * millions of abandoned sessions would otherwise open at once.
 */
export const OPENINGS_UNDER_WAY_MAX = 1_024;

/** What waits for a peer that does not read; beyond it the connection ends, and starts afresh. */
export const PEER_OUTPUT_BYTES_MAX = 134_217_728;

/** Decided entries that a replica keeps in memory for others: an empty one takes memory, too. */
export const SLOTS_RETAINED_MAX = 16_384;

/**
 * A gossip packet with its seal: below the smallest common MTU (1,500) less IPv6, UDP and a
 * tunnel's headers, so that no packet is ever cut into fragments, of which one loss loses all.
 */
export const GOSSIP_PACKET_BYTES_MAX = 1_400;

/** What encryption adds to a gossip packet: key number, nonce and tag, with room for a change. */
export const GOSSIP_SEAL_BYTES = 40;

/** What a member says of itself, encoded: two addresses and a version, several to a packet. */
export const GOSSIP_META_BYTES_MAX = 512;

/** Members that one knows: beyond that everyone knowing everyone costs more than it gives. */
export const GOSSIP_MEMBERS_MAX = 5_000;

/** Members remembered as dead or left; the oldest makes room. As many as can die at once. */
export const GOSSIP_TOMBSTONES_MAX = 5_000;

/** Addresses remembered from `join`, asked again when a network was cut for long. */
export const GOSSIP_SEEDS_MAX = 16;

/** Indirect probes in flight. Further requests are dropped, which costs the requester a nack. */
export const GOSSIP_RELAYS_MAX = 256;

/**
 * State exchanges answered per probe period. When all members restart, they all ask at once. One
 * that gets no answer asks another member, and log traffic is not delayed.
 */
export const GOSSIP_EXCHANGE_REPLIES_MAX = 8;

/** Bytes of members or of entries in a stream's message; a longer entry goes alone. */
export const GOSSIP_CHUNK_BYTES = 262_144;

/** Committed entries kept for others, in bytes of bodies (and one entry, however long). */
export const GOSSIP_WINDOW_BYTES = 16_777_216;

/** The same in entries: an empty body still takes an object and two hashes. */
export const GOSSIP_WINDOW_SLOTS = 16_384;

/** The bytes of out-of-order entries that are buffered. The rest is requested again. */
export const GOSSIP_AHEAD_BYTES = 8_388_608;

/** The same in entries. */
export const GOSSIP_AHEAD_SLOTS = 4_096;

/** Bytes pushed to a neighbour that it has not confirmed: what a slow one can make us queue. */
export const GOSSIP_FLOW_BYTES = 4_194_304;

/**
 * What waits for a member that does not read its stream: a few times the above. Beyond it the
 * connection ends; what was lost with it is asked for.
 */
export const GOSSIP_STREAM_BYTES_MAX = 16_777_216;

/** Keys in one key file, for rotation. An outsider's packet costs one decryption per key. */
export const GOSSIP_KEYS_MAX = 8;

/** How many connections may open or take up sessions in a time; configuration and server agree. */
export interface ConnectionThrottleLimits {
  /** Tokens in a full bucket; 0 switches the throttle off. */
  readonly tokens: number;
  readonly fillTimeMs: number;
  readonly fillCount: number;
  /** How long the drop probability stays as it is; -1 switches dropping at random off. */
  readonly freezeTimeMs: number;
  readonly dropIncrease: number;
  readonly dropDecrease: number;
  readonly decreaseRatio: number;
  /** False: every connection weighs one token. */
  readonly weightEnabled: boolean;
  readonly globalSessionWeight: number;
  readonly renewSessionWeight: number;
}

/** Observers that hang on one member: each costs a connection, and two small frames a heartbeat. */
export const OBSERVERS_MAX = 2_048;

/** Newest entries that a member keeps for its observers, in bytes; who lags further fetches. */
export const OBSERVER_TAIL_BYTES = 16_777_216;

/** The same in entries. */
export const OBSERVER_TAIL_SLOTS = 16_384;

/** Entries that wait for one observer to read; it gets more when it has taken them. */
export const OBSERVER_AHEAD_BYTES = 262_144;

/**
 * Commands of one observer that have not been applied: above it nothing more is read from it. As
 * much as a few thousand usual writes, or one of the longest.
 */
export const OBSERVER_PENDING_BYTES = 8_388_608;

/** Transfers of logs and snapshots to observers at one time; others are told to ask elsewhere. */
export const OBSERVER_FETCHES_MAX = 16;

/** The longest reply that a client takes: four times the longest data, for lists of children. */
export const CLIENT_FRAME_BYTES_MAX = 4_194_304;

/** Events of one watch that wait for the program; beyond it they give way to one `resync`. */
export const CLIENT_EVENTS_MAX = 10_000;

/** Connections that one request may see end before its answer: it may be what ends them. */
export const CLIENT_LOSSES_MAX = 5;

/** Requests that the client's tree helpers keep in flight: enough to hide the round trip. */
export const CLIENT_TREE_REQUESTS_MAX = 256;

/**
 * Bytes of paths in one setWatches, as in the Java client: well below any server's limit of a
 * frame, however many watches there are.
 */
export const CLIENT_SET_WATCHES_BYTES = 131_072;
