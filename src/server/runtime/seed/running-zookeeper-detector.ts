import { sleep } from '../../../common/io/clock.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { listFiles, zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import type { ClientListener } from '../client-listener.ts';
import type { Platform } from '../io.ts';

type DetectorIo = Pick<Platform, 'clock' | 'disk' | 'probeWriters' | 'logger' | 'stopped'>;

const POLL_MS = 20;
/** A ZooKeeper that is exiting may free its port before its files. */
const EXIT_MS = 2_000;
const WAITING = "waiting for another process to close ZooKeeper's log";
const UNKNOWN = "cannot check whether ZooKeeper's log is open";

/** False while another process listens on a client port. */
export async function bindClientPorts(listener: ClientListener): Promise<boolean> {
  const errors = await listener.listen();
  if (errors.some((error) => 'code' in error && error.code === 'EADDRINUSE')) return false;
  await listener.ensureOpen();
  return true;
}

/**
 * Detects an idle ZooKeeper in another network namespace. ZooKeeper opens a log with its first
 * transaction, and keeps the newest one open.
 */
export class RunningZooKeeperDetector {
  private readonly io: DetectorIo;
  private readonly directory: string;
  private readonly logged = new Set<string>();

  constructor({ dataDir, dataLogDir }: ServerConfig, io: DetectorIo) {
    this.io = io;
    this.directory = zooKeeperDirectories(dataDir, dataLogDir).logs;
  }

  /** For a caller that polls. */
  async delaysCutover(): Promise<boolean> {
    const file = await this.find();
    if (file !== null) this.logOnce('info', { file }, WAITING);
    return file !== null;
  }

  /** The newest log, if it is still open for writing after the time that an exit takes. */
  async findLasting(): Promise<string | null> {
    const { clock, stopped } = this.io;
    const deadlineMs = clock.monotonicMs() + EXIT_MS;
    for (;;) {
      const isLast = clock.monotonicMs() >= deadlineMs;
      const path = await this.find();
      if (path === null || isLast) return path;
      await sleep(clock, POLL_MS);
      stopped?.throwIfAborted();
    }
  }

  /** The newest log if a process has it open for writing; null if none has, or if unknown. */
  private async find(): Promise<string | null> {
    const { disk, probeWriters } = this.io;
    if (probeWriters === undefined) return null;
    const path = (await listFiles(disk, this.directory, 'log')).at(-1)?.path;
    if (path === undefined) return null;
    const status = await probeWriters(path);
    if (typeof status === 'string') return status === 'open' ? path : null;
    this.logOnce('warn', { file: path, reason: status.unknown }, UNKNOWN);
    return null;
  }

  private logOnce(level: 'info' | 'warn', fields: Record<string, string>, message: string): void {
    if (!this.logged.has(message)) this.io.logger[level](fields, message);
    this.logged.add(message);
  }
}
