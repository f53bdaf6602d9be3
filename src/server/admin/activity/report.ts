import { addressText } from '../../../common/base/format.ts';
import type { Restriction } from '../../../common/protocol/use.ts';
import type { ConnectionWait } from '../../port/input/waits.ts';
import type { LargeMessage } from '../../port/monitoring/large-messages.ts';

/** What clients use. Rates are per second. */
export interface LoadFigures {
  sessions: number;
  watches: number;
  reads: number;
  writes: number;
  bytesIn: number;
  bytesOut: number;
}

/** The connections with one tenant, identity and address. The tenant is null without a policy. */
export interface ClientLoad extends LoadFigures {
  readonly tenant: string | null;
  readonly identity: string;
  readonly address: string;
}

/** Estimated from samples. `bytesOut` counts the replies to reads. */
export interface SubtreeLoad extends LoadFigures {
  readonly tenant: string | null;
  readonly path: string;
}

export interface ServerLoad {
  readonly clients: ClientLoad[];
  readonly subtrees: SubtreeLoad[];
  /** The current ones. */
  readonly restrictions: readonly Restriction[];
}

/** The servers that an answer covers, and those that it lacks. */
export interface Coverage {
  readonly servers: number;
  readonly missing: readonly string[];
}

export interface LoadRow extends LoadFigures {
  readonly name: string;
}

export const DIMENSIONS = ['tenant', 'identity', 'address', 'subtree'] as const;
export type Dimension = (typeof DIMENSIONS)[number];

/** The busiest rows of each dimension. There are no tenants without a policy. */
export interface Top extends Coverage, Readonly<Record<Dimension, LoadRow[]>> {
  /** What the policy has refused or delayed lately. */
  readonly restrictions: readonly Restriction[];
}

export interface SessionClient {
  readonly id: string;
  readonly server: string;
  readonly tenant: string | null;
  readonly identity: string;
  readonly address: string;
  readonly port: number;
  readonly establishedMs: number;
  readonly requests: number;
  readonly watches: number;
  /** Why its next request waits; null if none does. */
  readonly wait: ConnectionWait | null;
}

export interface SessionRow {
  readonly id: string;
  readonly timeoutMs: number;
  readonly ephemerals: number;
  /** Null if no server that answered has its connection. */
  readonly client: Omit<SessionClient, 'id'> | null;
}

export interface SessionList extends Coverage {
  readonly sessions: SessionRow[];
  readonly isTruncated: boolean;
}

export interface ServerLargeMessage extends LargeMessage {
  readonly server: string;
}

type Described = Pick<SessionClient, 'id' | 'tenant' | 'identity' | 'address' | 'port'>;

export function addressOf({ address, port }: Pick<Described, 'address' | 'port'>): string {
  return port === undefined ? address : addressText({ host: address, port });
}

/** Whether its id, tenant, identity or address with the port contains `match`, in any case. */
export function matchesClient(client: Described, match: string): boolean {
  if (match === '') return true;
  const { id, tenant, identity } = client;
  const lowered = match.toLowerCase();
  const texts = [id, tenant === null ? identity : `${tenant}: ${identity}`, addressOf(client)];
  return texts.some((text) => text.toLowerCase().includes(lowered));
}

export function noLoad(): LoadFigures {
  return { sessions: 0, watches: 0, reads: 0, writes: 0, bytesIn: 0, bytesOut: 0 };
}

export function addLoad(total: LoadFigures, part: LoadFigures): void {
  total.sessions += part.sessions;
  total.watches += part.watches;
  total.reads += part.reads;
  total.writes += part.writes;
  total.bytesIn += part.bytesIn;
  total.bytesOut += part.bytesOut;
}

function busiestFirst(a: LoadFigures, b: LoadFigures): number {
  return (
    b.reads + b.writes - a.reads - a.writes || b.watches - a.watches || b.sessions - a.sessions
  );
}

/** Up to `limit` rows, the busiest first. Half of them are chosen by their bytes. */
export function mostLoaded<T extends LoadFigures>(rows: readonly T[], limit: number): T[] {
  const busiest = rows.toSorted(busiestFirst);
  const heaviest = busiest.toSorted((a, b) => b.bytesIn + b.bytesOut - a.bytesIn - a.bytesOut);
  const chosen = new Set(heaviest.slice(0, Math.floor(limit / 2)));
  for (const row of busiest) if (chosen.size < limit) chosen.add(row);
  return busiest.filter((row) => chosen.has(row));
}

export function summarize(load: ServerLoad & Coverage, limit: number): Top {
  const by = <T extends LoadFigures>(parts: readonly T[], nameOf: (part: T) => string | null) => {
    const rows = new Map<string, LoadRow>();
    for (const part of parts) {
      const name = nameOf(part);
      if (name === null) continue;
      const row = rows.get(name) ?? { name, ...noLoad() };
      rows.set(name, row);
      addLoad(row, part);
    }
    return mostLoaded([...rows.values()], limit);
  };
  return {
    servers: load.servers,
    missing: load.missing,
    tenant: by(load.clients, ({ tenant }) => tenant),
    identity: by(load.clients, ({ identity }) => identity),
    address: by(load.clients, ({ address }) => address),
    subtree: by(load.subtrees, ({ path }) => path),
    restrictions: load.restrictions.slice(0, limit),
  };
}
