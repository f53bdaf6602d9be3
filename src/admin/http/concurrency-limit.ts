import type { LimitName } from '../../server/service/limits.ts';
import type { ProcessStatus } from '../process-status.ts';

/** Above the limit, a quarter more is kept for addresses that hold fewer than `FEW`. */
export const RESERVE_SHARE: number = 1 / 4;
export const FEW = 4;
const REJECTED = 'HTTP request rejected: too many requests or sessions';

/** A limited set of requests or sessions, which the clients of the HTTP port share. */
export class ConcurrencyLimit<T> {
  private readonly status: ProcessStatus;
  private readonly name: LimitName;
  private readonly max: number;
  private readonly byAddress = new Map<string, number>();
  private readonly addresses = new Map<T, string>();
  private refused = 0;

  constructor(status: ProcessStatus, name: LimitName, max: number) {
    this.status = status;
    this.name = name;
    this.max = max;
    status.measure(() => [{ name, max, used: this.addresses.size, refused: this.refused }]);
  }

  /** False if this address gets no more. */
  add(item: T, address: string): boolean {
    const { name, max, byAddress, addresses } = this;
    const held = byAddress.get(address) ?? 0;
    if (addresses.size >= (held < FEW ? max * (1 + RESERVE_SHARE) : max)) {
      this.refused++;
      this.status.clients?.context.refusals.log(REJECTED, address, { name, limit: max });
      return false;
    }
    addresses.set(item, address);
    byAddress.set(address, held + 1);
    return true;
  }

  delete(item: T): void {
    const address = this.addresses.get(item);
    if (address === undefined) return;
    this.addresses.delete(item);
    const held = (this.byAddress.get(address) ?? 1) - 1;
    if (held === 0) this.byAddress.delete(address);
    else this.byAddress.set(address, held);
  }

  [Symbol.iterator](): IterableIterator<T> {
    return this.addresses.keys();
  }
}
