import { equalBytes } from '../../../common/base/bytes.ts';
import type { Reader } from '../../../common/base/reader.ts';
import { utf8Encode } from '../../../common/base/utf8.ts';
import { Err, Perm } from '../../../common/protocol/constants.ts';
import { EXACT_PATH, type ExactAnnouncement } from '../../../common/protocol/exact.ts';
import { CommandFlag } from '../../../core/state/command.ts';
import { SEE } from '../../../core/state/policy/trie-node.ts';
import type { Caller } from '../caller.ts';

const ANNOUNCEMENT = utf8Encode(EXACT_PATH);
const STAT = new Uint8Array(68);
const DATA_LENGTH_AT = 52;

/** Answers a getData that asks for the extension. Like `announceChanges`, it hides a real znode. */
export function announceExact(caller: Caller, path: Uint8Array, from: number, to: number): boolean {
  const { length } = ANNOUNCEMENT;
  if (to - from !== length || !equalBytes(path, from, ANNOUNCEMENT, 0, length)) return false;
  writeAnnouncement(caller);
  return true;
}

/** Apart from the test of the path, or every getData would allocate the scope of its closures. */
function writeAnnouncement(caller: Caller): void {
  const { state } = caller.context;
  const { tree, acls } = state;
  // A name is shown only to a client that may read that znode, or the one above it. The local
  // user can read the whole tree from the data directory.
  const guards = state.guards.filter((guard) => {
    const { tenant } = caller;
    if (caller.identities.isLocal) return true;
    if (tenant !== null && !tenant.policy.trie.of(guard.path).allows(tenant, SEE)) return false;
    return [guard.path, guard.path.slice(0, guard.path.lastIndexOf('/'))].some((one) => {
      const bytes = utf8Encode(one);
      const acl = acls.get(tree.acl(tree.findNearest(bytes, 0, bytes.length)));
      return state.permits(acl, Perm.read, caller.identities, caller.flags);
    });
  });
  const announcement: ExactAnnouncement = {
    writes: true,
    guards,
    enforcesQuota: (caller.flags & CommandFlag.enforceQuota) !== 0,
  };
  const data = utf8Encode(JSON.stringify(announcement));
  const { writer } = caller.replies;
  writer.buffer(data);
  writer.raw(STAT);
  writer.patchI32(writer.at - STAT.length + DATA_LENGTH_AT, data.length);
}

export function readExact(caller: Caller, reader: Reader): number {
  const from = reader.span();
  const { length, bytes } = reader;
  const withChildren = reader.bool();
  if (length < 0) return Err.marshallingError;
  const { context, replies } = caller;
  const path = bytes.subarray(from, from + length);
  return context.state.query.getExact(path, withChildren, caller, replies.writer, replies);
}
