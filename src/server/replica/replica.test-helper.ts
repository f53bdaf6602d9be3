import type { ReplicaOptions } from './options.ts';
import { NO_PEERS, type PeerPort } from './peer-port.ts';
import { Replica } from './replica.ts';
import { EventLoopTurn } from './turn.ts';

type Needed = 'serverId' | 'state' | 'paxos' | 'store' | 'clock' | 'sessionIds' | 'tickTimeMs';

/** Unless the arguments say otherwise, it has no peers, no limits and no listeners. */
export function testReplica(
  options: Pick<ReplicaOptions, Needed | 'onFatal'> & Partial<ReplicaOptions>,
  port: PeerPort = NO_PEERS,
): Replica {
  const replica = new Replica({
    isDynamic: false,
    hasPeers: port !== NO_PEERS,
    turn: new EventLoopTurn(options.clock),
    firstNumber: 0,
    messageNumberBase: 0,
    slowAppends: { thresholdMs: Number.POSITIVE_INFINITY, report: () => {} },
    flags: 0,
    heartbeatMs: 0,
    reconfigSyncMs: 0,
    syncLimitMs: Number.POSITIVE_INFINITY,
    conversionCommand: null,
    hasDiskSpace: () => true,
    onDispute: () => {},
    onCorruptEntries: () => {},
    onSoftQuota: () => {},
    onApplied: () => {},
    ...options,
  });
  replica.start({ port });
  return replica;
}
