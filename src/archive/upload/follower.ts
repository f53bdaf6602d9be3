import { type IndexObject, listIndex, type Point, pointText, samePoint } from '../names.ts';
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
  /** The object of another run that ended at the tip in the last look. */
  private predecessor: IndexObject | null = null;

  constructor(options: UploadOptions, trail: Trail, writer: ObjectWriter) {
    this.options = options;
    this.trail = trail;
    this.writer = writer;
  }

  /** Advances the tip, after linking every earlier object of this history to it. */
  async look(): Promise<News> {
    const { objects, source } = this.options;
    const { trail, writer } = this;
    const oldestSlot = Math.min(trail.floorSlot, source.storage.log.firstSlot - 1);
    const fromSlot = this.fromSlot ?? trail.tip?.slot ?? oldestSlot;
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
    let { tip } = trail;
    for (const object of listed.filter(({ key }) => !this.seen.has(key)).reverse()) {
      if (!(await trail.has(object.to))) continue;
      if (object.to.slot > (tip?.slot ?? 0)) tip = object.to;
      // A standby writes links too, and a handover may name another writer.
      if (object.writer === writer.id || ['link', 'handover'].includes(object.kind)) continue;
      rival = object;
      break;
    }
    if (tip !== null) await this.advance(tip, listed);
    const tipSlot = trail.tip?.slot ?? null;
    this.fromSlot = tipSlot;
    this.seen = new Set(listed.filter(({ to }) => to.slot === tipSlot).map(({ key }) => key));
    const isOvertaken =
      ahead !== null && tipSlot === appliedSlot && continues(ahead, trail.tip as Point);
    return { rival, hasObjects: listed.length > 0, isOvertaken };
  }

  /**
   * Records that this run continues another. If the objects on either side are lost, a reader can
   * still tell that both belong to one history.
   */
  async recordHandover(): Promise<void> {
    const { predecessor, writer } = this;
    if (predecessor === null) return;
    const fields = { kind: 'handover', from: predecessor.to, to: predecessor.to } as const;
    const ids = [predecessor.writer, writer.id];
    await Promise.all(ids.map((id) => writer.putIndex({ ...fields, writer: id })));
    this.predecessor = null;
  }

  /**
   * The server that continued after a gap may never have had the slot at which the archive ended,
   * so each server that has it writes the link. Advancing gives up the hashes that prove it.
   */
  private async advance(tip: Point, listed: readonly IndexObject[]): Promise<void> {
    const { writer, trail } = this;
    const reached = new Set([pointText(tip)]);
    for (const { from, to } of listed.toReversed()) {
      if (!reached.has(pointText(to))) {
        if (to.slot >= tip.slot || !(await trail.has(to))) continue;
        await writer.putIndex({ kind: 'link', from: to, to: tip });
      }
      reached.add(pointText(to)).add(pointText(from));
    }
    trail.advance(tip);
    const atTip = listed.filter(({ to }) => samePoint(to, tip));
    const isOwn = atTip.some((one) => one.writer === writer.id && one.kind !== 'mark');
    const last = atTip.find(({ kind }) => kind === 'log') ?? atTip[0];
    this.predecessor = isOwn ? null : (last ?? null);
  }
}

function continues({ from, to }: IndexObject, point: Point): boolean {
  return samePoint(from, point) && to.slot > point.slot;
}
