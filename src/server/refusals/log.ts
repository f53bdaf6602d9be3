import type { Clock } from '../../common/io/clock.ts';
import { LogRateLimiter } from '../../common/io/log-rate-limiter.ts';
import type { LogFields, Logger } from '../../common/io/logger.ts';
import { REFUSAL_WARNINGS, type RefusalCode, ROUTINE_REFUSALS } from './reasons.ts';

/** Callers that keep reconnecting must not fill the disk with log lines. */
export const LOG_EVERY_MS = 60_000;
/** The causes, and the callers, of one reason that have a rate of their own within that time. */
export const RATES_MAX = 200;
/** The same for the addresses of callers without a name, which may all be refused at once. */
export const ADDRESSES_MAX = 10;

const MESSAGES = { ...REFUSAL_WARNINGS, ...ROUTINE_REFUSALS };

type MonotonicClock = Pick<Clock, 'monotonicMs'>;

/** Logs why clients and peers are refused or disconnected. `README.md` states the rule. */
export class RefusalLog {
  private readonly clock: MonotonicClock;
  private readonly logger: Logger;
  private readonly rates = new Map<RefusalCode, ReasonRates>();

  constructor(clock: MonotonicClock, logger: Logger) {
    this.clock = clock;
    this.logger = logger;
  }

  /**
   * `from` is the address of the other side. `fields` must hold nothing from the caller that could
   * be a secret. Each `cause` has a rate of its own for each address and named `caller`.
   */
  note(
    code: RefusalCode,
    from: string,
    fields: LogFields = {},
    cause: string = causeIn(fields),
    caller = '',
  ): void {
    const rates = this.rates.get(code) ?? this.addRates(code);
    const own = rates[caller === '' ? 'addresses' : 'callers'].find(`${cause} ${from} ${caller}`);
    const unsaid = (own ?? rates.causes.find(cause) ?? rates.rest).ask();
    if (unsaid === null) return;
    const level = code in REFUSAL_WARNINGS ? 'warn' : 'info';
    this.logger[level]({ from, ...fields, unsaid }, MESSAGES[code]);
  }

  private addRates(code: RefusalCode): ReasonRates {
    const { clock } = this;
    const rates = {
      callers: new KeyedRates(clock, RATES_MAX),
      addresses: new KeyedRates(clock, ADDRESSES_MAX),
      causes: new KeyedRates(clock, RATES_MAX),
      rest: new LogRateLimiter(clock, LOG_EVERY_MS),
    };
    this.rates.set(code, rates);
    return rates;
  }
}

/** Ids, ports and durations do not make a new cause. */
function causeIn({ reason }: LogFields): string {
  return typeof reason === 'string' ? reason.replace(/\d+/g, '') : '';
}

/** A refusal takes the first of these that has room for it. */
interface ReasonRates {
  readonly callers: KeyedRates;
  readonly addresses: KeyedRates;
  readonly causes: KeyedRates;
  readonly rest: LogRateLimiter;
}

/** A rate for each key. Callers can cause any number of keys, so it starts over when it is full. */
class KeyedRates {
  private readonly clock: MonotonicClock;
  private readonly keysMax: number;
  private readonly limiters = new Map<string, LogRateLimiter>();
  private sinceMs = 0;

  constructor(clock: MonotonicClock, keysMax: number) {
    this.clock = clock;
    this.keysMax = keysMax;
  }

  /** Undefined if there is no room for another key yet. */
  find(key: string): LogRateLimiter | undefined {
    const { clock, limiters } = this;
    const known = limiters.get(key);
    if (known !== undefined) return known;
    if (limiters.size >= this.keysMax) {
      if (clock.monotonicMs() - this.sinceMs < LOG_EVERY_MS) return undefined;
      limiters.clear();
    }
    if (limiters.size === 0) this.sinceMs = clock.monotonicMs();
    const limiter = new LogRateLimiter(clock, LOG_EVERY_MS);
    limiters.set(key, limiter);
    return limiter;
  }
}
