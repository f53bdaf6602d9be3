import { commandText } from '../../../common/base/command-text.ts';
import { errorOf } from '../../../common/base/error-of.ts';
import type { Disk } from '../../../common/io/disk.ts';
import { startTask } from '../../../common/io/scheduler.ts';
import type { Scope } from '../../../common/io/scope.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { unusable } from '../../datadir/unusable.ts';
import { zooKeeperDirectories } from '../../datadir/zookeeper/directory.ts';
import { zxidText } from '../../datadir/zookeeper/format.ts';
import { LogAppendDetector, type LogEnd } from '../../datadir/zookeeper/log-append-detector.ts';
import { readMarker, writeMarker } from '../../storage/directory/marker.ts';
import { pathsOf, removeIfThere } from '../../storage/files.ts';
import type { Platform } from '../io.ts';

type DetectorIo = Pick<Platform, 'clock' | 'disk' | 'logger'>;

/** `ZXID LOG OFFSET`: where ZooKeeper's log ended when it was fenced. */
const MARKER = 'zookeeper-end';
const LOG_EVERY_MS = 60_000;
const HAS_RUN = 'ZooKeeper has run since the take-over';
const HAS_WRITES = 'split brain: ZooKeeper has logged client writes since the take-over';

export interface FencedEnd extends LogEnd {
  readonly zxid: number;
}

export async function readFencedEnd(disk: Disk, dataDir: string): Promise<FencedEnd | null> {
  const text = await readMarker(disk, pathsOf(dataDir).own, MARKER);
  const fields = /^(\d{1,16}) (\d{1,16}) (\d{1,15})\n$/.exec(text ?? '');
  if (fields === null) return null;
  return { zxid: Number(fields[1]), log: Number(fields[2]), offset: Number(fields[3]) };
}

export async function writeFencedEnd(disk: Disk, dataDir: string, end: FencedEnd): Promise<void> {
  const { own } = pathsOf(dataDir);
  await disk.makeDirectory(own);
  await writeMarker(disk, own, MARKER, `${end.zxid} ${end.log} ${end.offset}\n`);
}

export function removeFencedEnd(disk: Disk, dataDir: string): Promise<void> {
  return removeIfThere(disk, `${pathsOf(dataDir).own}/${MARKER}`);
}

/**
 * Detects a ZooKeeper that outlived the take-over in another network namespace. Once clients have
 * written to it, the server must not serve: both systems could grant the same lock.
 */
export class LateZooKeeperWriteDetector {
  private readonly io: DetectorIo;
  private readonly dataDir: string;
  private readonly directory: string;
  private readonly advice: string;
  private readonly appendDetector: LogAppendDetector;
  private readonly loggedAtMs = new Map<string, number>();
  /** The operator has removed the marker. */
  private isDismissed = false;

  private constructor({ dataDir, dataLogDir }: ServerConfig, io: DetectorIo, end: FencedEnd) {
    this.io = io;
    this.dataDir = dataDir;
    this.directory = zooKeeperDirectories(dataDir, dataLogDir).logs;
    this.appendDetector = new LogAppendDetector(io.disk, this.directory, end);
    this.advice =
      'Stop all ZooKeeper servers. List the writes that Quoll lacks with ' +
      `"${commandText`quoll log ${this.directory} --since ${zxidText(end.zxid + 1)} --data`}", ` +
      `then remove ${pathsOf(dataDir).own}/${MARKER} to continue without them`;
  }

  /** Throws if clients have written to ZooKeeper since the take-over. */
  static async check(
    config: ServerConfig,
    io: DetectorIo,
    end: FencedEnd,
  ): Promise<LateZooKeeperWriteDetector> {
    const late = new LateZooKeeperWriteDetector(config, io, end);
    await late.poll();
    if (late.appendDetector.hasClientWrites) throw late.splitBrainError();
    return late;
  }

  get isDetected(): boolean {
    return this.appendDetector.hasGrown && !this.isDismissed;
  }

  /** Polls until the scope ends, the operator removes the marker, or it finds a client's write. */
  start(scope: Scope, onSplitBrain: (error: Error) => void): void {
    if (this.isDismissed || scope.isEnded) return;
    const { hasGrown, hasClientWrites } = this.appendDetector;
    if (hasGrown)
      this.log('error', hasClientWrites ? HAS_WRITES : HAS_RUN, { advice: this.advice });
    if (hasClientWrites) {
      onSplitBrain(this.splitBrainError());
      return;
    }
    const cancel = scope.add(
      startTask(this.io.clock, 'lateWrites', () => {
        cancel();
        void this.poll().then(() => this.start(scope, onSplitBrain));
      }),
    );
  }

  private splitBrainError(): Error {
    return unusable(this.directory, HAS_WRITES, this.advice);
  }

  /** Quoll no longer needs ZooKeeper's files, so a failure to read them must not stop it. */
  private async poll(): Promise<void> {
    try {
      if ((await readFencedEnd(this.io.disk, this.dataDir)) === null) this.isDismissed = true;
      else await this.appendDetector.poll();
    } catch (error) {
      this.log('warn', "cannot check ZooKeeper's log", { reason: errorOf(error).message });
    }
  }

  private log(level: 'warn' | 'error', message: string, fields: Record<string, string>): void {
    const nowMs = this.io.clock.monotonicMs();
    if (nowMs - (this.loggedAtMs.get(message) ?? Number.NEGATIVE_INFINITY) < LOG_EVERY_MS) return;
    this.loggedAtMs.set(message, nowMs);
    this.io.logger[level](fields, message);
  }
}
