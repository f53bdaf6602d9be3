import type { Anchor } from '../../common/base/anchor.ts';
import type { Prng } from '../../common/base/prng.ts';
import { testChain } from '../paxos/chain.test-helper.ts';
import type { BroadcastEntry } from './entry.ts';
import type { EventSchedule } from './events.test-helper.ts';
import type { GossipMemberRole, MemberId, Meta } from './member.ts';
import type { GossipEnvelope } from './messages.ts';
import type { GossipNetwork } from './network.test-helper.ts';
import type { GossipTuning } from './options.ts';
import type { MemberChange } from './output.ts';

export const TICK_MS = 50;

export interface Traffic {
  messages: number;
  bytes: number;
  /** Entries' bodies pushed, in copies and in bytes. */
  copies: number;
  copyBytes: number;
}

/** What a member needs of its surroundings. */
export interface World<Node> {
  readonly prng: Prng;
  readonly events: EventSchedule;
  readonly network: GossipNetwork;
  readonly now: number;
  readonly log: readonly BroadcastEntry[];
  /** Addresses. */
  readonly voters: readonly string[];
  readonly options: {
    readonly tuning?: Partial<GossipTuning>;
    readonly tellsStalls: boolean;
  };
  nodeOf(id: MemberId): Node | undefined;
  anchorAt(slot: number): Anchor;
  changed(observer: Node, change: MemberChange): void;
  delivered(node: Node, entry: BroadcastEntry): void;
  send(from: Node, envelope: GossipEnvelope): void;
}

export function hashOf(previous: Uint8Array, slot: number, body: Uint8Array): Uint8Array {
  return testChain(previous, slot, 0, 0, 0, body);
}

export function idOf(index: number): MemberId {
  return (index + 1).toString(16).padStart(32, '0');
}

export function metaOf(index: number, role: GossipMemberRole): Meta {
  return {
    role,
    serverId: role === 'voter' ? index + 1 : 0,
    address: `10.0.${index >> 8}.${index & 255}:2881`,
    bulkAddress: `10.0.${index >> 8}.${index & 255}:2888`,
    clientPort: 2181,
    version: '0.1.0',
    leader: 1,
    leaderRound: 1,
    load: 0,
    appliedSlot: 0,
    appliedZxid: 0,
  };
}
