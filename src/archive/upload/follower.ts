import { type IndexObject, listIndex, type Point, samePoint } from '../names.ts';
import type { UploadOptions } from './source.ts';
import type { Trail } from './trail.ts';
import type { ObjectWriter } from './writer.ts';

export interface News {
  /** The newest object of this history that another server has uploaded since the last look. */
  readonly rival: IndexObject | null;
  /** The listing had objects. If it had none, the store has lost the last upload. */
  readonly hasObjects: boolean;
  /** An object continues the last slot of this replica: it lags, or it has a clone. */
  readonly isOvertaken: boolean;
}

/** Learns from the store how much of this replica's history has been archived, and by whom. */
export class Follower {
  private readonly options: UploadOptions;
  private readonly trail: Trail;
  private readonly writer: ObjectWriter;
  private seen = new Set<string>();
  /** The tip after the last look. */
  private fromSlot: number | null = null;

  constructor(options: UploadOptions, trail: Trail, writer: ObjectWriter) {
    this.options = options;
    this.trail = trail;
    this.writer = writer;
  }

  /** Advances the tip, and links this server's last upload to it if another has gone past that. */
  async look(): Promise<News> {
    const { objects, source } = this.options;
    const { trail, writer } = this;
    const fromSlot = this.fromSlot ?? trail.tip?.slot ?? source.storage.log.firstSlot - 1;
    const appliedSlot = trail.newest?.slot ?? 0;
    const listed: IndexObject[] = [];
    let ahead: IndexObject | null = null;
    for await (const object of listIndex(objects.store, writer.cluster, fromSlot)) {
      if (object.to.slot > appliedSlot) {
        ahead = object;
        break;
      }
      listed.push(object);
    }
    let rival: IndexObject | null = null;
    for (const object of listed.filter(({ key }) => !this.seen.has(key)).reverse()) {
      if (!(await trail.has(object.to))) continue;
      trail.advance(object.to);
      if (object.writer === writer.id) continue;
      rival = object;
      break;
    }
    await this.linkOwnEnd(listed);
    const tipSlot = trail.tip?.slot ?? null;
    this.fromSlot = tipSlot;
    this.seen = new Set(listed.filter(({ to }) => to.slot === tipSlot).map(({ key }) => key));
    const isOvertaken =
      ahead !== null && tipSlot === appliedSlot && continues(ahead, trail.tip as Point);
    return { rival, hasObjects: listed.length > 0, isOvertaken };
  }

  private async linkOwnEnd(listed: readonly IndexObject[]): Promise<void> {
    const { writer, trail } = this;
    const end = listed.findLast((one) => one.writer === writer.id && one.kind !== 'link')?.to;
    const { tip } = trail;
    if (end === undefined || tip === null || tip.slot <= end.slot) return;
    if (listed.some((one) => continues(one, end))) return;
    await writer.putIndex({ kind: 'link', from: end, to: tip });
  }
}

function continues({ from, to }: IndexObject, point: Point): boolean {
  return samePoint(from, point) && to.slot > point.slot;
}
