import { FetchBackoff } from './fetch-backoff.ts';
import { type FetcherOptions, IncomingTransfer } from './incoming-transfer.ts';

/** Fetches decided entries, or a snapshot, from one peer after the other until one has helped. */
export class Fetcher {
  private readonly options: FetcherOptions;
  private current: IncomingTransfer | null = null;
  /** The index of the first peer to try; `next` counts attempts since the last success. */
  private first = 0;
  private next = 0;
  /** A snapshot was offered and not installed, so the next transfer takes the log if it can. */
  private hasSnapshotFailed = false;
  private readonly backoff: FetchBackoff;

  constructor(options: FetcherOptions) {
    this.options = options;
    this.backoff = new FetchBackoff(options.io);
  }

  get isBusy(): boolean {
    return this.current !== null;
  }

  /** Like `isBusy`, but false while it dials, which can take seconds after a network outage. */
  get isConnected(): boolean {
    return this.current?.isConnected === true;
  }

  /** Starts fetching, first from `from`. Does nothing during a transfer or a disk backlog. */
  start(from: number): void {
    if (this.current !== null || this.options.target.hasDiskBacklog) return;
    const peers = this.options.peers();
    const preferred = peers.findIndex(({ serverId }) => serverId === from);
    // Try the peer that reported the lag first, then each other peer in turn.
    if (this.next === 0) this.first = Math.max(0, preferred);
    const peer = peers[(this.first + this.next) % peers.length];
    if (peer === undefined) return;
    if (this.next % peers.length === 0) {
      if (this.next > 0 && !this.backoff.isOver) {
        this.backoff.checkSpace();
        return;
      }
      this.backoff.beginRound();
    }
    this.next++;
    const prefersSnapshot = !this.hasSnapshotFailed && this.options.prefersSnapshot?.() === true;
    const options = { ...this.options, hello: { ...this.options.hello, prefersSnapshot } };
    const transfer = new IncomingTransfer(options, peer, (helped) => {
      // An installed snapshot ends this replica instance, and the fetcher with it.
      this.hasSnapshotFailed = transfer.wasOfferedSnapshot || (this.hasSnapshotFailed && !helped);
      if (this.current === transfer) this.current = null;
      if (helped) this.next = 0;
      if (transfer.spaceError !== null) this.backoff.onNoSpace(transfer.spaceError);
      this.options.onEnd?.(helped);
    });
    this.current = transfer;
    transfer.begin();
  }

  /**
   * The peer's other connection has ended or been replaced. After a power failure nothing closes
   * the connection of a transfer, and a quorum may need this replica before that times out.
   */
  doubt(serverId: number): void {
    if (this.current?.peer.serverId === serverId) this.current.doubtedMs = this.options.io.nowMs();
  }

  stop(): void {
    this.current?.stop();
    this.current = null;
  }
}
