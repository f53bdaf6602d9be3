/** An ephemeral sequential znode. */
export interface QueueEntry {
  readonly name: string;
  readonly sequence: number;
  readonly session: string;
  readonly czxid: number;
}

export interface Division<T> {
  readonly holders: readonly T[];
  readonly waiters: readonly T[];
}

/** Read locks (Curator, kazoo, ZooKeeper's recipe), leases, and a queue's consumers and claims. */
const SHARED = /(__READ__|__rlock__|\bread-|\blease-|-consumer-lock-|^taken-\d{16}-.*)\d{10}$/;
const LEASE = /\blease-\d{10}$/;
/** A member of a double barrier, which neither holds nor waits for a lock. */
const BARRIER_MEMBER = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}-\d{10}$/;

/** The sequence number of a contender's znode; null if the name is not that of a contender. */
export function sequenceOf(name: string, parentCversion: number): number | null {
  const digits = /\d{10}$/.exec(name);
  if (digits === null || BARRIER_MEMBER.test(name)) return null;
  // Other names end in digits too, such as a Dubbo provider's timestamp.
  return Number(digits[0]) <= parentCversion ? Number(digits[0]) : null;
}

/** `queue` is in sequence order. A downgraded lock shares its number with the write lock. */
export function divideLock<T extends QueueEntry>(queue: readonly T[]): Division<T> {
  const exclusive =
    queue.find(({ name }) => !SHARED.test(name))?.sequence ?? Number.POSITIVE_INFINITY;
  const holds = ({ sequence }: T): boolean =>
    sequence < exclusive || sequence === queue[0]?.sequence;
  return { holders: queue.filter(holds), waiters: queue.filter((entry) => !holds(entry)) };
}

export function areLeases(queue: readonly QueueEntry[]): boolean {
  return queue.length > 0 && queue.every(({ name }) => LEASE.test(name));
}

/**
 * The server does not know a semaphore's size. But clients take turns through a lock, and the one
 * that has it creates its lease znode first and releases the lock when that lease is granted.
 */
export function divideSemaphore<T extends QueueEntry>(
  leases: readonly T[],
  lock: readonly T[],
): Division<T> {
  const [first, ...rest] = lock;
  const pending = leases.findLast(
    ({ session, czxid }) => session === first?.session && czxid > first.czxid,
  );
  return {
    holders: leases.filter((lease) => lease !== pending),
    waiters: pending === undefined ? lock : [pending, ...rest],
  };
}
