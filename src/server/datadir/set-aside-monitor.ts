import type { Logger } from '../../common/io/logger.ts';
import { startTask } from '../../common/io/scheduler.ts';
import type { Directories, OfflineIo } from './offline.ts';
import { listSetAside, type SetAside, UNUSED } from './set-aside.ts';

type MonitorIo = Pick<OfflineIo, 'disk' | 'clock'> & { readonly logger: Logger };

export const SET_ASIDE = 'data has been set aside: inspect it with "quoll log", then remove it';

/** Lists the data that has been set aside, until the operator has removed all of it. */
export class SetAsideDataMonitor {
  directories: readonly SetAside[] = [];
  private readonly io: MonitorIo;
  private readonly place: Directories;
  private cancelPoll: (() => void) | null = null;
  private isStopped = false;

  constructor(io: MonitorIo, place: Directories) {
    this.io = io;
    this.place = place;
  }

  /** Call at each start: data is set aside only while the server is stopped. Never rejects. */
  async refresh(): Promise<void> {
    const { disk, clock, logger } = this.io;
    this.cancelPoll?.();
    const all = await listSetAside(disk, this.place).catch(() => this.directories);
    const found = all.filter(({ reason }) => reason !== UNUSED);
    for (const { number, dataDir, reason, detail } of found) {
      if (this.directories.some((known) => known.number === number)) continue;
      logger.warn({ directory: dataDir, reason, detail }, SET_ASIDE);
    }
    this.directories = found;
    this.cancelPoll?.();
    if (found.length > 0 && !this.isStopped)
      this.cancelPoll = startTask(clock, 'setAsideData', () => void this.refresh());
  }

  stop(): void {
    this.isStopped = true;
    this.cancelPoll?.();
  }
}
