import { equalBytes } from '../../../common/base/bytes.ts';
import { isWithin, parentPath } from '../../../common/base/path.ts';
import { type Reader, unlessMalformed } from '../../../common/base/reader.ts';
import { utf8Decode, utf8Encode } from '../../../common/base/utf8.ts';
import { Err, Perm } from '../../../common/protocol/constants.ts';
import {
  decodePolicy,
  type PolicyStatus,
  type PolicyStatusWithUse,
  RULES_PATH,
  type SubtreeRules,
  USE_DETAILS,
} from '../../../common/protocol/policy.ts';
import type { EnsembleUse } from '../../../common/protocol/use.ts';
import { Policy, type Tenant } from '../../../core/state/policy/policy.ts';
import { findPath, protectorIn } from '../../../core/state/policy/subtrees.ts';
import { SEE } from '../../../core/state/policy/trie-node.ts';
import { writeRules } from '../../../core/state/policy/write-rules.ts';
import type { Caller, ServerView } from '../caller.ts';
import { currentUsage, pathUsage } from './usage.ts';

const RULES_PREFIX = utf8Encode(`${RULES_PATH}/`);
const STAT = new Uint8Array(68);
const DATA_LENGTH_AT = 52;
const ENTRIES_MAX = 20;
/** Looking at an entry takes about as long as encoding this many bytes. */
const ENTRY_COST_BYTES = 32;

/** With a detail, the reply waits for the other servers, as that of `serveCheckPolicy` does. */
export function serveGetPolicy(caller: Caller, reader: Reader, xid: number): void {
  const { context } = caller;
  const asked = reader.remaining > 0 ? reader.ustring() : null;
  const detail = USE_DETAILS.find((known) => known === asked);
  if (detail === undefined) {
    replyJson(caller, xid, context.state.zxid, statusOf(context));
    return;
  }
  const withUse = (use: EnsembleUse): PolicyStatusWithUse => {
    const paths = new Set(
      use.clients.flatMap((one) => one.paths.map(({ path }) => path).concat(one.ephemeralsIn)),
    );
    const sizes = [...withAncestors(paths)].map((path) => pathUsage(context.state.tree, path));
    return { ...statusOf(context), use, sizes };
  };
  replyLater(caller, xid, context.pollUse(detail).then(withUse));
}

function statusOf(context: ServerView): PolicyStatus {
  const { policy, previousPolicy, tree } = context.state;
  const encoded = previousPolicy?.encoded;
  return {
    version: policy?.version ?? 0,
    document: policy?.document ?? null,
    paths: (policy?.entries ?? []).map((path) => pathUsage(tree, path)),
    tenants: policy === null ? [] : currentUsage(policy, context),
    ...(encoded !== undefined && { previous: encoded && decodePolicy(encoded) }),
  };
}

function withAncestors(paths: Set<string>): Set<string> {
  for (const path of paths) paths.add(parentPath(path));
  return paths;
}

/** The reply waits for the other servers, so those to later requests may overtake it. */
export function serveCheckPolicy(caller: Caller, reader: Reader, xid: number): void {
  const { context, replies } = caller;
  const policy = readPolicy(reader);
  if (policy === null) replies.header(xid, context.state.zxid, Err.badArguments);
  else replyLater(caller, xid, context.pollPolicy(policy));
}

function replyLater(caller: Caller, xid: number, result: Promise<object>): void {
  const reply = (value: object | null): void => {
    if (caller.phase === 'ready') replyJson(caller, xid, 0, value);
  };
  result.then(reply, () => reply(null));
}

function replyJson({ replies }: Caller, xid: number, zxid: number, value: object | null): void {
  const writer = replies.begin();
  if (value !== null) writer.ustring(JSON.stringify(value));
  replies.end(xid, zxid, value === null ? Err.systemError : Err.ok);
}

/** Null if it is malformed or invalid. */
function readPolicy(reader: Reader): Policy | null {
  return unlessMalformed(() => {
    const encoded = reader.buffer();
    return encoded && new Policy(0, encoded);
  });
}

/**
 * Answers a getData below `RULES_PATH`; null for any other. ZooKeeper and a server without a policy
 * answer NoNode, whereas an unknown opcode would cost the client its connection.
 */
export function readRules(
  caller: Caller,
  bytes: Uint8Array,
  from: number,
  to: number,
): number | null {
  const { tenant, replies } = caller;
  const { length } = RULES_PREFIX;
  if (tenant === null || to - from < length) return null;
  if (!equalBytes(bytes, from, RULES_PREFIX, 0, length)) return null;
  const path = utf8Decode(bytes, from + length - 1, to);
  const rules = subtreeRules(caller, tenant, path);
  if (rules === null) return Err.noAuth;
  replies.encodedBytes += ENTRY_COST_BYTES * tenant.policy.entries.length;
  const data = utf8Encode(JSON.stringify(rules));
  replies.writer.buffer(data);
  replies.writer.raw(STAT);
  replies.writer.patchI32(replies.writer.at - STAT.length + DATA_LENGTH_AT, data.length);
  return Err.ok;
}

/** Null if the tenant may not see the path. */
function subtreeRules(
  { context, meter }: Caller,
  tenant: Tenant,
  path: string,
): SubtreeRules | null {
  const { tree } = context.state;
  const { trie, entries } = tenant.policy;
  const trieNode = trie.of(path);
  if (!trieNode.allows(tenant, SEE)) return null;
  const isSeen = (entry: string): boolean => tenant.seesPath(entry);
  const forbidsDelete = !trieNode.allowsThroughout(tenant, Perm.delete);
  const hidesZnodes = !trieNode.allowsThroughout(tenant, Perm.read);
  // Where the caller may neither read nor delete, the answer would show whether znodes exist.
  const protector =
    forbidsDelete && hidesZnodes ? null : protectorIn(tree, findPath(tree, path), trieNode);
  const writes = writeRules(tenant, tree, trieNode);
  return {
    forbidsDelete,
    protectedBy: protector === null || isSeen(protector) ? protector : path,
    entries: entries
      .filter((entry) => isWithin(entry, path) && isSeen(entry))
      .slice(0, ENTRIES_MAX),
    writes: meter?.withDelays(writes) ?? writes,
  };
}
