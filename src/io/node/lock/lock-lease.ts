import { chmod, open, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DiskError } from '../../disk.ts';
import { fs } from '../files/file-calls.ts';

export const RENEW_MS = 1_000;
/** The holder writes only within this many intervals of the start of a successful renewal. */
const VALID_INTERVALS = 3;
/** A lease that does not change for this many intervals is revoked. */
const EXPIRY_INTERVALS = 7;

const held = new Set<LockLease>();

/** The lease that must be valid while `path` is modified, if its directory needs one. */
export function leaseCovering(path: string): LockLease | undefined {
  return [...held].findLast((lease) => path.startsWith(`${dirname(lease.path)}/`));
}

/**
 * An empty file whose modification time changes while its holder runs. It shows liveness where the
 * kernel cannot, such as to another NFS client. Times are compared for equality only, so the
 * hosts' clocks need not agree. Removing the file fences the holder: its next renewal fails.
 */
export class LockLease {
  readonly path: string;
  private readonly validMs: number;
  private readonly timer: NodeJS.Timeout;
  private renewed = { wallMs: 0, monotonicMs: 0 };
  private renewal: Promise<void> | null = null;

  private constructor(path: string, renewMs: number) {
    this.path = path;
    this.validMs = VALID_INTERVALS * renewMs;
    // The next write reports a failure, through `confirm`.
    this.timer = setInterval(() => this.renew().catch(() => {}), renewMs).unref();
  }

  static async create(path: string, renewMs: number): Promise<LockLease> {
    await writeFile(path, '', { flag: 'wx' });
    // The next holder may be another user, whatever our umask is. Some file systems have no modes.
    await chmod(path, 0o644).catch(() => {});
    return new LockLease(path, renewMs);
  }

  /** The lock is acquired: from now on, writes to the directory depend on this lease. */
  enforce(): void {
    held.add(this);
  }

  /** Resolves once no other process can hold the directory; rejects if the lease was revoked. */
  async confirm(): Promise<void> {
    while (!this.isValid()) await this.renew();
  }

  async release(): Promise<void> {
    clearInterval(this.timer);
    held.delete(this);
    await rm(this.path, { force: true });
  }

  /** The monotonic clock may stop during a suspend, and the wall clock may be set back. */
  isValid(): boolean {
    const { wallMs, monotonicMs } = this.renewed;
    return Math.max(Date.now() - wallMs, performance.now() - monotonicMs) < this.validMs;
  }

  private renew(): Promise<void> {
    this.renewal ??= new Promise((resolve, reject) => {
      const started = { wallMs: Date.now(), monotonicMs: performance.now() };
      fs.utimes(this.path, started.wallMs / 1000, started.wallMs / 1000, (error) => {
        this.renewal = null;
        if (error === null) {
          this.renewed = started;
          resolve();
          return;
        }
        const message = `lost the lock on ${dirname(this.path)}; another process may be using the directory: ${error.message}`;
        reject(new DiskError('ELOCKED', this.path, message, error));
      });
    });
    return this.renewal;
  }
}

/** Watches another process's lease until it is renewed (true), released or expired. */
export async function isRenewed(path: string, renewMs: number): Promise<boolean> {
  const first = await modifiedMs(path);
  for (let i = 0; first !== null && i < EXPIRY_INTERVALS; i++) {
    await sleep(renewMs);
    const latest = await modifiedMs(path);
    if (latest !== first) return latest !== null;
  }
  return false;
}

/** After a removal: outlasts a renewal that succeeded just before it. */
export function waitForFencing(renewMs: number): Promise<void> {
  return sleep(VALID_INTERVALS * renewMs);
}

/** NFS answers `stat` from a cache, but revalidates on `open`. */
async function modifiedMs(path: string): Promise<number | null> {
  try {
    const file = await open(path, 'r');
    return (await file.stat().finally(() => file.close())).mtimeMs;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESTALE') return null;
    throw error;
  }
}
