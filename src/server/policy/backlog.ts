import { BACKLOG_BYTES_MAX, BACKLOG_BYTES_MIN } from '../../base/limits.ts';
import type { Caller } from '../caller.ts';
import type { Account } from './accounts.ts';

const DROPPED =
  "connection closed: its requests waited for the tenant's limit for a session timeout; send fewer, or raise the limit";
const NEVER = Number.POSITIVE_INFINITY;

/** The requests of a held connection. Its pings wait among them, so this renews its session. */
export class Backlog {
  private readonly caller: Caller;
  /** The later of the last arrival and the start of the backlog. */
  private heardMs = NEVER;
  private countedBytes = 0;

  constructor(caller: Caller) {
    this.caller = caller;
  }

  /** The connection is held. A backlog lasts through the releases in between. */
  begin(nowMs: number): void {
    if (this.heardMs === NEVER) this.heardMs = nowMs;
  }

  arrived(isHeld: boolean): void {
    this.heardMs = isHeld ? this.caller.nowMs : NEVER;
  }

  /** Records the size of its buffer. */
  count(account: Account, bufferBytes: number): void {
    account.backlogBytes += bufferBytes - this.countedBytes;
    this.countedBytes = bufferBytes;
  }

  /** Whether a connection with so much unhandled input may read more. */
  mayGrow(account: Account, bytes: number, isWaitShort: boolean): boolean {
    if (bytes < BACKLOG_BYTES_MIN) return true;
    if (isWaitShort || bytes >= BACKLOG_BYTES_MAX) return false;
    const { accounts, limits } = this.caller.context;
    return account.backlogBytes * accounts.connectedCount < limits.memory.pendingWriteBytes;
  }

  /**
   * Renews the session, or closes the connection a timeout after the last arrival. A waiting C
   * client sends nothing, so silence alone does not show that the client is dead.
   */
  keepAlive({ tenant }: Account, nowMs: number, stalledMs: number): void {
    const { caller } = this;
    const { attachment, context } = caller;
    const session = attachment ?? caller.readOnlySession;
    if (session === null) return;
    this.heardMs += stalledMs;
    if (nowMs - this.heardMs >= session.timeoutMs) {
      context.policyMonitor.backlogsDropped++;
      context.refusals.log(DROPPED, caller.remoteAddress, { tenant: tenant.name }, tenant.name);
      caller.close();
      return;
    }
    if (attachment !== null) {
      if (!context.replica.freshness.mayAnswer(attachment, nowMs)) return;
      attachment.lease.heardMs = attachment.usedMs = nowMs;
    }
  }
}
