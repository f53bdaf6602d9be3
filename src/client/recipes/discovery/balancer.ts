import { Prng } from '../../../common/base/prng.ts';
import type { Client } from '../../client.ts';
import { checkOptions, Option, type Rules } from '../../options.ts';
import { recipeOptions } from '../common/options.ts';
import type { Service } from './service.ts';
import type { ServiceInstance } from './service-instance.ts';
import { roundRobin, type Strategy } from './strategies.ts';

export interface BalancerOptions<P> {
  /** Default: `roundRobin()`. */
  readonly strategy?: Strategy<P> | undefined;
  /** How long an instance is avoided after a request to it has failed. Default: 5,000. */
  readonly restMs?: number | undefined;
  /** Limits the choice, for example to one zone or one Dubbo version. */
  readonly filter?: ((instance: ServiceInstance<P>) => boolean) | undefined;
}

export interface PickOptions {
  /** The key that `sticky` hashes, such as a user id. */
  readonly key?: string | undefined;
  /** The ids of instances to exclude. */
  readonly except?: ReadonlySet<string> | undefined;
}

export interface RunOptions extends PickOptions {
  /** The signal that the request uses. Cancelling does not count against the instance. */
  readonly signal?: AbortSignal | null | undefined;
  /** Whether an error is the instance's fault. Default: every error except a cancellation. */
  readonly isFailure?: ((error: unknown) => boolean) | undefined;
}

type Instances<P> = readonly ServiceInstance<P>[];

/** The instances that are not resting. */
interface Rested<P> {
  readonly instances: Instances<P>;
  /** The list that they were taken from. */
  readonly enabled: Instances<P>;
  /** When the first rest ends. */
  readonly untilMs: number;
}

const PICK_RULES: Rules = { key: Option.any, except: Option.any };
const RUN_RULES: Rules = { ...PICK_RULES, signal: Option.any, isFailure: Option.any };

/** The service has no enabled instance. */
export class NoInstanceError extends Error {
  constructor(path: string) {
    super(
      `service ${path} has no enabled instance; check that it is started and one is registered`,
    );
    this.name = 'NoInstanceError';
  }
}

/**
 * Spreads requests over the instances of a service. It only reads the service's map and runs
 * nothing in the background, so it needs no `close`.
 */
export class Balancer<P = unknown> {
  readonly service: Service<P>;
  private readonly strategy: Strategy<P>;
  private readonly restMs: number;
  private readonly filter: BalancerOptions<P>['filter'];
  private readonly zk: Client;
  private readonly prng: Prng;
  private readonly loads = new Map<string, number>();
  /** The time until which each failed instance is avoided, by id. */
  private readonly resting = new Map<string, number>();
  /** Kept between picks, so that one failed instance does not make each pick examine all. */
  private rested: Rested<P> | null = null;

  constructor(zk: Client, service: Service<P>, options: BalancerOptions<P> = {}) {
    const checked = recipeOptions('Balancer', options, ['strategy', 'restMs', 'filter']);
    this.zk = zk;
    this.service = service;
    this.strategy = checked.strategy ?? roundRobin();
    this.restMs = checked.restMs ?? 5_000;
    this.filter = checked.filter;
    this.prng = new Prng(Number.parseInt(zk.newId().slice(0, 8), 16));
  }

  /**
   * Picks an enabled instance that has not failed recently, or any enabled one if all have. Throws
   * NoInstanceError.
   */
  pick(options: PickOptions = {}): ServiceInstance<P> {
    if (typeof options !== 'object')
      throw new TypeError('pick: options must be an object, such as { key }');
    const { key = '', except } = checkOptions('pick', options, PICK_RULES);
    const enabled = this.service.enabledInstances();
    const rested = this.allowed(this.withoutResting(enabled), except);
    const candidates = rested.length > 0 ? rested : this.allowed(enabled, except);
    if (candidates.length === 0) throw new NoInstanceError(this.service.path);
    const choice = { key, prng: this.prng, loadOf: this.loadOf };
    const chosen = this.strategy(candidates, choice);
    if (typeof chosen !== 'object') {
      throw new TypeError('`strategy` did not return an instance; pass sticky(), not sticky');
    }
    return chosen;
  }

  /**
   * Runs a request, which counts as load until it ends. A failure starts the instance's `restMs`.
   */
  async run<T>(
    request: (instance: ServiceInstance<P>) => Promise<T>,
    options: RunOptions = {},
  ): Promise<T> {
    const { key, except, signal, isFailure = isNotAbort } = checkOptions('run', options, RUN_RULES);
    signal?.throwIfAborted();
    const instance = this.pick({ key, except });
    const { id } = instance;
    this.loads.set(id, this.loadOf(instance) + 1);
    try {
      return await request(instance);
    } catch (error) {
      if (!isCancelled(signal) && isFailure(error)) this.rest(id);
      throw error;
    } finally {
      const load = this.loadOf(instance) - 1;
      if (load > 0) this.loads.set(id, load);
      else this.loads.delete(id);
    }
  }

  private readonly loadOf = ({ id }: ServiceInstance): number => this.loads.get(id) ?? 0;

  private rest(id: string): void {
    for (const known of this.resting.keys()) {
      if (!this.service.has(known)) this.resting.delete(known);
    }
    this.resting.set(id, this.zk.clock.monotonicMs() + this.restMs);
    this.rested = null;
  }

  private withoutResting(enabled: Instances<P>): Instances<P> {
    const { resting, rested } = this;
    if (resting.size === 0) return enabled;
    const nowMs = this.zk.clock.monotonicMs();
    if (rested?.enabled === enabled && nowMs < rested.untilMs) return rested.instances;
    let untilMs = Number.POSITIVE_INFINITY;
    for (const [id, endMs] of resting) {
      if (endMs > nowMs) untilMs = Math.min(untilMs, endMs);
      else resting.delete(id);
    }
    const instances = Object.freeze(enabled.filter(({ id }) => !resting.has(id)));
    this.rested = { instances, enabled, untilMs };
    return instances;
  }

  /** The result of `filter` is not kept, because it may depend on more than the instance. */
  private allowed(instances: Instances<P>, except: PickOptions['except']): Instances<P> {
    const { filter } = this;
    if (filter === undefined && (!except || except.size === 0)) return instances;
    // V8 filters a frozen array several times more slowly than a copy of it.
    return [...instances].filter(
      (one) => except?.has(one.id) !== true && (filter === undefined || filter(one)),
    );
  }
}

/** A timeout is not a cancellation: it is the only symptom of an instance that hangs. */
function isCancelled(signal: RunOptions['signal']): boolean {
  return signal?.aborted === true && !isNamed(signal.reason, 'TimeoutError');
}

function isNotAbort(error: unknown): boolean {
  return !isNamed(error, 'AbortError') || isNamed(error.cause, 'TimeoutError');
}

function isNamed(error: unknown, name: string): error is Error {
  return (error as Error | null | undefined)?.name === name;
}
