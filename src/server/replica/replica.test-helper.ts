import type { ReplicaOptions } from './options.ts';
import { NO_PEERS } from './peer-port.ts';
import { Replica } from './replica.ts';
import { EventLoopTurn } from './turn.ts';

type Needed = 'serverId' | 'state' | 'paxos' | 'store' | 'clock' | 'sessionIds' | 'tickTimeMs';

/** Unless the options say otherwise, it has no peers, no limits and no listeners. */
export function testReplica(
  options: Pick<ReplicaOptions, Needed | 'onFatal'> & Partial<ReplicaOptions>,
): Replica {
  const replica = new Replica({
    isDynamic: false,
    hasPeers: false,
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
  replica.start({ port: NO_PEERS });
  return replica;
}
