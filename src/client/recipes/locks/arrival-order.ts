/**
 * The order in which sequential znodes were created. A parent's counter stops at 2147483647, which
 * a busy lock reaches within weeks. Every later child gets that number or, on ZooKeeper while other
 * creates are in flight, a negative one. Those children are ordered by their czxid instead.
 */

import { childPath, nameOf, parentPath } from '../../../common/base/path.ts';
import type { Client } from '../../client.ts';
import { warnOnce } from '../../options.ts';
import type { CreatedNode } from '../../reply.ts';
import { retryOnConnectionLoss, UNLIMITED } from '../common/waiting.ts';

const LAST_NUMBER = 2 ** 31 - 1;
/** Our names end in a mark such as `lock-`, so a minus sign follows a hyphen or an underscore. */
const OWN_NUMBER = /[-_](-?\d{10})$/;
const INHERITED_TOKEN = /token(\d+)-?__(?:READ|rlock)__-?\d{10}$/;

/** An id for the znode of a downgraded lock, whose fencing token is not its own czxid. */
export function withToken(id: string, fencingToken: number): string {
  return `${id}-token${fencingToken}`;
}

/** The fencing token of a contender's znode. */
export function tokenOf(name: string, czxid: number): number {
  return Number(INHERITED_TOKEN.exec(name)?.[1] ?? czxid);
}

/** False for the numbers at the end of the counter. */
export function isUnique(number: number): boolean {
  return number >= 0 && number < LAST_NUMBER;
}

/** The rank of a znode that this client has created. An earlier znode has a lower rank. */
export function rankOfOwn({ path, stat }: CreatedNode): number {
  const number = Number(OWN_NUMBER.exec(nameOf(path))?.[1]);
  if (isUnique(number)) return number;
  warnOnce(
    'QUOLL_SEQUENCE_EXHAUSTED',
    `the sequence counter of ${parentPath(path)} has reached ${LAST_NUMBER}; this client orders ` +
      'the contenders by czxid, but other libraries do not; ' +
      'delete the znode while it has no children to restart the counter',
  );
  return LAST_NUMBER + stat.czxid;
}

/**
 * The ranks of the children that match `pattern`, whose first group is the sequence number. Only at
 * the end of the counter does it send requests, for the children whose rank is not `known`. A child
 * that has been deleted by then gets null.
 */
export async function ranksOf(
  zk: Client,
  directory: string,
  names: readonly string[],
  pattern: RegExp,
  known: (name: string) => number | undefined = () => undefined,
): Promise<Map<string, number | null>> {
  const ranks = new Map<string, number | null>();
  const read = async (name: string): Promise<void> => {
    const stat = await retryOnConnectionLoss(() =>
      zk.exists(childPath(directory, name), UNLIMITED),
    );
    ranks.set(name, stat === null ? null : LAST_NUMBER + tokenOf(name, stat.czxid));
  };
  const reads: Promise<void>[] = [];
  for (const name of names) {
    const match = pattern.exec(name);
    if (match === null) continue;
    const number = Number(match[1]);
    const rank = isUnique(number) ? number : known(name);
    if (rank === undefined) reads.push(read(name));
    else ranks.set(name, rank);
  }
  await Promise.all(reads);
  return ranks;
}
