import type { LimitName } from '../../health/limits.ts';
import type { ProcessStatus } from '../process-status.ts';

/**
 * Above the limit there are two reserves of this size. The first is for logins that hold few items.
 * Anyone can invent logins, so the second is only for addresses that hold few.
 */
export const RESERVE_SHARE: number = 1 / 4;
export const FEW_OF_LOGIN = 8;
export const FEW_OF_ADDRESS = 4;

/** Whom an item counts against. */
export interface Holder {
  readonly address: string;
  readonly login: string;
}

/** A limited set of requests or sessions, which the clients of the HTTP port share. */
export class ConcurrencyLimit<T> {
  private readonly status: ProcessStatus;
  private readonly name: LimitName;
  private readonly max: number;
  private readonly loginMax: number;
  private readonly holders = new Map<T, Holder>();
  private refused = 0;

  constructor(status: ProcessStatus, name: LimitName, max: number, loginMax: number = max) {
    this.status = status;
    this.name = name;
    this.max = max;
    this.loginMax = loginMax;
    status.measure(() => [{ name, max, used: this.holders.size, refused: this.refused }]);
  }

  /** False if this holder gets no more. */
  add(item: T, holder: Holder): boolean {
    if (!this.admits(holder)) {
      const { name, max: limit } = this;
      this.refused++;
      this.status.refusalLog.note('http-requests-full', holder.address, { name, limit }, name);
      return false;
    }
    this.holders.set(item, holder);
    return true;
  }

  delete(item: T): void {
    this.holders.delete(item);
  }

  [Symbol.iterator](): IterableIterator<T> {
    return this.holders.keys();
  }

  private admits(holder: Holder): boolean {
    const { holders, max, loginMax } = this;
    if (holders.size < Math.min(max, loginMax)) return true;
    const held = (key: keyof Holder): number =>
      [...holders.values()].filter((one) => one[key] === holder[key]).length;
    const ofLogin = held('login');
    const reserves = held('address') < FEW_OF_ADDRESS ? 2 : Number(ofLogin < FEW_OF_LOGIN);
    return ofLogin < loginMax && holders.size < max * (1 + reserves * RESERVE_SHARE);
  }
}
