/** Every limit, with its reason. `npm run generate` writes their values to the manual. */

/** ZooKeeper's default `jute.maxbuffer`: the longest frame a client may send. */
export const JUTE_MAXBUFFER_DEFAULT = 1_048_575;

/**
 * The highest `jute.maxbuffer`. One log record must hold an almost full batch, an almost full chunk
 * from another server, the longest command, and the identities in that command's header.
 */
export const JUTE_MAXBUFFER_MAX = 63_963_136;

/** A log slot holds at most this many bytes of commands, plus one command of any allowed size. */
export const BATCH_BYTES_MAX = 1_048_576;

/** Znodes that one tree can address: rows are 32-bit, and 0 means none. */
export const ZNODES_MAX = 2_147_483_647;

/** The highest `quoll.maxTreeBytes`. */
export const TREE_BYTES_MAX = 34_359_738_368;

/** The largest tree that a command builds from ZooKeeper's files, however much memory there is. */
export const OFFLINE_TREE_BYTES_MAX: number = 4 * TREE_BYTES_MAX;

/**
 * The chunks of one tree. A value above 32 KiB takes one, and two if it is rewritten during a
 * snapshot. The largest tree then needs just under half of these. The rest is for the writes that
 * were admitted before the tree was full.
 */
export const CHUNKS_MAX = 4_194_304;

/** Replies of one connection that wait for the kernel; above it no further request is executed. */
export const OUTPUT_HIGH_WATER_BYTES = 1_048_576;

/**
 * The most bytes passed to the kernel at once. The next part can be held back, so a partitioned
 * replica soon stops sending.
 */
export const OUTPUT_PART_BYTES = 262_144;

/** The output that each connection may have, however scarce the memory for replies is. */
export const OUTPUT_ALLOWANCE_BYTES = 32_768;
/** A client that takes no byte for this long is disconnected, if others need its memory. */
export const OUTPUT_STALL_MS = 6_000;

/** The lowest `quoll.maxUnreadBytes`. It holds the largest value, and the events that follow it. */
export const CLIENT_OUTPUT_BYTES_MIN = 134_217_728;
/** The most that one connection buffers. A frame's length has 31 bits, and buffers double. */
export const CLIENT_OUTPUT_BYTES_MAX = 1_073_741_824;
/** How much of that one batched reply may take. The rest is for its last result and for events. */
export const REPLY_OUTPUT_SHARE = 0.75;

/**
 * ZooKeeper's default `multiRead.maxResponseBytes`. A small request can name the largest znode a
 * thousand times.
 */
export const MULTI_READ_RESULT_BYTES_DEFAULT = 67_108_864;
/** A multiRead's reply may have this size, plus one result, however short memory is. */
export const MULTI_READ_REPLY_BYTES_MIN = 16_777_216;
/** The same if `multiRead.maxResponseBytes` is set. */
export const MULTI_READ_CONFIGURED_BYTES_MIN: number = REPLY_OUTPUT_SHARE * CLIENT_OUTPUT_BYTES_MIN;

/** ZooKeeper's `multiRead.*` keys; 0 or less: no limit. Shared by `config` and `port`. */
export interface MultiReadLimits {
  readonly opsMax: number;
  /** Data and child names. Null if the key is not set. */
  readonly resultBytesMax: number | null;
}

/**
 * The work, in bytes of reply, up to which one of Keeper's listings or multiReads runs at once. A
 * larger one waits for memory and, if it can, runs in slices.
 */
export const KEEPER_READ_BYTES_MAX = 67_108_864;

/** The same for a large read that cannot be sliced. The excess must be data, which copies fast. */
export const KEEPER_ATOMIC_READ_BYTES_MAX = 268_435_456;

/**
 * The requests and the replies of all large reads, however much memory there is. ClickHouse reads a
 * replica's whole queue in one request, and has no limit of its own.
 */
export const KEEPER_REQUESTS_BYTES_MAX = 268_435_456;
export const KEEPER_REPLIES_BYTES_MAX = 1_073_741_824;

/** How long a large read may keep others waiting: ClickHouse's default operation timeout. */
export const LARGE_READ_HOLD_MS = 10_000;
/** The same, for an address that has lately kept others waiting that much longer than they have. */
export const LARGE_READ_REPEATED_HOLD_MS = 1_000;

/**
 * The znodes that the recursive deletes of one command may remove, and the total length of their
 * paths. About what the largest default multi can delete. Apply checks these limits, so changing
 * them needs a new feature level.
 */
export const RECURSIVE_DELETE_ZNODES_MAX = 50_000;
export const RECURSIVE_DELETE_PATH_BYTES_MAX = 16_777_216;

/**
 * The guards of an ensemble, the total size of their paths and identities, and one label. Every
 * write is compared with each guard. Apply checks these, so a change needs a new feature level.
 */
export const GUARDS_MAX = 256;
export const GUARD_BYTES_MAX = 262_144;
export const GUARD_LABEL_BYTES_MAX = 64;
/** How much of the first two limits one client may hold, and one address or named tenant. */
export const GUARD_CLIENT_SHARE = 0.25;
export const GUARD_GROUP_SHARE = 0.5;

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
 * Reads of one connection that wait for its own writes or for a barrier. If a write follows, they
 * all run at once, however much their values have grown.
 */
export const REQUESTS_DEFERRED_MAX = 64;
/**
 * The same limit while the expected replies are below OUTPUT_HIGH_WATER_BYTES together. It is half
 * of the requests that CONNECTION_BYTES_PER_TURN allows.
 */
export const SMALL_REQUESTS_DEFERRED_MAX = 1_024;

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

/** A request or reply costs one more token of a tenant's rate for each such part. */
export const TOKEN_BYTES = 4_096;
/**
 * The input that a connection reads while it waits: always the minimum, and up to the maximum
 * under a tenant's limit while its backlogs have memory. Arriving pings show a live client.
 */
export const BACKLOG_BYTES_MIN = 4_096;
export const BACKLOG_BYTES_MAX = 4_194_304;
/** The same while it waits for the leader to confirm its session. */
export const UNCONFIRMED_BACKLOG_BYTES_MAX = 65_536;

/** Entries and memory of the cache of child lists. */
export const CHILD_LISTS_MAX = 4_096;
export const CHILD_LISTS_BYTES_MAX = 100_663_296;

/**
 * File descriptors reserved for the log, snapshots and peers; half of the limit if that is low. The
 * server stops if the log cannot open its next segment.
 */
export const DESCRIPTORS_RESERVED = 256;

/** The SASL exchanges that may be in progress on a server of any size. */
export const SASL_EXCHANGES_MIN = 4_096;
/** A larger server allows one for this much memory, which is 16 times the largest token. */
export const MEMORY_BYTES_PER_SASL_EXCHANGE = 1_048_576;

/** Change streams of one connection; the request that would add one more gets an error. */
export const SUBSCRIPTIONS_PER_CONNECTION_MAX = 10_000;

/** Memory of all change streams, however large the heap is. */
export const CHANGE_STREAMS_BYTES_MAX = 1_073_741_824;

/** Memory of all watches, however much memory there is. Their cells' numbers then need 28 bits. */
export const WATCHES_BYTES_MAX = 4_294_967_296;
/** Watch events that wait for their slice: about four million notifications, or seconds of work. */
export const WAITING_EVENTS_BYTES_MAX = 67_108_864;

/**
 * A getEphemerals reply may have this size however short memory is. It repeats the parents' names,
 * so it can be far larger than the tree.
 */
export const EPHEMERALS_REPLY_BYTES_MIN = 67_108_864;

/**
 * Bytes of one connection's identities. Each of its commands carries them, so without a limit a few
 * auth packets would make every small write as long as the largest log record.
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

/** The consensus state in the superblock: vote, promise and configuration. */
export const SUPERBLOCK_STATE_BYTES_MAX = 65_536;

/** Characters in a four-letter word's reply. Further lines are omitted, with a notice. */
export const FOUR_LETTER_ANSWER_CHARS_MAX = 33_554_432;

/** Znodes below /zookeeper/quota that one metrics report visits. */
export const QUOTA_NODES_REPORTED_MAX = 10_000;

/** A frame between replicas: the longest record, plus its message header. */
export const PEER_FRAME_BYTES_MAX = 68_157_440;

/**
 * The commands in flight from one replica to the leader, unless a single one is longer. Its dynamic
 * observers together get the same amount. The rest follows as these are applied. Resending
 * everything after a leader change would overflow the peer's queue, and delay the replica's votes.
 */
export const COMMANDS_IN_FLIGHT_BYTES_MAX = 8_388_608;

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
export const OPENINGS_IN_FLIGHT_MAX = 1_024;

/** Output queued for a peer that does not read. Above it the connection is closed and reopened. */
export const PEER_OUTPUT_BYTES_MAX = 134_217_728;

/** Decided entries that a replica retains for its peers. Even an empty entry takes memory. */
export const SLOTS_RETAINED_MAX = 16_384;

/**
 * An encrypted gossip packet: the smallest common MTU (1,500) less IPv6, UDP and tunnel headers.
 * This avoids fragmentation, where one lost fragment loses the whole packet.
 */
export const GOSSIP_PACKET_BYTES_MAX = 1_400;

/**
 * What encryption adds to a gossip packet: key number, nonce and tag, with space for a format
 * change.
 */
export const GOSSIP_ENCRYPTION_BYTES = 40;

/** A member's encoded metadata: two addresses and a version. Several must fit in a packet. */
export const GOSSIP_META_BYTES_MAX = 512;

/** The size of the member list. Beyond it, full membership costs more than it is worth. */
export const GOSSIP_MEMBERS_MAX = 5_000;

/** Dead or departed members that are remembered, oldest evicted first. All may die at once. */
export const GOSSIP_TOMBSTONES_MAX = 5_000;

/** Addresses remembered from `join`, which are contacted again after a long partition. */
export const GOSSIP_SEEDS_MAX = 16;

/** Indirect probes in flight. Further requests are dropped, which costs the requester a nack. */
export const GOSSIP_RELAYS_MAX = 256;

/**
 * State exchanges answered per probe period. When all members restart, they all ask at once. One
 * that gets no answer asks another member, and log traffic is not delayed.
 */
export const GOSSIP_EXCHANGE_REPLIES_MAX = 8;

/** Bytes of members or entries in one stream message. A longer entry is sent alone. */
export const GOSSIP_CHUNK_BYTES = 262_144;

/** Committed entries retained for peers, in body bytes. One entry is kept whatever its size. */
export const GOSSIP_WINDOW_BYTES = 16_777_216;

/** The same in entries: an empty body still takes an object and two hashes. */
export const GOSSIP_WINDOW_SLOTS = 16_384;

/** The bytes of out-of-order entries that are buffered. The rest is requested again. */
export const GOSSIP_AHEAD_BYTES = 8_388_608;

/** The same in entries. */
export const GOSSIP_AHEAD_SLOTS = 4_096;

/** Unconfirmed bytes pushed to one neighbour. This bounds the queue of a slow one. */
export const GOSSIP_FLOW_BYTES = 4_194_304;

/**
 * Output queued for a member that does not read its stream: a few times the limit above. Beyond it
 * the connection is closed, and the member requests what it missed.
 */
export const GOSSIP_STREAM_BYTES_MAX = 16_777_216;

/** Keys in one key file, for rotation. An outsider's packet costs one decryption per key. */
export const GOSSIP_KEYS_MAX = 8;

/** The rate at which connections may open or resume sessions. Shared by `config` and `port`. */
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

/** Observers attached to one member. Each costs a connection, and two small frames a heartbeat. */
export const OBSERVERS_MAX = 2_048;

/** Recent entries that a member keeps for its observers, in bytes. Older ones must be fetched. */
export const OBSERVER_TAIL_BYTES = 16_777_216;

/** The same in entries. */
export const OBSERVER_TAIL_SLOTS = 16_384;

/** Bytes of entries queued for one observer. It gets more once it has read them. */
export const OBSERVER_AHEAD_BYTES = 262_144;

/**
 * Unapplied commands of one observer; above it the connection is not read. Enough for a few
 * thousand typical writes, or one of the longest.
 */
export const OBSERVER_PENDING_BYTES = 8_388_608;

/** Concurrent log and snapshot transfers to observers. Further ones must try another source. */
export const OBSERVER_FETCHES_MAX = 16;

/** The longest reply that a client accepts: four times the longest data, for child lists. */
export const CLIENT_FRAME_BYTES_MAX = 4_194_304;

/** Queued events of one watch. Above it they are replaced by one `resync`. */
export const CLIENT_EVENTS_MAX = 10_000;

/** Connection losses after which a request fails, because it may be their cause. */
export const CLIENT_LOSSES_MAX = 5;

/** Requests that the client's tree helpers keep in flight: enough to hide the round trip. */
export const CLIENT_TREE_REQUESTS_MAX = 256;

/**
 * Bytes of paths in one setWatches, as in the Java client: well below any server's frame limit,
 * however many watches there are.
 */
export const CLIENT_SET_WATCHES_BYTES = 131_072;

/**
 * No configuration, JAAS or key file is longer, and its path may name anything, a disk included.
 */
export const CONFIG_FILE_BYTES_MAX = 1_048_576;
