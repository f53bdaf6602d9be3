import { nameOf, parentPath } from '../../base/path.ts';
import { onAbort } from '../../client/abort.ts';
import type { Client } from '../../client/client.ts';
import type { CallOptions } from '../../client/engine.ts';
import { inspectAsJson } from '../../client/inspect.ts';
import { warnOfRetry } from '../../client/warnings.ts';
import { unlessAborted } from '../../client/within.ts';
import type { Subscription } from '../caches/subscription.ts';
import { copyOf } from '../common/copies.ts';
import { awaitCleanup, tooLate, withinLimits } from '../common/deadline.ts';
import { recipeOptions } from '../common/options.ts';
import { singleFlight } from '../common/single-flight.ts';
import { checkPeriodically, type HealthCheck } from './health-check.ts';
import type { ServiceInstance } from './service-instance.ts';
import type { InstanceRecord, Publication } from './service-layout.ts';

/** An update that has been passed to the publication. */
interface Update {
  /** Counts the registration's updates. */
  readonly serial: number;
  /** Withdraws the update, unless it is already being written. */
  readonly withdrawal: AbortController;
}

/** This process, as an instance of a service. */
export class Registration<P> implements AsyncDisposable {
  private readonly zk: Client;
  private readonly publication: Publication;
  /** The subscription of the service that it is registered with. */
  private readonly service: Subscription;
  private wanted: InstanceRecord<P>;
  /** The newest record that a server has accepted. */
  private accepted: InstanceRecord<P>;
  private isHealthy: boolean;
  private stopChecks: () => void = () => {};
  private updates = 0;
  /** The newest update whose caller has stopped waiting. */
  private abandoned: Update | null = null;
  /** Ends the wait for the last change of health. */
  private healthWait: AbortController | null = null;
  private readonly closeOnce = singleFlight(async () => {
    await this.publication.close();
    await this.service.removed(this.publication.path);
  });

  constructor(
    zk: Client,
    publication: Publication,
    record: InstanceRecord<P>,
    isHealthy: boolean,
    service: Subscription,
  ) {
    this.zk = zk;
    this.service = service;
    this.publication = publication;
    this.wanted = record;
    this.accepted = record;
    this.isHealthy = isHealthy;
  }

  /** The instance's key in the service. In Dubbo's layout it changes with the payload. */
  get id(): string {
    return nameOf(this.publication.path);
  }

  /**
   * Publishes a new payload, or enables or disables the instance. If the server rejects the change,
   * for example because the payload is too large, this throws and the instance stays as it was.
   * Otherwise the local service shows the change when the promise resolves.
   */
  update(
    change: Partial<Pick<ServiceInstance<P>, 'payload' | 'isEnabled'>>,
    options: CallOptions = {},
  ): Promise<void> {
    const late = (): Error => tooLate(this.zk, 'update', this.publication.path);
    return withinLimits(this.zk, options, late, async (signal) => {
      const checked = recipeOptions('Registration.update', change, ['payload', 'isEnabled']);
      const isEnabled = checked.isEnabled ?? this.wanted.isEnabled;
      const before = this.publication.path;
      const record = { ...this.wanted, ...copyOf({ ...change }), isEnabled };
      const update = { serial: ++this.updates, withdrawal: new AbortController() };
      const stopListening = onAbort(signal, () => this.abandon(update));
      await unlessAborted(
        this.publish(record, update.withdrawal.signal).finally(stopListening),
        signal,
      );
      // In Dubbo's layout an update replaces the znode.
      for (const path of new Set([before, this.publication.path])) {
        await this.service.reread(path, { signal });
      }
    });
  }

  /** Removes the instance from the registry. */
  close(options?: CallOptions): Promise<void> {
    this.stopChecks();
    return awaitCleanup(this.zk, 'close', this.publication.path, this.closeOnce(), options);
  }

  toJSON(): object {
    return { path: this.publication.path, ...this.accepted };
  }

  static {
    inspectAsJson(Registration);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** For `register`. The checks end with the client, so that their timer lets the process exit. */
  watchHealth(check: HealthCheck, everyMs: number): void {
    if (this.zk.state === 'closed') return;
    const stopTimer = checkPeriodically(this.zk, check, everyMs, (is) => this.setHealth(is));
    const stopListening = this.zk.onState(({ state }) => {
      if (state === 'closed') this.stopChecks();
    });
    this.stopChecks = () => {
      stopTimer();
      stopListening();
    };
  }

  /** Has no deadline, so that the next change builds on what other clients see. */
  private async publish(record: InstanceRecord<P>, withdrawn: AbortSignal): Promise<void> {
    this.wanted = record;
    try {
      await this.publication.update(
        { ...record, isEnabled: record.isEnabled && this.isHealthy },
        withdrawn,
      );
      this.accepted = record;
    } catch (error) {
      if (this.wanted === record) this.wanted = this.accepted;
      throw error;
    }
  }

  /**
   * An update continues without its caller. It includes the changes of all earlier ones, so only
   * the newest abandoned update has to stay in memory during an outage.
   */
  private abandon(update: Update): void {
    if (update.serial < (this.abandoned?.serial ?? 0)) update.withdrawal.abort();
    else {
      this.abandoned?.withdrawal.abort();
      this.abandoned = update;
    }
  }

  private setHealth(isHealthy: boolean): void {
    if (isHealthy === this.isHealthy) return;
    this.isHealthy = isHealthy;
    this.healthWait?.abort();
    this.healthWait = new AbortController();
    const { signal } = this.healthWait;
    // If the write is rejected, the next check repeats it.
    this.update({}, { signal }).catch((error: unknown) => {
      if (signal.aborted) return;
      warnOfRetry(this.zk, parentPath(this.publication.path), error);
      this.isHealthy = !isHealthy;
    });
  }
}
