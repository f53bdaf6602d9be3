import { DecodeError, Reader } from '../base/reader.ts';
import { Writer } from '../base/writer.ts';
import { Perm } from './constants.ts';
import type { EnsembleUse, UseDetail } from './use.ts';

/** The tenant of every connection that no other tenant lists. */
export const DEFAULT_TENANT = 'default';

/** An absent limit is no limit. Sessions, watches and rates count per server. */
export interface TenantEntry {
  readonly name: string;
  readonly members?: readonly string[];
  readonly sessions?: number;
  readonly watches?: number;
  readonly readsPerSecond?: number;
  readonly writesPerSecond?: number;
  /** Its clients cannot decode QuotaExceeded, and get SystemError instead. */
  readonly oldClients?: boolean;
  readonly dryRun?: boolean;
}

export interface PathEntry {
  /** Letters of `cdrwa`, by tenant. Absent: the nearest entry above applies. */
  readonly access?: Readonly<Record<string, string>>;
  readonly protect?: boolean;
  readonly znodes?: number;
  readonly bytes?: number;
  /** The share of `znodes` and `bytes` beyond which growth is delayed. Feature level 5. */
  readonly slowFrom?: number;
  readonly dryRun?: boolean;
}

/** A tenant policy, in the form of the file that an operator writes. */
export interface PolicyDocument {
  readonly tenants: readonly TenantEntry[];
  readonly paths: Readonly<Record<string, PathEntry>>;
}

export const TENANT_LIMITS = ['sessions', 'watches', 'readsPerSecond', 'writesPerSecond'] as const;
export const TENANT_FLAGS = ['oldClients', 'dryRun'] as const;
export const PATH_LIMITS = ['znodes', 'bytes'] as const;
export const PATH_NUMBERS = ['znodes', 'bytes', 'slowFrom'] as const;
export const PATH_FLAGS = ['protect', 'dryRun'] as const;

/** Apply checks these limits, so changing one needs a new feature level. */
export const POLICY_BYTES_MAX = 1_000_000;
export const POLICY_TENANTS_MAX = 1_000;
export const POLICY_PATHS_MAX = 10_000;
export const POLICY_PATH_BYTES_MAX = 1_024;
export const POLICY_DEPTH_MAX = 32;

/**
 * Requests of the super user and the local user. `Op.setPolicy` is the write.
 *
 * ```
 * get    request := detail:ustring?  reply := json:ustring    a `PolicyStatus`
 * check  request := policy:buffer    reply := json:ustring    a `PolicyPoll`
 * ```
 * With a `UseDetail`, the reply is a `PolicyStatusWithUse`.
 */
export const OP_GET_POLICY = 621;
export const OP_CHECK_POLICY = 622;

/** A getData of this path followed by a znode's returns a `SubtreeRules` as JSON. */
export const RULES_PATH = '/zookeeper/quoll/policy';

/** What the policy means for a caller that wants to move or delete a whole subtree. */
export interface SubtreeRules {
  /** An entry forbids the caller to delete in some part of the subtree. */
  readonly forbidsDelete: boolean;
  /** The entry that protects a persistent znode in the subtree, or null. */
  readonly protectedBy: string | null;
  /** The first entries at or below the path that the caller may see. */
  readonly entries: readonly string[];
  readonly writes: WriteRules;
}

/** What a caller needs to check a plan of many writes before it sends the first. */
export interface WriteRules {
  /** The `Perm` bits that the caller has at every path of the subtree, existing or not. */
  readonly permsThroughout: number;
  /** An entry protects some part of the subtree, whether or not that has znodes yet. */
  readonly protects: boolean;
  /** The caller is the super user or the local user. */
  readonly bypassesLimits: boolean;
  /** The enforced limits that count a visible place here, if the caller may read or fill them. */
  readonly limits: readonly SubtreeLimit[];
  /** The enforced rates of the caller's tenant. Absent for an operator. */
  readonly rates?: TenantRates;
}

export interface TenantRates {
  readonly readsPerSecond?: number | undefined;
  readonly writesPerSecond?: number | undefined;
}

/** Null is no limit. */
export interface SubtreeLimit extends PathUsage {
  readonly znodesMax: number | null;
  readonly bytesMax: number | null;
  /** Absent unless `slowFrom` applies to the caller. */
  readonly allowances?: { readonly znodes?: Allowance; readonly bytes?: Allowance };
}

/** What `slowFrom` lets the caller add now, in znodes or in bytes. */
export interface Allowance {
  /** Growth up to this usage is never delayed. */
  readonly threshold: number;
  /** The usage that no write may pass. It rises by `perSecond`, until `burst` is unused. */
  readonly ceiling: number;
  readonly perSecond: number;
  readonly burst: number;
  /** What the caller has added. It must leave as much unused, up to half of the burst. */
  readonly grown: number;
}

/** A path entry, and what its subtree holds. */
export interface PathUsage {
  readonly path: string;
  readonly znodes: number;
  readonly bytes: number;
}

/** A tenant's clients on one server. */
export interface TenantUsage {
  readonly name: string;
  readonly sessions: number;
  readonly watches: number;
  /** In tokens. Only a rate that has a limit is measured. */
  readonly readsPerSecond?: number;
  readonly writesPerSecond?: number;
}

export interface PolicyStatus {
  /** 0 without a policy. */
  readonly version: number;
  readonly document: PolicyDocument | null;
  readonly paths: readonly PathUsage[];
  readonly tenants: readonly TenantUsage[];
  /** What the current policy has replaced, or null for no policy. Absent if that is not known. */
  readonly previous?: PolicyDocument | null;
}

export interface PolicyStatusWithUse extends PolicyStatus {
  readonly use: EnsembleUse;
  /** With the detail `all`: what the subtrees in `use` hold. */
  readonly sizes: readonly PathUsage[];
}

export const USE_DETAILS: readonly UseDetail[] = ['current', 'restrictions', 'all'];

/** Connections to one server that have the same identities, and would lose access. */
export interface AffectedClients {
  readonly identities: readonly string[];
  /** Their tenant under the new policy. */
  readonly tenant: string;
  readonly connections: number;
  /** The first subtrees in which they lose a permission. */
  readonly loses: readonly string[];
  /** One of their watches, change streams or ephemerals there; null if they have none. */
  readonly uses: string | null;
  /** They use what they lose, were granted it before, or are left without any access. */
  readonly isCutOff: boolean;
}

export interface ExceededLimit {
  /** A path, or a tenant's name. */
  readonly entry: string;
  readonly limit: string;
  readonly used: number;
  readonly max: number;
}

/** What a policy would do to the znodes, and to the clients of one server. */
export interface PolicyImpact {
  readonly clients: readonly AffectedClients[];
  /** How many more groups of clients there are. */
  readonly omitted: number;
  readonly exceeded: readonly ExceededLimit[];
}

export interface PolicyPoll {
  /** Of the servers that answered, beginning with the one that was asked. */
  readonly impacts: readonly (PolicyImpact & { readonly server: string })[];
  /** The servers that did not. */
  readonly missing: readonly string[];
  /** Sessions that are connected to none of the servers that answered. */
  readonly uncheckedSessions: number;
  /** Sessions whose passwords can be computed from their ids, as those from ZooKeeper. */
  readonly importedSessions: number;
}

const FORMAT = 1;
const LETTERS = { c: Perm.create, d: Perm.delete, r: Perm.read, w: Perm.write, a: Perm.admin };

/** Names an entry by its position, for readers who may not see it. No entry has such a name. */
export function aliasOf(kind: 'path' | 'tenant', index: number): string {
  return `${kind}#${index + 1}`;
}

/** The first feature level at which every server can decode the policy. */
export function levelOfPolicy({ paths }: PolicyDocument): number {
  return Object.values(paths).some(({ slowFrom }) => slowFrom !== undefined) ? 5 : 4;
}

/** -1 if the text has a letter outside `cdrwa`. */
export function permsOfLetters(letters: string): number {
  let perms = 0;
  for (const letter of letters) perms |= LETTERS[letter as keyof typeof LETTERS] ?? -1;
  return perms;
}

export function lettersOfPerms(perms: number): string {
  return Object.entries(LETTERS)
    .map(([letter, bit]) => (perms & bit ? letter : ''))
    .join('');
}

/**
 * ```
 * policy := format:u8 count:i32 tenant* count:i32 path*
 * tenant := name:ustring count:i32 member:ustring* fields
 * path   := path:ustring count:i32 (tenant:ustring perms:u8)* fields     count -1: no access
 * fields := flags:u8 present:u8 limit:f64*                              one bit for each key
 * ```
 */
export function encodePolicy({ tenants, paths }: PolicyDocument): Uint8Array {
  const writer = new Writer(1_024);
  writer.u8(FORMAT);
  writer.i32(tenants.length);
  for (const tenant of tenants) {
    writer.ustring(tenant.name);
    writer.i32(tenant.members?.length ?? 0);
    for (const member of tenant.members ?? []) writer.ustring(member);
    encodeFields(writer, tenant, TENANT_FLAGS, TENANT_LIMITS);
  }
  writer.i32(Object.keys(paths).length);
  for (const [path, entry] of Object.entries(paths)) {
    const grants = Object.entries(entry.access ?? {});
    writer.ustring(path);
    writer.i32(entry.access === undefined ? -1 : grants.length);
    for (const [tenant, letters] of grants) {
      writer.ustring(tenant);
      writer.u8(permsOfLetters(letters));
    }
    encodeFields(writer, entry, PATH_FLAGS, PATH_NUMBERS);
  }
  return writer.written();
}

/** Throws DecodeError if the bytes are malformed. It does not check that the policy is valid. */
export function decodePolicy(bytes: Uint8Array): PolicyDocument {
  const reader = new Reader(bytes);
  if (reader.u8() !== FORMAT) throw new DecodeError('unsupported policy format');
  const tenants = repeat(reader.i32(), (): TenantEntry => {
    const name = text(reader);
    const members = repeat(reader.i32(), () => text(reader));
    const fields = decodeFields(reader, TENANT_FLAGS, TENANT_LIMITS);
    return { name, ...(members.length > 0 && { members }), ...fields };
  });
  const paths = repeat(reader.i32(), (): [string, PathEntry] => {
    const path = text(reader);
    const count = reader.i32();
    const grant = (): [string, string] => [text(reader), lettersOfPerms(reader.u8())];
    const access = count === -1 ? {} : { access: recordOf(repeat(count, grant)) };
    return [path, { ...access, ...decodeFields(reader, PATH_FLAGS, PATH_NUMBERS) }];
  });
  if (reader.remaining > 0) throw new DecodeError('policy has trailing bytes');
  return { tenants, paths: recordOf(paths) };
}

type Fields<F extends string, L extends string> = { [K in F]?: boolean } & { [K in L]?: number };

function encodeFields<F extends string, L extends string>(
  writer: Writer,
  entry: Fields<F, L>,
  flags: readonly F[],
  limits: readonly L[],
): void {
  const values = limits.map((key) => entry[key] as number | undefined);
  writer.u8(flags.reduce((bits, key, i) => bits | (entry[key] ? 1 << i : 0), 0));
  writer.u8(
    values.reduce<number>((bits, value, i) => bits | (value === undefined ? 0 : 1 << i), 0),
  );
  for (const value of values) if (value !== undefined) writer.f64(value);
}

function decodeFields<F extends string, L extends string>(
  reader: Reader,
  flags: readonly F[],
  limits: readonly L[],
): Fields<F, L> {
  const set = reader.u8();
  const present = reader.u8();
  if (set >> flags.length !== 0 || present >> limits.length !== 0) {
    throw new DecodeError('policy has an unknown field');
  }
  return Object.fromEntries([
    ...limits.filter((_, i) => present & (1 << i)).map((key) => [key, reader.f64()]),
    ...flags.filter((_, i) => set & (1 << i)).map((key) => [key, true]),
  ]);
}

/** Allocates nothing for the count itself, which the bytes may not bear out. */
function repeat<T>(count: number, read: () => T): T[] {
  if (count < 0) throw new DecodeError('policy has a negative count');
  const items: T[] = [];
  while (items.length < count) items.push(read());
  return items;
}

function text(reader: Reader): string {
  const value = reader.ustring();
  if (value === null) throw new DecodeError('policy has a null string');
  return value;
}

function recordOf<T>(entries: readonly [string, T][]): Record<string, T> {
  const record = Object.fromEntries(entries);
  if (Object.keys(record).length < entries.length) throw new DecodeError('policy repeats a key');
  return record;
}
