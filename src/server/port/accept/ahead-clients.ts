// A client that has seen a later zxid than this server must not read here. Usually the server is a
// moment behind the one that the client has left, and the next attempt succeeds. But if the whole
// ensemble has lost its data, the client is refused for ever, and only its restart helps.
//
// A read barrier tells the two apart: once it has passed, this server has applied everything that
// any server can have shown to the client.

import type { LogFields } from '../../../common/io/logger.ts';
import { type Condition, conditionIf } from '../../health/service-state.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { Replica } from '../../replica/replica.ts';

/** Clients try again within a minute, so the note lasts for as long as one of them is refused. */
const NOTED_MS = 120_000;

/** What `AheadClients` needs of a connection. */
interface Client {
  readonly remoteAddress: string;
  close(code: RefusalCode, fields: LogFields): void;
}

/** Refuses the clients that have seen a later zxid, and warns if the ensemble is behind them. */
export class AheadClients {
  private readonly replica: Replica;
  private readonly refusalLog: RefusalLog;
  /** One barrier at a time is enough, because refused clients try again. */
  private isChecking = false;
  /** When a client was last found to be ahead of the ensemble. */
  private foundAtMs = Number.NEGATIVE_INFINITY;

  constructor(replica: Replica, refusalLog: RefusalLog) {
    this.replica = replica;
    this.refusalLog = refusalLog;
  }

  get conditions(): Condition[] {
    const ageMs = this.replica.clock.monotonicMs() - this.foundAtMs;
    return conditionIf(ageMs < NOTED_MS, 'client-ahead');
  }

  refuse(client: Client, clientZxid: number): void {
    const { replica } = this;
    const { remoteAddress } = client;
    const { isAlone } = replica.paxos.status;
    client.close(isAlone ? 'client-ahead' : 'server-behind', {
      clientZxid,
      zxid: replica.state.zxid,
    });
    if (isAlone) this.foundAtMs = replica.clock.monotonicMs();
    if (isAlone || this.isChecking || !replica.hasLeader) return;
    this.isChecking = true;
    replica.requestBarrier({ onBarrier: () => this.judge(remoteAddress, clientZxid) }, 0);
  }

  private judge(from: string, clientZxid: number): void {
    const { zxid } = this.replica.state;
    this.isChecking = false;
    if (clientZxid <= zxid) return;
    this.foundAtMs = this.replica.clock.monotonicMs();
    this.refusalLog.note('client-ahead', from, { clientZxid, zxid });
  }
}
