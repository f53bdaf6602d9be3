/** Fewer idle addresses are not worth a new table. */
const IDLE_MIN = 64;

/**
 * The connections of each address. V8 keeps a deleted key in its bucket until the `Map` is rebuilt,
 * so deleting and adding one key gets slower each time. Idle addresses are therefore kept, and
 * removed together once they are the majority.
 */
export class AddressCounts {
  private counts = new Map<string, number>();
  private idle = 0;

  /** The stored addresses, including idle ones. */
  get size(): number {
    return this.counts.size;
  }

  of(address: string): number {
    return this.counts.get(address) ?? 0;
  }

  add(address: string): void {
    const count = this.counts.get(address);
    if (count === 0) this.idle--;
    this.counts.set(address, (count ?? 0) + 1);
  }

  /** The address must have a connection. */
  remove(address: string): void {
    const left = this.of(address) - 1;
    this.counts.set(address, left);
    if (left > 0 || ++this.idle <= Math.max(this.counts.size / 2, IDLE_MIN)) return;
    this.counts = new Map([...this.counts].filter(([, count]) => count > 0));
    this.idle = 0;
  }
}
