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
 * What is handed to the kernel at once. With each part a slow client shows that it goes on, and the
 * next may have to wait: a replica that is cut off tells nobody anything for long.
 */
export const OUTPUT_PART_BYTES = 262_144;

/**
 * Beyond this a client that does not read is disconnected. It has to hold the largest reply that
 * is allowed plus the events that came meanwhile.
 */
export const OUTPUT_MAX_BYTES = 134_217_728;

/**
 * What all clients together may leave unread. Beyond it whoever has left more than
 * OUTPUT_HIGH_WATER_BYTES is disconnected at its next event: a few hundred that watch and never
 * read would take all memory otherwise, each within its own limit.
 */
export const OUTPUT_ALL_MAX_BYTES = 268_435_456;

/**
 * Results of one multiRead, beyond which it may ask for no further one: a few kilobytes can name
 * the longest znode a thousand times. Four times what a client takes, unless it is told otherwise.
 */
export const MULTI_READ_BYTES_MAX = 16_777_216;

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
 * Reads of one connection that wait behind its own writes. At the outcome of the write ahead they
 * are all executed at once, whatever they return, so that together they must fit OUTPUT_MAX_BYTES.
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
 * What `auth` stands for in the ACLs of one request, written out: a client with a long name could
 * make gigabytes of a small request. Eight times the identities that travel with it are enough, for
 * equal ACLs count once. Apply asks, so that another number is another behaviour level.
 */
export const AUTH_ENTRIES_BYTES_MAX = 524_288;

/**
 * Distinct ACLs of all znodes, as `AclTable` counts them. They lie on V8's heap, which has an end
 * however much memory there is. Apply asks, so that another number is another behaviour level.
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
 * Commands of one replica on their way to the leader, or one command that is longer, and as many of
 * all observers that hang on it; the rest follows as they are applied. All at once, after a change
 * of leaders, would be more than may wait for a peer, and would hold up the votes behind it for as
 * long as it takes.
 */
export const COMMANDS_UNDER_WAY_BYTES_MAX = 8_388_608;

/**
 * What may wait for a connection to the leader before it gets the next of these commands, a
 * megabyte or a single long one. Votes leave by the same connection: behind eight megabytes they
 * take longer, on less than 100 Mbit/s, than a leader waits for them.
 */
export const COMMANDS_AHEAD_BYTES = 262_144;

/**
 * Sessions that one server's clients are about to open or take up: the others wait for their turn,
 * and are forgotten if they go. What is under way is carried out, long after everybody has gone if
 * a leader can decide nothing for hours: millions of sessions would be opened at once.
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

/** Pings on behalf of others that are under way; more requests are dropped, which costs a nack. */
export const GOSSIP_RELAYS_MAX = 256;

/**
 * State exchanges answered per probe period. A restart of all members at once makes all of them
 * ask; whoever gets no answer asks somebody else, and data is not held up meanwhile.
 */
export const GOSSIP_EXCHANGE_REPLIES_MAX = 8;

/** Bytes of members or of entries in a stream's message; a longer entry goes alone. */
export const GOSSIP_CHUNK_BYTES = 262_144;

/** Committed entries kept for others, in bytes of bodies (and one entry, however long). */
export const GOSSIP_WINDOW_BYTES = 16_777_216;

/** The same in entries: an empty body still takes an object and two hashes. */
export const GOSSIP_WINDOW_SLOTS = 16_384;

/** Entries that came before the ones in front of them, in bytes; the rest is asked for anew. */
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

/** Keys of gossip in one file: those that rotate, and each costs a stranger's packet an attempt. */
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

/** Requests that a client's helpers for trees keep under way: enough to hide the round trip. */
export const CLIENT_TREE_REQUESTS_MAX = 256;

/**
 * Bytes of paths in one setWatches, as in the Java client: well below any server's limit of a
 * frame, however many watches there are.
 */
export const CLIENT_SET_WATCHES_BYTES = 131_072;
