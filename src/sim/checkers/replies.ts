import { equalBytes } from '../../common/base/bytes.ts';
import { utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { encodeRecord } from '../../common/protocol/codec.ts';
import { Err, Op } from '../../common/protocol/constants.ts';
import { ERR_GUARDED } from '../../common/protocol/exact.ts';
import { ListFilter } from '../../common/protocol/keeper.ts';
import type { RecordOf } from '../../common/protocol/records.ts';
import { CommandKind } from '../../core/state/command.ts';
import type { Model } from '../../core/state/model.test-helper.ts';
import { isEphemeral } from '../../core/state/model-parts.test-helper.ts';
import { ModelPolicy } from '../../core/state/model-policy.test-helper.ts';
import { ApplyVerdict } from '../../core/state/outcome.ts';
import { callKey, describe, type Evidence } from '../evidence.ts';
import type { Call, ClientHistory } from '../history.ts';

/** Encodes the expected replies. */
const writer = new Writer();
const READS: readonly number[] = [
  Op.exists,
  Op.getData,
  Op.getChildren2,
  Op.listWithData,
  Op.listRecursive,
];
/** Writes that were refused before they could become commands: a full disk. */
const REFUSALS: readonly number[] = [Err.systemError];

/**
 * Every reply to a write is what replaying the log gives at its place, and every acknowledged write
 * is in the log.
 *
 * Source: linearizability by a known order (Herlihy and Wing 1990, section 2; "log analysis" in
 * FoundationDB's and etcd's robustness tests): the zxid tells the order, so no search is needed.
 */
export function checkWriteReplies({ history, log }: Evidence): string[] {
  const breaches: string[] = [];
  const calls = new Map(history.calls.map((call) => [callKey(call), call]));
  const logged = new Set<string>();
  for (const command of log) {
    if (command.kind !== CommandKind.write && command.kind !== CommandKind.reject) continue;
    // A duplicate, or a command from a session's earlier connection, gets no reply.
    if (command.outcome.verdict !== ApplyVerdict.applied) continue;
    const key = callKey({ session: command.session, xid: command.cxid });
    logged.add(key);
    const call = calls.get(key);
    if (call === undefined) breaches.push(`slot ${command.slot} has a command that nobody sent`);
    else if (call.outcome === 'answered') {
      const { error, zxid, body } = command.outcome;
      const isSame = call.err === error && call.zxid === zxid && isEqual(call.replyBytes, body);
      if (!isSame) {
        const told = `error ${call.err}, expected zxid ${zxid} and error ${error}`;
        breaches.push(`${describe(call)} was answered with ${told}, or with another body`);
      }
    }
  }
  for (const call of history.answered) {
    const isWrite = !READS.includes(call.opcode) && call.opcode !== Op.sync;
    if (!isWrite || call.opcode === Op.addWatch || logged.has(callKey(call))) continue;
    if (!REFUSALS.includes(call.err)) breaches.push(`${describe(call)} is not in the log`);
  }
  return breaches;
}

/**
 * Every reply to a read is what the model holds at the zxid that the reply carries: each read sees
 * one state of the agreed history, as a whole.
 *
 * Source: the ordering of a ZooKeeper server's reads (Hunt et al., ATC 2010, section 2.3).
 */
export class ReadReplyChecker {
  readonly breaches: string[] = [];
  private readonly reads = new Map<number, Call[]>();

  private readonly addresses: ClientHistory['addresses'];

  constructor(history: ClientHistory) {
    this.addresses = history.addresses;
    for (const call of history.answered) {
      if (!READS.includes(call.opcode)) continue;
      const others = this.reads.get(call.zxid);
      if (others === undefined) this.reads.set(call.zxid, [call]);
      else others.push(call);
    }
  }

  /** The state at the model's zxid; commands that take no zxid leave znodes as they are. */
  visit(model: Model): void {
    for (const call of this.reads.get(model.zxid) ?? []) {
      const identities = [{ scheme: 'ip', id: this.addresses.get(call.client) ?? '' }];
      const rules = model.policy && new ModelPolicy(model.policy.document, identities);
      if (!isRight(call, model, rules)) {
        this.breaches.push(`${describe(call)} was answered with what the state then was not`);
      }
    }
    this.reads.delete(model.zxid);
  }

  /** Adds the reads whose zxid the log never had. */
  finish(): string[] {
    const rest = [...this.reads.values()].flat();
    const unknown = rest.map((call) => `${describe(call)} shows a state that never was`);
    return [...this.breaches, ...unknown];
  }
}

function isRight(call: Call, model: Model, rules: ModelPolicy | null): boolean {
  const { path } = call.request as { readonly path: string };
  const isAllowed = call.opcode === Op.getData ? rules?.may('r', path) : rules?.maySee(path);
  if (isAllowed === false) return call.err === Err.noAuth;
  if (model.guards.blocksRead(path)) return call.err === ERR_GUARDED;
  const node = model.nodes.get(path);
  if (node === undefined || call.err !== Err.ok) {
    return node === undefined && call.err === Err.noNode;
  }
  const stat = model.stat(path);
  writer.clear();
  switch (call.opcode) {
    case Op.exists:
      encodeRecord(writer, 'ExistsResponse', { stat });
      break;
    case Op.getData:
      writer.ustring(node.data);
      encodeRecord(writer, 'Stat', stat);
      break;
    case Op.listWithData:
    case Op.listRecursive:
      return isRightListing(call, model);
    default: {
      // Children come in any order.
      const { children } = call.reply as RecordOf<'GetChildren2Response'>;
      const names = [...node.children]
        .filter((child) => rules?.maySee(child) ?? true)
        .map((child) => child.slice(child.lastIndexOf('/') + 1));
      if (String([...(children ?? [])].sort()) !== String(names.sort())) return false;
      encodeRecord(writer, 'GetChildren2Response', { children, stat });
    }
  }
  return isEqual(call.replyBytes, writer.written());
}

/** A list of children has the oldest first, and a recursive listing the newest. */
function isRightListing(call: Call, model: Model): boolean {
  const { path, filter, limit } = call.request as { path: string; filter: number; limit: number };
  const childrenOf = (parent: string): string[] => [...model.node(parent).children].reverse();
  const paths = childrenOf(path);
  if (call.opcode === Op.listRecursive) {
    for (const each of paths) paths.push(...childrenOf(each));
    encodeRecord(writer, 'GetChildrenResponse', { children: paths.slice(0, limit) });
  } else {
    const hiddenBy = (child: string): number =>
      isEphemeral(model.node(child).owner) ? ListFilter.persistent : ListFilter.ephemeral;
    const shown = paths.filter((child) => filter !== hiddenBy(child)).reverse();
    encodeRecord(writer, 'ListWithDataResponse', {
      children: shown.map((child) => child.slice(path.length + 1)),
      stat: model.stat(path),
      stats: shown.map((child) => model.stat(child)),
      data: shown.map((child) => utf8Encode(model.node(child).data ?? '')),
    });
  }
  return isEqual(call.replyBytes, writer.written());
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && equalBytes(a, 0, b, 0, a.length);
}
