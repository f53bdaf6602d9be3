import type { Peer } from '../../../common/io/network.ts';
import type { GossipAgent } from '../../cluster/gossip/agent.ts';
import { parseAddress } from '../../cluster/transport/address.ts';
import { originOf } from '../../cluster/transport/origin.ts';
import type { RpcResult } from '../../cluster/transport/peer-rpc-client.ts';
import { gossipMembers } from '../gossip-status.ts';
import type { Coverage } from './report.ts';

/** An ensemble may have thousands of dynamic observers. */
const ASKED_MAX = 32;

/** Each server knows only its own clients, so a member asks the others for an operator. */
export interface ClientActivityRpc {
  /** The ids of the other members. */
  members(): number[];
  /** The servers that this one may ask. Null on a dynamic observer, which no server answers. */
  readonly askable: {
    /** The address at which this server is connected to a member. */
    addressOf(serverId: number): Peer | undefined;
    /** The identities of the dynamic observers that are connected to it, in hexadecimal. */
    observers(): string[];
  } | null;
  /** The question and the answer travel as JSON. */
  ask(toServerId: number, at: Peer | null, question: unknown): Promise<RpcResult<unknown>>;
}

export interface PollReply<T> {
  readonly result: T;
  /** The dynamic observers of the server that answers. Gossip does not know all of them. */
  readonly observers: readonly string[];
}

export interface Poll<T> extends Coverage {
  /** This server's comes first. */
  readonly answers: readonly { readonly server: string; readonly result: T }[];
}

/** Asks the members and the dynamic observers. `own` is this server's answer. */
export async function pollServers<T>(
  self: { readonly serverId: number; readonly own: Promise<PollReply<T>> },
  rpc: ClientActivityRpc | null,
  gossip: GossipAgent | null,
  question: unknown,
): Promise<Poll<T>> {
  const askable = rpc?.askable ?? null;
  const members = (rpc?.members() ?? []).map((serverId) => ({
    name: String(serverId),
    serverId,
    address: askable?.addressOf(serverId) ?? null,
  }));
  const observers = gossipMembers(gossip)
    .filter(({ meta, status }) => meta?.serverId === 0 && ['alive', 'suspect'].includes(status))
    .map(({ id, meta }) => ({
      name: observerName(id),
      serverId: originOf(id),
      address: askable && parseAddress(meta?.bulkAddress ?? ''),
    }));
  const peers = [...members, ...observers].filter(({ serverId }) => serverId !== self.serverId);
  const asked = peers.slice(0, ASKED_MAX).map(async ({ name, serverId, address }) => {
    const answer = await rpc?.ask(serverId, address, question);
    return answer?.kind === 'reply' ? [{ server: name, ...(answer.reply as PollReply<T>) }] : [];
  });
  const own = self.own.then((reply) => [{ server: String(self.serverId), ...reply }]);
  const answers = (await Promise.all([own, ...asked])).flat();
  const missing = new Set([
    ...peers.map(({ name }) => name),
    ...answers.flatMap((answer) => answer.observers.map(observerName)),
  ]);
  for (const { server } of answers) missing.delete(server);
  return { answers, servers: answers.length, missing: [...missing] };
}

function observerName(identity: string): string {
  return `observer-${identity.slice(0, 8)}`;
}
