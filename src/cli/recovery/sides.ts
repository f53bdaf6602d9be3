import { printable } from '../../base/printable.ts';
import type { Side } from '../../cluster/lineage/sides.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { columns } from '../terminal.ts';

const HEADER = ['SIDE', 'SERVERS', 'ADDRESSES', 'QUORUM', 'LAST WRITE', 'ZXID', 'ZNODES'];

/** The histories between which the operator chooses, as a table. */
export function sidesText(sides: readonly Side[]): string {
  const rows = sides.map(({ name, servers, addresses, hasQuorum, last }) => [
    ...[name, servers.join(','), addresses.join(','), hasQuorum ? 'yes' : 'no'],
    ...lastWriteCells(last),
  ]);
  return columns([HEADER, ...rows.map((row) => row.map((cell) => printable(String(cell))))]);
}

function lastWriteCells(last: Side['last']): string[] {
  if (last === null) return ['unknown', 'unknown', 'unknown'];
  const time = last.timeMs > 0 ? new Date(last.timeMs).toISOString() : 'none';
  return [time, zxidText(last.zxid), String(last.znodes)];
}
