/** The tables of a simulated server. */
import {
  type Census,
  censusOf,
  classOf,
  isObject,
  itemsOf,
  reachable,
} from '../../common/base/census.test-helper.ts';

/** The simulator's own objects, which lead to the other machines. */
const OUTSIDE = /^(Sim[A-Z]|ProcessClock|NetworkWorld|TcpEndpoint|Bucket$)/;

const CLIENTS = /^(Connection|SessionAttachment|TenantGate)$/;

/** Ends the name of a table that holds a connection or its lease. */
export const WITH_CLIENTS = ' (with clients)';

/**
 * Classes and fields that fill up to a limit that a simulation does not reach, with that limit. A
 * table that has no limit does not belong here.
 */
const FILLING = [
  'LogTail', // GOSSIP_WINDOW_SLOTS and GOSSIP_WINDOW_BYTES
  'DigestHistory', // POINTS_MAX
  'DigestCheck.own', // DIGESTS_MAX
  'DigestVotes', // DIGESTS_MAX
  'IdentitiesCache', // BYTES_MAX
  'InMemoryLog', // retainBytes and SLOTS_RETAINED_MAX, which a leader does not fill
  'LargeBlobs', // SPARES_MAX
  'MemberTable.buried', // GOSSIP_TOMBSTONES_MAX
  'NamespaceTraffic', // NAMESPACES_MAX
  'ObserverLogTail', // OBSERVER_TAIL_SLOTS and OBSERVER_TAIL_BYTES
  'OutputPool', // OUTPUT_POOL_SMALL_BUFFERS and OUTPUT_POOL_BYTES
  'PeerNotesStore.ranges', // LEADERS_MAX
  'PeerNotesStore.\\w+.(openings|ballots)', // LEADERS_MAX
  'SubtreeUseRecorder', // CLIENTS_MAX and NODES_MAX
  'UploadProgress.pending', // CHECKPOINTS_MAX
];
const NOT_MEASURED = new RegExp(`${OUTSIDE.source}|^(${FILLING.join('|')})$`);

/** The full size of every table, also of typed arrays and arrays of numbers. */
export function serverCensusOf(server: object): Census {
  return censusOf(server, NOT_MEASURED);
}

/** How many entries are in use in the maps, sets and lists of objects, by `Class.field`. */
export function tablesOf(server: object): Map<string, number> {
  const sizes = new Map<string, number>();
  for (const [value, name] of reachable(server, OUTSIDE)) {
    const items = itemsOf(value);
    if (items === null) continue;
    const hasClients = items.some((item) => isObject(item) && CLIENTS.test(classOf(item)));
    const table = hasClients ? name + WITH_CLIENTS : name;
    sizes.set(table, (sizes.get(table) ?? 0) + usedEntriesOf(value));
  }
  return sizes;
}

function usedEntriesOf(table: object): number {
  if (Array.isArray(table)) return table.filter(isObject).length;
  return [...(table as Set<unknown>).values()].filter((item) => item !== undefined).length;
}
