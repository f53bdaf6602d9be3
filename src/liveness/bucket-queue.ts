/** Items by the numbered interval in which they fall due, like ZooKeeper's `ExpiryQueue`. */
export class BucketQueue<T> {
  private readonly buckets = new Map<number, Set<T>>();
  private readonly bucketByItem = new Map<T, number>();
  /** No item falls due before this bucket. */
  firstBucket: number = Number.POSITIVE_INFINITY;

  has(item: T): boolean {
    return this.bucketByItem.has(item);
  }

  /** An item that waits in an earlier bucket stays there. Its owner checks it again then. */
  add(item: T, bucket: number): void {
    if ((this.bucketByItem.get(item) ?? Number.POSITIVE_INFINITY) <= bucket) return;
    this.delete(item);
    this.bucketByItem.set(item, bucket);
    this.buckets.set(bucket, (this.buckets.get(bucket) ?? new Set<T>()).add(item));
    this.firstBucket = Math.min(this.firstBucket, bucket);
  }

  delete(item: T): void {
    const bucket = this.bucketByItem.get(item);
    if (bucket === undefined) return;
    this.bucketByItem.delete(item);
    const items = this.buckets.get(bucket) as Set<T>;
    items.delete(item);
    if (items.size === 0) this.buckets.delete(bucket);
  }

  /** Removes and returns the items of all buckets up to `last`, earliest first. */
  take(last: number): T[] {
    const taken: T[] = [];
    if (last < this.firstBucket) return taken;
    const due: number[] = [];
    this.firstBucket = Number.POSITIVE_INFINITY;
    for (const bucket of this.buckets.keys()) {
      if (bucket <= last) due.push(bucket);
      else this.firstBucket = Math.min(this.firstBucket, bucket);
    }
    for (const bucket of due.sort((a, b) => a - b)) {
      for (const item of this.buckets.get(bucket) as Set<T>) {
        this.bucketByItem.delete(item);
        taken.push(item);
      }
      this.buckets.delete(bucket);
    }
    return taken;
  }
}
