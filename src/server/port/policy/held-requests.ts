import { BACKLOG_BYTES_MAX, BACKLOG_BYTES_MIN } from '../../../common/base/limits.ts';
import type { Caller } from '../caller.ts';
import type { TenantAccount } from './accounts.ts';

/** The requests of a held connection. Its pings wait among them, so this renews its session. */
export class HeldRequests {
  private readonly caller: Caller;
  private countedBytes = 0;

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** Records the size of its buffer. */
  count(account: TenantAccount, bufferBytes: number): void {
    account.backlogBytes += bufferBytes - this.countedBytes;
    this.countedBytes = bufferBytes;
  }

  /** Whether a connection with so much unhandled input may read more. */
  mayGrow(account: TenantAccount, bytes: number, isWaitShort: boolean): boolean {
    if (bytes < BACKLOG_BYTES_MIN) return true;
    if (isWaitShort || bytes >= BACKLOG_BYTES_MAX) return false;
    const { accounts, limits } = this.caller.context;
    return account.backlogBytes * accounts.connectedCount < limits.memory.pendingWriteBytes;
  }

  /** Renews the session, or closes the connection a timeout after the last arrival. */
  keepAlive({ tenant }: TenantAccount, nowMs: number, stalledMs: number, receivedMs: number): void {
    const { caller } = this;
    const { attachment, context } = caller;
    const isAlive =
      attachment === null
        ? nowMs - receivedMs < (caller.readOnlySession?.timeoutMs ?? 0)
        : context.replica.leases.keepAlive(attachment, nowMs, stalledMs);
    if (isAlive) return;
    context.policyMonitor.backlogsDropped++;
    caller.close('tenant-backlog', { tenant: tenant.name }, tenant.name);
  }
}
