import { GOSSIP_CHUNK_BYTES, GOSSIP_FLOW_BYTES } from '../../common/base/limits.ts';
import type { GossipState } from './gossip-state.ts';
import type { LogTail } from './log-tail.ts';
import type { MemberId } from './member.ts';
import type { Have, Push, Want } from './messages.ts';
import type { Neighbour, Neighbours } from './neighbours.ts';

/**
 * The sending side of the tree: pushes entries to the neighbours that it feeds, announces them to
 * the others, and answers requests.
 */
export class BroadcastSender {
  private readonly core: GossipState;
  private readonly tail: LogTail;
  private readonly neighbours: Neighbours;
  /** The most neighbours to feed. A leader reserves its bandwidth for its voters. */
  fanoutMax: number;

  constructor(core: GossipState, tail: LogTail, neighbours: Neighbours) {
    this.core = core;
    this.tail = tail;
    this.neighbours = neighbours;
    this.fanoutMax = core.tuning.degreeMax;
  }

  get fanout(): number {
    let fed = 0;
    for (const { feeds } of this.neighbours.all) if (feeds) fed += 1;
    return fed;
  }

  limit(fanoutMax: number): void {
    this.fanoutMax = fanoutMax;
    let over = this.fanout - fanoutMax;
    for (const neighbour of this.neighbours.all) {
      if (over <= 0) return;
      if (!neighbour.feeds) continue;
      over -= 1;
      neighbour.feeds = false;
      this.say(neighbour);
    }
  }

  /** Starts feeding a neighbour whose log ends at `slot`, if it may read and the fanout allows. */
  begin(neighbour: Neighbour, slot: number): boolean {
    const isFull = !neighbour.feeds && this.fanout >= this.fanoutMax;
    if (isFull || !this.mayRead(neighbour.id)) {
      this.say(neighbour);
      return false;
    }
    neighbour.feeds = true;
    neighbour.sentSlot = slot;
    neighbour.last = Math.max(neighbour.last, slot);
    this.feed(neighbour);
    return true;
  }

  /** Pushes or announces new entries. */
  spread(): void {
    for (const neighbour of this.neighbours.all) {
      if (neighbour.feeds) this.feed(neighbour);
      else this.announceInTime(neighbour);
    }
  }

  /** Pushes the entries that the neighbour lacks, within the flow control window. */
  feed(neighbour: Neighbour): void {
    const { tail } = this;
    while (neighbour.feeds && neighbour.sentSlot < tail.last) {
      if (neighbour.sentSlot + 1 < tail.first) {
        // Its next entry is no longer retained. Tell it, so that it asks another member.
        neighbour.feeds = false;
        this.say(neighbour);
        return;
      }
      const { sentSlot, last } = neighbour;
      if (sentSlot > last && tail.bytesFrom(last + 1, sentSlot) >= GOSSIP_FLOW_BYTES) return;
      neighbour.sentSlot = this.push(neighbour.id, sentSlot + 1, true);
    }
  }

  /** Returns the last slot pushed. */
  private push(to: MemberId, slot: number, isFeed: boolean): number {
    const { core, tail } = this;
    const member = core.memberTable.find(to);
    const { entries, round } = tail.from(slot, GOSSIP_CHUNK_BYTES);
    if (member === undefined || entries.length === 0 || !this.mayRead(to)) return tail.last;
    const message: Push = { type: 'push', round, isFeed, entries };
    core.send(to, member.meta.address, message, true);
    return slot + entries.length - 1;
  }

  private mayRead(id: MemberId): boolean {
    const { options, memberTable } = this.core;
    return options.mayRead?.(memberTable.find(id)?.meta.address ?? '') ?? true;
  }

  onWant(from: MemberId, { slot, feed }: Want): void {
    const { core, tail } = this;
    const neighbour = this.neighbours.find(from);
    if (slot < tail.first || (neighbour === undefined && slot > tail.last)) {
      this.sendHave(from, neighbour);
      return;
    }
    if (neighbour === undefined) {
      this.push(from, slot, false);
      return;
    }
    neighbour.heardAt = core.now;
    if (feed && this.begin(neighbour, slot - 1)) return;
    // At most one answer per tick, because a small request can cost a whole chunk.
    if (slot > tail.last || core.now === neighbour.servedAt) return;
    neighbour.servedAt = core.now;
    this.push(from, slot, neighbour.feeds);
  }

  /** The first tick that has anything to do. */
  get dueAt(): number {
    const { digestTicks, haveTicks } = this.core.tuning;
    let dueAt = Number.POSITIVE_INFINITY;
    for (const { announcedAt, newsAt, announcedLast, feeds } of this.neighbours.all) {
      const hasNews = !feeds && announcedLast < this.tail.last;
      dueAt = Math.min(dueAt, hasNews ? newsAt + haveTicks : announcedAt + digestTicks);
    }
    return dueAt;
  }

  tick(): void {
    const { core } = this;
    for (const neighbour of this.neighbours.all) {
      if (core.now - neighbour.announcedAt >= core.tuning.digestTicks) this.say(neighbour);
      else if (!neighbour.feeds) this.announceInTime(neighbour);
    }
  }

  private announceInTime(neighbour: Neighbour): void {
    const { core, tail } = this;
    if (neighbour.announcedLast >= tail.last) return;
    if (core.now - neighbour.newsAt >= core.tuning.haveTicks) this.say(neighbour);
  }

  say(neighbour: Neighbour): void {
    if (neighbour.announcedLast < this.tail.last) neighbour.newsAt = this.core.now;
    neighbour.announcedAt = this.core.now;
    neighbour.announcedLast = this.tail.last;
    this.sendHave(neighbour.id, neighbour);
  }

  private sendHave(to: MemberId, neighbour: Neighbour | undefined): void {
    const { core, tail } = this;
    const member = core.memberTable.find(to);
    if (member === undefined) return;
    const message: Have = {
      type: 'have',
      first: tail.first,
      last: tail.last,
      round: tail.roundOf(tail.last) ?? 0,
      isNeighbour: neighbour !== undefined,
      isFeed: neighbour?.feeds ?? false,
    };
    core.send(to, member.meta.address, message);
  }
}
