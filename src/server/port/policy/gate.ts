// A tenant above its limit must be slowed down without failing its requests or ending its sessions.
// So the gate does not refuse a request that exceeds a rate: it holds the connection at that
// request, and a queue wakes it when there is a token, a free session, or a new share of the event
// loop's turn. Later requests wait behind it, which keeps their order.
//
// The client's pings wait there too, so `HeldRequests` renews the session meanwhile. A request is
// charged only once it has passed every limit. Apply knows nothing of these limits: each server
// enforces them for its own connections.

import { CHECKS, check } from '../../../common/base/check.ts';
import { TOKEN_BYTES } from '../../../common/base/limits.ts';
import { Op } from '../../../common/protocol/constants.ts';
import type { SubtreeLimit, WriteRules } from '../../../common/protocol/policy.ts';
import type { ApplyOutcome } from '../../../core/state/outcome.ts';
import type { Tenant } from '../../../core/state/policy/policy.ts';
import type { Caller, Meter } from '../caller.ts';
import { operationOf } from '../dispatch/opcodes.ts';
import type { ConnectionWait, TenantWait } from '../input/waits.ts';
import { WRITE_COST_BYTES } from '../output/send-queue.ts';
import type { HeldConnection, TenantAccount } from './accounts.ts';
import { GrowthGate } from './growth-gate.ts';
import { GrowthThrottle } from './growth-throttle.ts';
import { HeldRequests } from './held-requests.ts';
import { RateLimitQueue, type Waiter, type WaitQueue } from './queues.ts';
import { requestPath } from './request-path.ts';

/** Keeps a refused client from opening sessions in a tight loop, and lets an old session go. */
const SESSION_DELAY_MS = 1_000;
/**
 * How often a connection reports its delays. Recording each delay would cost more than its request.
 */
const REPORT_EVERY_MS = 1_000;
/** A session's opening and its closing are one write each. */
const SESSION_TOKENS = 2;
const NO_BODY = new DataView(new ArrayBuffer(0));

/** A request, whose body is `bytes[from, to)`. Only the start of a large one has arrived. */
interface Request {
  readonly opcode: number;
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
}

/** The frame stage of the connection. */
export interface HeldInput {
  /** When the last byte arrived. */
  readonly receivedMs: number;
  /** Handles the buffered requests now. */
  wake(): void;
  /** The same at the end of the turn. */
  waitForTurn(): void;
}

/**
 * Holds one connection's requests while its tenant is above a limit or has had its share of the
 * turn, and charges those that pass. Only connections under a policy have one.
 */
export class TenantGate implements Meter, Waiter, HeldConnection {
  account: TenantAccount;
  private readonly caller: Caller;
  private readonly input: HeldInput;
  private readonly heldRequests: HeldRequests;
  private hasSession: boolean;
  private refuseAtMs: number = Number.POSITIVE_INFINITY;
  private waitsFor: WaitQueue | 'session' | null = null;
  private heldMs = 0;
  /** The queue that has released it, and what it may still spend ahead of the other waiters. */
  private pass: WaitQueue | null = null;
  private passTokens = 0;
  /** What the admitted request pays from. */
  private rate: RateLimitQueue | null = null;
  private turnNumber = -1;
  /** Null until it writes under a policy with `slowFrom`. */
  private growth: GrowthGate | null = null;
  /** Its next write has had to wait for a throttle's allowance. */
  private isSlowed = false;
  /** The connection has opened its session, and has not yet paid its tenant for that. */
  private owesSession = false;
  /** Null unless the connection has opened a new session under a policy. */
  private openedAtMs: number | null = null;
  /** Who has opened the session, until its first request. */
  private silentSource: string | null = null;
  /** What it was last reported to wait for, and its delays since. */
  private reported: RateLimitQueue | GrowthThrottle | null = null;
  private reportedAtMs = 0;
  private reportedPath = '';
  private unreported = 0;

  /** A session that is older than the policy is admitted. */
  constructor(caller: Caller, input: HeldInput, tenant: Tenant) {
    this.caller = caller;
    this.input = input;
    this.heldRequests = new HeldRequests(caller);
    this.hasSession = caller.phase === 'ready';
    this.account = caller.context.accounts.of(tenant);
    this.count(1);
  }

  get isHolding(): boolean {
    return this.waitsFor !== null;
  }

  /** Moves to the tenant's account under a new policy. */
  follow(tenant: Tenant): void {
    this.close();
    this.account = this.caller.context.accounts.of(tenant);
    this.count(1);
  }

  /** The connection has closed, or the policy has changed. */
  close(): void {
    if (this.isHolding) {
      this.stopWaiting();
      this.input.waitForTurn();
    }
    this.pass = this.reported = null;
    this.count(-1);
    this.growth?.close();
    if (this.caller.phase === 'closed') this.chargeSilence();
  }

  /** The request that it holds, if any, will not run. */
  withdraw(): void {
    this.stopWaiting();
    this.isSlowed = false;
  }

  opening(timeoutMs: number): number {
    const { tenant, remoteAddress, nowMs, context } = this.caller;
    // A certificate tells a named tenant from the others at its address.
    this.silentSource = `${tenant?.name} ${remoteAddress}`;
    const delayMs = context.accounts.silentSessions.delayMs(this.silentSource, timeoutMs, nowMs);
    this.openedAtMs = nowMs + delayMs;
    return delayMs;
  }

  /** Null if the next request may run now. Otherwise the gate holds it, and wakes it later. */
  waitOf(opcode: number, bytes: Uint8Array, from: number, to: number): TenantWait | null {
    const { caller } = this;
    const { tenant } = caller;
    if (tenant !== this.account.tenant && tenant !== null) this.authenticated(tenant);
    const { kind } = operationOf(opcode);
    const { account } = this;
    if (!this.hasSession && kind !== 'auth' && !this.admitsSession(opcode))
      return this.hold('session', 'tenant-sessions');
    const mustPay = this.owesSession && kind !== 'auth' && !isFree(opcode);
    const unpaid = mustPay ? this.paySession(kind, { opcode, bytes, from, to }) : null;
    if (unpaid !== null) return this.hold(unpaid, 'tenant-rate');
    const rate = kind === 'write' ? account.writes : account.reads;
    this.rate = rate === null || kind === 'auth' || isFree(opcode) ? null : rate;
    if (this.rate !== null) {
      // It also skips the turn's queue, or it could pass from the end of one queue to the other's.
      if (this.pass === this.rate) return null;
      if (!this.hasToken(this.rate) && this.delays(this.rate, { opcode, bytes, from, to }))
        return this.hold(this.rate, 'tenant-rate');
    }
    if (caller.context.accounts.connectedCount < 2) return null;
    const { fairShare } = account;
    const isBehind = fairShare.waiters.size > 0 && this.pass !== fairShare;
    return isBehind || fairShare.isUsedUp ? this.hold(fairShare, 'tenant-turn') : null;
  }

  /** For a request that `waitOf` has passed, whose body is `bytes[from, to)`. */
  growthWaitOf(opcode: number, bytes: Uint8Array, from: number, to: number): ConnectionWait | null {
    const { caller } = this;
    if (this.growth === null && caller.context.accounts.throttles.isEmpty) return null;
    if (operationOf(opcode).kind !== 'write' || caller.attachment === null) return null;
    this.growth ??= new GrowthGate(caller, this.openedAtMs);
    const throttled = this.growth.examine(opcode, bytes, from, to);
    // The estimate is exact only after the connection's earlier writes, whose replies wake it.
    if (throttled?.throttle.isDryRun === false && caller.pending.count > 0)
      return 'earlier-requests';
    if (throttled?.isSlowed) {
      const count = Number(!this.isSlowed);
      throttled.throttle.delayedRequests += count;
      this.report(throttled.throttle, count, { opcode, bytes, from, to });
    }
    if (throttled === null || throttled.throttle.isDryRun) {
      this.isSlowed = false;
      return null;
    }
    this.isSlowed ||= throttled.isSlowed;
    throttled.throttle.setRank(this, throttled.rank);
    return this.hold(throttled.throttle, 'tenant-growth');
  }

  withDelays(rules: WriteRules): WriteRules {
    const { caller } = this;
    const { tenant, context } = caller;
    if (tenant === null || tenant.isOperator) return rules;
    const growth = this.growth ?? new GrowthGate(caller, this.openedAtMs);
    const withAllowances = (limit: SubtreeLimit): SubtreeLimit => {
      const throttles = context.accounts.throttles.of(limit.path);
      const entries = throttles.map((throttle) => [
        throttle.resource,
        growth.allowanceOf(throttle),
      ]);
      return throttles.length === 0 ? limit : { ...limit, allowances: Object.fromEntries(entries) };
    };
    const enforced = (rate: number): number | undefined =>
      Number.isFinite(rate) && !tenant.isDryRun ? rate : undefined;
    const rates = {
      readsPerSecond: enforced(tenant.readsPerSecond),
      writesPerSecond: enforced(tenant.writesPerSecond),
    };
    return { ...rules, limits: rules.limits.map(withAllowances), rates };
  }

  submitted(): void {
    this.growth?.submitted();
  }

  applied(outcome: ApplyOutcome): void {
    this.growth?.applied(outcome);
  }

  /** Charges the admitted request, before it runs. */
  chargeRequest(bytes: number): void {
    const { rate } = this;
    if (rate === null) return;
    if (this.pass === rate) rate.delayedRequests++;
    if (this.owesSession) this.chargeSession(rate);
    this.spend(rate, 1 + Math.floor(bytes / TOKEN_BYTES));
  }

  /** Charges work, in bytes, to the tenant's share of the turn. */
  chargeWork(bytes: number): void {
    const { number } = this.caller.context.replica.turn;
    // Many connections with one request each cost mostly system calls.
    this.account.fairShare.spend(number === this.turnNumber ? bytes : bytes + WRITE_COST_BYTES);
    this.turnNumber = number;
  }

  charge(kind: 'reads' | 'writes', tokens: number): void {
    const rate = this.account[kind];
    if (rate !== null) this.spend(rate, tokens);
  }

  /** The frame stage charges the work of encoding. A shared body costs only its sending. */
  chargeReply(kind: 'reads' | 'writes', bytes: number, sharedBytes: number): void {
    this.charge(kind, Math.floor((bytes + sharedBytes) / TOKEN_BYTES));
    this.account.fairShare.spend(sharedBytes >>> 1);
  }

  /** Whether the held connection, with so much input in a buffer of this size, may read more. */
  mayReadAhead(bytes: number, bufferBytes: number): boolean {
    const { account, heldRequests } = this;
    heldRequests.count(account, bufferBytes);
    return heldRequests.mayGrow(account, bytes, this.waitsFor === account.fairShare);
  }

  release(queue: WaitQueue | null, tokens: number): void {
    if (CHECKS) check(this.waitsFor === (queue ?? 'session'), 'only its queue releases a waiter');
    this.stopWaiting();
    this.pass = queue;
    this.passTokens = tokens;
    this.input.wake();
    // A connection that back-pressure has stopped keeps its place for one request.
    if (this.passTokens < tokens || queue === this.account.fairShare) this.pass = null;
    this.passTokens = 1;
  }

  sweep(nowMs: number, stalledMs: number): void {
    const { account, waitsFor } = this;
    if (waitsFor === null || this.caller.phase !== 'ready') return;
    if (waitsFor instanceof RateLimitQueue || (waitsFor instanceof GrowthThrottle && this.isSlowed))
      this.report(waitsFor, 0, null);
    if (waitsFor === 'session' && account.sessions < account.tenant.sessions) this.release(null, 0);
    else if (waitsFor === 'session' && nowMs >= this.refuseAtMs) this.endSession();
    else this.heldRequests.keepAlive(account, nowMs, stalledMs, this.input.receivedMs);
  }

  private count(sign: 1 | -1): void {
    const { account, caller } = this;
    const { pending } = caller;
    if (this.hasSession) account.addSessions(sign);
    account.watches += sign * caller.watched.size;
    account.addPending(sign * pending.count, sign * pending.writeBytes);
    caller.account = pending.account = sign === 1 ? account : null;
  }

  /** Its session is new to the tenant, or a request before the auth would evade the limit. */
  private authenticated(tenant: Tenant): void {
    this.close();
    this.hasSession = false;
    this.account = this.caller.context.accounts.of(tenant);
    this.count(1);
  }

  /** Most clients authenticate after their session has opened, so it counts from its first use. */
  private admitsSession(opcode: number): boolean {
    const { account, caller } = this;
    const { tenant } = account;
    // Refusing a resumed session would let a failover expire it.
    const isResumed = (caller.attachment?.generation ?? 1) > 1;
    if (opcode === Op.closeSession || (opcode === Op.ping && !isResumed)) return true;
    if (!isResumed && account.sessions >= tenant.sessions) {
      if (!tenant.isDryRun) {
        this.refuseAtMs = Math.min(this.refuseAtMs, caller.nowMs + SESSION_DELAY_MS);
        return false;
      }
      caller.context.policyMonitor.overLimit(tenant, 'sessions', caller);
    }
    this.hasSession = true;
    this.owesSession = caller.attachment?.generation === 1;
    this.refuseAtMs = Number.POSITIVE_INFINITY;
    account.addSessions(1);
    return true;
  }

  /**
   * The first request of a new session waits for the write rate, whatever its kind. A write does so
   * anyway, and pays for the session with its own tokens. Returns the rate to wait for, or null.
   */
  private paySession(kind: string, request: Request): RateLimitQueue | null {
    const { writes } = this.account;
    if (writes !== null && kind === 'write') return null;
    const lacksToken = writes !== null && this.pass !== writes && !this.hasToken(writes);
    if (lacksToken && this.delays(writes, request)) return writes;
    if (writes !== null && this.pass === writes) writes.delayedRequests++;
    this.chargeSession(writes);
    return null;
  }

  private chargeSession(writes: RateLimitQueue | null): void {
    this.owesSession = false;
    this.silentSource = null;
    if (writes !== null) this.spend(writes, SESSION_TOKENS);
  }

  /** A flood of such sessions must not put the tenant in a debt that outlasts it. */
  private chargeSilence(): void {
    const { tenant, context } = this.caller;
    if (this.silentSource === null || tenant === null) return;
    const { writes } = context.accounts.of(tenant);
    if (writes === null) return;
    const nowMs = context.accounts.clock.monotonicMs();
    // A client that has given up waiting got no session, and must not prolong the delay.
    if (nowMs < (this.openedAtMs ?? 0)) return;
    if (writes.bucket.hasToken(nowMs)) writes.bucket.spend(SESSION_TOKENS);
    if (!tenant.isDryRun) context.accounts.silentSessions.ended(this.silentSource, nowMs);
  }

  private endSession(): void {
    const { caller } = this;
    const { attachment, context, identities } = caller;
    context.policyMonitor.overLimit(this.account.tenant, 'sessions', caller);
    if (attachment !== null && context.attachable())
      context.replica.commands.write(attachment, Op.closeSession, 0, identities, NO_BODY, 0, 0);
    caller.close('tenant-sessions');
  }

  private hasToken(rate: RateLimitQueue): boolean {
    return rate.bucket.hasToken(this.caller.nowMs) && rate.waiters.size === 0;
  }

  /** Reports a request that has no token. False in a dry run. */
  private delays(rate: RateLimitQueue, request: Request): boolean {
    const { tenant } = this.account;
    this.report(rate, 1, request);
    if (tenant.isDryRun) rate.delayedRequests++;
    return !tenant.isDryRun;
  }

  /** `count` more requests wait for the limit. Without a request, the last path is repeated. */
  private report(
    limit: RateLimitQueue | GrowthThrottle,
    count: number,
    request: Request | null,
  ): void {
    const { accounts, policyMonitor } = this.caller.context;
    const nowMs = accounts.clock.monotonicMs();
    this.unreported += count;
    if (limit === this.reported && nowMs - this.reportedAtMs < REPORT_EVERY_MS) return;
    const { name: tenant, isDryRun } = this.account.tenant;
    const what =
      limit instanceof GrowthThrottle
        ? ({ tenant, entry: limit.entry, reason: 'slowFrom', isDryRun: limit.isDryRun } as const)
        : { tenant, entry: tenant, reason: limit.name, isDryRun };
    if (request !== null) {
      const body = request.bytes.subarray(request.from, request.to);
      this.reportedPath = requestPath(
        request.opcode,
        body,
        limit instanceof GrowthThrottle ? limit.entry : '/',
      );
    }
    policyMonitor.delayed({ ...what, path: this.reportedPath }, this.caller, this.unreported);
    this.reported = limit;
    this.reportedAtMs = nowMs;
    this.unreported = 0;
  }

  private spend(rate: RateLimitQueue, tokens: number): void {
    const { bucket } = rate;
    if (!this.account.tenant.isDryRun) bucket.spend(tokens);
    else bucket.spendIfCovered(tokens);
    if (this.pass !== rate) return;
    this.passTokens -= tokens;
    if (this.passTokens <= 0) this.pass = null;
  }

  private hold(what: WaitQueue | 'session', wait: TenantWait): TenantWait {
    const { nowMs, context } = this.caller;
    if (CHECKS) {
      check(!this.isHolding, 'a connection waits in one queue');
      const isDryRun =
        what instanceof GrowthThrottle ? what.isDryRun : this.account.tenant.isDryRun;
      check(!isDryRun || what === this.account.fairShare, 'a dry run holds no request');
    }
    this.waitsFor = what;
    this.heldMs = nowMs;
    context.accounts.hold(this);
    if (what !== 'session') what.add(this);
    return wait;
  }

  private stopWaiting(): void {
    const { waitsFor } = this;
    if (waitsFor === null) return;
    const { accounts } = this.caller.context;
    this.waitsFor = null;
    this.heldRequests.count(this.account, 0);
    accounts.held.delete(this);
    if (waitsFor !== 'session') waitsFor.waiters.delete(this);
    if (waitsFor instanceof RateLimitQueue || (waitsFor instanceof GrowthThrottle && this.isSlowed))
      waitsFor.delayMs += accounts.clock.monotonicMs() - this.heldMs;
  }
}

/** What a client needs to keep, restore or end its session costs no token. */
function isFree(opcode: number): boolean {
  return (
    opcode === Op.ping ||
    opcode === Op.setWatches ||
    opcode === Op.setWatches2 ||
    opcode === Op.closeSession
  );
}
