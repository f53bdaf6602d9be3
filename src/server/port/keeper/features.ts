import { bracketed } from '../../../common/base/format.ts';
import { utf8Decode, utf8Encode } from '../../../common/base/utf8.ts';
import { Err, STAT_BYTES } from '../../../common/protocol/constants.ts';
import {
  encodeKeeperFlags,
  KEEPER_API_VERSION,
  KeeperFlag,
  type KeeperFlagName,
  KeeperPath,
} from '../../../common/protocol/keeper.ts';
import { CommandFlag } from '../../../core/state/command.ts';
import type { Member } from '../../../core/state/membership.ts';
import type { Caller } from '../caller.ts';
import type { Services } from '../services.ts';

const DATA_LENGTH_AT = 52;
const CONFIG_NODE = utf8Encode('/zookeeper/config');
const PREFIX = utf8Encode('/keeper/');

/** Whether the server offers a feature now. */
export function hasFeature({ limits, replica }: Services, name: KeeperFlagName): boolean {
  if (!limits.keeperExtensions) return false;
  // ClickHouse would apply one limit to all requests, but a multiRead may be larger than a write.
  if (name === 'maxRequestSize') return false;
  return name !== 'createTtl' || (replica.flags & CommandFlag.extendedTypes) !== 0;
}

/** True if the path starts with `/keeper/`. Nearly every other path fails at its second byte. */
export function isKeeperPath(bytes: Uint8Array, from: number, to: number): boolean {
  if (to - from <= PREFIX.length) return false;
  for (let i = 1; i < PREFIX.length; i++) if (bytes[from + i] !== PREFIX[i]) return false;
  return bytes[from] === PREFIX[0];
}

/**
 * Completes a getData below `/keeper` that the tree answered with `code`. Only a missing znode is
 * answered from the server's features, so real znodes stay visible and the tree gains none.
 */
export function readKeeperNode(caller: Caller, path: Uint8Array, code: number): number {
  const { context, replies } = caller;
  if (!context.limits.keeperExtensions || (code !== Err.ok && code !== Err.noNode)) return code;
  const text = utf8Decode(path, 0, path.length);
  const data = dataOf(context, text);
  if (data === null) return code;
  if (text === KeeperPath.featureFlags || text === KeeperPath.apiVersion) {
    caller.hasReadKeeperFlags = true;
  }
  if (code === Err.ok) return code;
  if (text === KeeperPath.config && !mayReadConfig(caller)) return Err.noAuth;
  const { writer } = replies;
  writer.buffer(data);
  writer.raw(new Uint8Array(STAT_BYTES));
  writer.patchI32(writer.at - STAT_BYTES + DATA_LENGTH_AT, data.length);
  return Err.ok;
}

function dataOf(context: Services, path: string): Uint8Array | null {
  switch (path) {
    case KeeperPath.featureFlags: {
      const names = Object.keys(KeeperFlag) as KeeperFlagName[];
      const offered = names.filter((name) => hasFeature(context, name));
      return encodeKeeperFlags(offered.map((name) => KeeperFlag[name]));
    }
    case KeeperPath.apiVersion:
      return utf8Encode(String(KEEPER_API_VERSION));
    case KeeperPath.maxRequestSize:
      return utf8Encode(String(context.limits.frameBytesMax));
    case KeeperPath.config:
      return utf8Encode((context.state.membership?.members ?? []).map(serverLine).join('\n'));
    case KeeperPath.availabilityZone: {
      const zone = context.limits.availabilityZone;
      return zone === null ? null : utf8Encode(zone);
    }
    default:
      return null;
  }
}

/** Readiness scripts expect Keeper's default priority of 1. Quoll's priorities are not replicated. */
function serverLine({ id, addresses, role }: Member): string {
  const { host = '', quorumPort } = addresses[0] ?? {};
  return `server.${id}=${bracketed(host)}:${quorumPort};${role === 'observer' ? 'learner' : role};1`;
}

/** It shows the same servers as /zookeeper/config, so it has the same ACL. */
function mayReadConfig(caller: Caller): boolean {
  const { tree, acls } = caller.context.state;
  const row = tree.find(CONFIG_NODE, 0, CONFIG_NODE.length);
  return row !== 0 && caller.aclAllowsRead(acls.get(tree.acl(row)));
}
