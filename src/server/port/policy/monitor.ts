import type { Clock } from '../../../common/io/clock.ts';
import { CURRENT_MS, type DelayReason, isDelay } from '../../../common/protocol/use.ts';
import type { Identities } from '../../../core/state/identities.ts';
import type { Policy, Tenant } from '../../../core/state/policy/policy.ts';
import type { PolicyRefusal } from '../../../core/state/policy/refusal.ts';
import type { RefusalLog } from '../../refusals/log.ts';
import type { RefusalCode } from '../../refusals/reasons.ts';
import type { SessionId } from '../../replica/sessions/session-ids.ts';
import { identityText } from '../auth/auth.ts';
import { sessionText } from '../session-text.ts';
import { type ClientUseRecord, type Restricted, SubtreeUseRecorder } from './use-record.ts';

/** Each is a series of the metrics. */
const CURRENT_MAX = 1_000;

export interface RefusalCount extends Pick<PolicyRefusal, 'entry' | 'reason' | 'isDryRun'> {
  count: number;
}

/** An entry that has refused or delayed a tenant within `CURRENT_MS`. */
export type Current = Pick<Restricted, 'tenant' | 'entry' | 'reason' | 'isDryRun'>;

/** What the monitor reads of a connection. */
export interface Subject {
  readonly remoteAddress: string;
  readonly identities: Identities;
  readonly attachment: SessionId | null;
  openUse(): ClientUseRecord | null;
}

/** Counts, records and logs what the tenant policy does to one server's clients. */
export class PolicyMonitor {
  refusedCount = 0;
  dryRunCount = 0;
  /** Connections that were closed because they were held for too long. */
  backlogsDropped = 0;
  readonly record: SubtreeUseRecorder;
  private readonly log: RefusalLog;
  private readonly counts = new Map<string, RefusalCount>();
  private readonly latest = new Map<string, { what: Current; at: number }>();
  private forgottenAt = 0;

  constructor(log: RefusalLog, clock: Clock) {
    this.log = log;
    this.record = new SubtreeUseRecorder(clock);
  }

  get refusals(): Iterable<RefusalCount> {
    return this.counts.values();
  }

  get current(): Current[] {
    return [...this.latest.values()].filter(({ at }) => this.isCurrent(at)).map(({ what }) => what);
  }

  refused(refusal: PolicyRefusal, from: Subject): void {
    const { entry, reason, isDryRun } = refusal;
    const key = `${reason} ${isDryRun} ${entry}`;
    const counted = this.counts.get(key) ?? { entry, reason, isDryRun, count: 0 };
    if (counted.count++ === 0) this.counts.set(key, counted);
    if (isDryRun) this.dryRunCount++;
    else this.refusedCount++;
    this.note(refusal, from, 1);
  }

  overLimit(tenant: Tenant, reason: 'sessions' | 'watches', from: Subject, path = ''): void {
    const { name, isDryRun } = tenant;
    this.refused({ tenant: name, entry: name, reason, isDryRun, path }, from);
  }

  /** `count` requests have begun to wait since the last call for this connection. */
  delayed(what: Restricted & { reason: DelayReason }, from: Subject, count: number): void {
    this.note(what, from, count);
  }

  forgetEntriesExcept(policy: Policy | null): void {
    const names = policy?.tenants.map(({ name }) => name) ?? [];
    const entries = new Set(['/', ...(policy?.entries ?? []), ...names]);
    for (const [key, { entry }] of this.counts) if (!entries.has(entry)) this.counts.delete(key);
    // The new policy may have cured them. Those that go on are noted again.
    this.latest.clear();
  }

  private isCurrent(at: number): boolean {
    return at >= this.record.second - CURRENT_MS / 1_000;
  }

  /** At most once a second, so that a flood of refusals stays cheap. */
  private forgetOld(): void {
    if (this.forgottenAt === this.record.second) return;
    this.forgottenAt = this.record.second;
    for (const [key, { at }] of this.latest) if (!this.isCurrent(at)) this.latest.delete(key);
  }

  private note(what: Restricted, from: Subject, count: number): void {
    const { attachment, identities, remoteAddress } = from;
    const use = from.openUse();
    const { tenant, entry, reason, isDryRun, path } = what;
    const key = `${tenant} ${reason} ${isDryRun} ${entry}`;
    this.forgetOld();
    if (this.latest.size < CURRENT_MAX || this.latest.has(key))
      this.latest.set(key, { what, at: this.record.second });
    const session = attachment === null ? undefined : sessionText(attachment);
    // One queue delays a client's requests to all paths, so they share an entry.
    const row = isDelay(reason) ? key : `${key} ${topOf(path)}`;
    if (use !== null) this.record.restricted(use, { ...what, session }, row, count);
    const identity = use?.identity ?? identityText(identities);
    const fields = isDelay(reason)
      ? { identity, tenant, entry, limit: reason }
      : { identity, tenant, entry, reason, path };
    this.log.note(codeOf(what), remoteAddress, fields, key, identity);
  }
}

function codeOf({ reason, isDryRun }: Restricted): RefusalCode {
  if (reason === 'slowFrom') return isDryRun ? 'tenant-dry-run-slowed' : 'tenant-slowed';
  if (isDelay(reason)) return isDryRun ? 'tenant-dry-run-delayed' : 'tenant-delayed';
  return isDryRun ? 'tenant-dry-run' : 'tenant-refused';
}

function topOf(path: string): string {
  const end = path.indexOf('/', 1);
  return end < 0 ? path : path.slice(0, end);
}
