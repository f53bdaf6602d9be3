import type { ChangeStream } from '../../client/changes/stream.ts';
import type { Client } from '../../client/client.ts';
import { PositionError } from '../../client/errors.ts';
import type { Watch } from '../../client/watch.ts';

export interface Changed {
  readonly paths: ReadonlySet<string>;
  /** Changes were missed, so any path may have changed. */
  readonly isIncomplete: boolean;
  /** When the oldest of them arrived, by `performance.now()`; null if there is none. */
  readonly sinceMs: number | null;
}

/** Collects the paths that change in a subtree: by change stream, or else by a recursive watch. */
export class ChangedPaths {
  private readonly zk: Client;
  private readonly root: string;
  private changed = nothing();
  private stream: ChangeStream | null = null;
  private watch: Watch | null = null;
  private watchedSession = 0n;
  private failure: unknown;

  constructor(zk: Client, root: string) {
    this.zk = zk;
    this.root = root;
  }

  get sinceMs(): number | null {
    return this.changed.sinceMs;
  }

  /** Subscribes, unless it is subscribed. Changes from then on are collected. */
  async open(): Promise<void> {
    const { zk, root } = this;
    if (this.failure !== undefined) throw this.failure;
    if (this.stream !== null || (this.watch !== null && this.watchedSession === zk.sessionId))
      return;
    if (this.watch !== null) this.add(null);
    if (await zk.supportsChanges()) {
      const stream = zk.changes(root, { data: false });
      this.stream = stream;
      void this.consume(stream);
      await stream.ready();
      return;
    }
    await this.watch?.close();
    this.watch = await zk.watch(root, {
      recursive: true,
      onEvent: ({ type, path }) => this.add(type === 'resync' ? null : path),
    });
    this.watchedSession = zk.sessionId;
  }

  /** Waits until it has every change that was acknowledged before this call. */
  async sync(): Promise<void> {
    await this.open();
    try {
      await (this.stream ?? this.zk).sync();
    } catch (error) {
      if (!(error instanceof PositionError)) throw error;
      await this.sync();
    }
  }

  /** A watch misses new ACLs. A stream misses only unreadable znodes, which change the count. */
  async hasSeenAll(znodes: number): Promise<boolean> {
    if (this.stream === null) return false;
    return (await this.zk.getAllChildrenNumber(this.root).catch(() => null)) === znodes - 1;
  }

  async take(): Promise<Changed> {
    await this.open();
    const { changed } = this;
    this.changed = nothing();
    return changed;
  }

  /** Takes back what could not be processed. */
  restore({ paths, isIncomplete, sinceMs }: Changed): void {
    for (const path of paths) this.changed.paths.add(path);
    this.changed.isIncomplete ||= isIncomplete;
    this.changed.sinceMs = sinceMs ?? this.changed.sinceMs;
  }

  async close(): Promise<void> {
    await this.stream?.close();
    // The session of a shell stays open. Any other ends soon, and its server may be unreachable.
    this.watch?.close().catch(() => {});
  }

  private add(path: string | null): void {
    if (path === null) this.changed.isIncomplete = true;
    else this.changed.paths.add(path);
    this.changed.sinceMs ??= performance.now();
  }

  private async consume(stream: ChangeStream): Promise<void> {
    try {
      for await (const { changes } of stream.batches())
        for (const { path } of changes) this.add(path);
    } catch (error) {
      if (!(error instanceof PositionError)) this.failure = error;
    }
    this.stream = null;
    this.add(null);
  }
}

function nothing(): { paths: Set<string>; isIncomplete: boolean; sinceMs: number | null } {
  return { paths: new Set(), isIncomplete: false, sinceMs: null };
}
