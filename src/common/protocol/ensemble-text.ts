import { SERVER_IDS, SERVERS_MAX, type ServerIdRange } from './server-id.ts';
import { parseServerLine, printServerLine, type ServerLine } from './server-line.ts';

/** The servers of a configuration, with their roles and weights. */
export interface EnsembleText {
  /** By id. */
  readonly servers: readonly NamedServer[];
  /** Groups or weights define the quorums, instead of a majority of the voters. */
  readonly hierarchical: boolean;
}

export interface NamedServer extends ServerLine {
  readonly id: number;
  /** 1 unless a `weight.N` says otherwise. */
  readonly weight: number;
  /** 0 if it is in no group. */
  readonly group: number;
}

export function isVoter(server: NamedServer): boolean {
  return server.role === 'participant';
}

/** An invalid key, and the reason. */
export interface EnsembleFault {
  readonly key: string;
  readonly message: string;
  /** A number could not be parsed. ZooKeeper's reconfig has a separate error code for that. */
  readonly notANumber: boolean;
}

/** Reads `server.N`, `group.G` and `weight.N`. The caller validates the other keys. */
export function parseEnsemble(
  entries: readonly (readonly [key: string, value: string])[],
  ids: ServerIdRange = SERVER_IDS,
  allowsSecurePort = true,
): EnsembleText | EnsembleFault {
  const parts: Parts = { lines: new Map(), groups: new Map(), weights: new Map() };
  for (const [key, value] of entries) {
    const fault = parseEntry(key, value, parts, ids, allowsSecurePort);
    if (fault !== null) return fault;
  }
  const hierarchical = entries.some(([key]) => /^(group|weight)/.test(key));
  const servers: NamedServer[] = [];
  for (const [id, line] of [...parts.lines].sort(([a], [b]) => a - b)) {
    const group = parts.groups.get(id) ?? 0;
    if (hierarchical && group === 0 && line.role === 'participant') {
      return faultOf(
        `server.${id}`,
        'is in no group; with group or weight lines, every voter must be in a group',
      );
    }
    servers.push({ id, ...line, weight: parts.weights.get(id) ?? 1, group });
  }
  return { servers, hierarchical };
}

/** Reads the data of /zookeeper/config, as `printEnsemble` and ZooKeeper write it. */
export function parseEnsembleText(text: string): EnsembleText | EnsembleFault {
  const lines = [...text.matchAll(/^([^=\n]+)=(.*)$/gm)];
  return parseEnsemble(lines.map(([, key = '', value = '']) => [key, value]));
}

interface Parts {
  readonly lines: Map<number, ServerLine>;
  /** The group of each server. */
  readonly groups: Map<number, number>;
  readonly weights: Map<number, number>;
}

function parseEntry(
  key: string,
  value: string,
  parts: Parts,
  ids: ServerIdRange,
  allowsSecurePort: boolean,
): EnsembleFault | null {
  const match = /^(server|group|weight)\.(.*)$/.exec(key);
  if (match === null) {
    return /^(group|weight)/.test(key) ? notANumber(key, 'must have a number after the dot') : null;
  }
  const [, kind, suffix = ''] = match;
  if (!/^\d{1,15}$/.test(suffix)) return notANumber(key, `must be ${kind}.<number>`);
  const id = Number(suffix);
  if (kind === 'group') return parseGroup(key, id, value, parts);
  if (kind === 'weight') {
    if (!/^\d{1,9}$/.test(value)) return notANumber(key, 'must be a whole number');
    parts.weights.set(id, Number(value));
    return null;
  }
  if (id < ids.min || id > ids.max)
    return faultOf(key, `server id must be from ${ids.min} to ${ids.max}`);
  if (parts.lines.has(id)) return faultOf(key, `duplicate line for server ${id}`);
  const line = parseServerLine(value, allowsSecurePort);
  if (typeof line === 'string') return faultOf(key, line);
  if (parts.lines.size === SERVERS_MAX) return faultOf(key, `more than ${SERVERS_MAX} servers`);
  parts.lines.set(id, line);
  return null;
}

function parseGroup(key: string, group: number, value: string, parts: Parts): EnsembleFault | null {
  if (group < 1) return faultOf(key, 'group id must be at least 1');
  for (const text of value.split(':')) {
    if (!/^\d{1,15}$/.test(text.trim()))
      return notANumber(key, 'must be server ids separated by ":"');
    const id = Number(text);
    if (parts.groups.has(id)) return faultOf(key, `server ${id} is in two groups`);
    parts.groups.set(id, group);
  }
  return null;
}

function faultOf(key: string, message: string): EnsembleFault {
  return { key, message, notANumber: false };
}

function notANumber(key: string, message: string): EnsembleFault {
  return { key, message, notANumber: true };
}

/** The data of /zookeeper/config, byte for byte as ZooKeeper writes it. */
export function printEnsemble(ensemble: EnsembleText, version: number): string {
  const lines: string[] = [];
  const servers = new Map(ensemble.servers.map((server) => [server.id, server]));
  const ids = javaOrder([...servers.keys()], (id) => id ^ (id >>> 16));
  const inOrder = ids.map((id) => servers.get(id) as NamedServer);
  for (const server of inOrder) lines.push(`server.${server.id}=${printServerLine(server)}`);
  if (ensemble.hierarchical) {
    const voters = inOrder.filter(isVoter);
    for (const group of javaOrder([...new Set(voters.map((voter) => voter.group))])) {
      const members = voters.filter((voter) => voter.group === group);
      lines.push(`group.${group}=${members.map((member) => member.id).join(':')}`);
    }
    for (const { id, weight } of voters) lines.push(`weight.${id}=${weight}`);
  }
  lines.push(`version=${version.toString(16)}`);
  return lines.join('\n');
}

/**
 * The iteration order of a Java HashMap with these Long keys: by the low bits of the hash, in a
 * table that doubles when it is three quarters full. Ids below 16 are sorted; 17 comes before 2.
 */
function javaOrder(keys: readonly number[], hash = (key: number): number => key): number[] {
  let capacity = 16;
  while (keys.length > capacity * 0.75) capacity *= 2;
  return [...keys].sort((a, b) => (hash(a) % capacity) - (hash(b) % capacity) || a - b);
}
