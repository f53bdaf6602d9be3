import {
  type Ancestor,
  chosen,
  findAncestor,
  mergeAncestors,
  reopened,
  Succession,
} from '../../cluster/lineage/ancestor.ts';
import { isOfEnsemble, type LineageNote } from '../../cluster/lineage/note.ts';
import { hasQuorum } from '../../cluster/lineage/relatives.ts';
import { writeAncestors } from '../../datadir/ancestors.ts';
import type { Io } from '../io.ts';
import { type Neighbors, TELL_MS_MAX } from './neighbors.ts';

/** An old ensemble that has only elected a leader has given way by then. */
const STOPS_SERVING_MS = 5_000;

/** The successor's side: its ancestors, and whether one of them disputes its place. */
export class Ancestry {
  ancestors: readonly Ancestor[];
  private readonly io: Io;
  private readonly dataDir: string;
  private stored: readonly Ancestor[];
  private saving: Promise<void> = Promise.resolve();
  /** Since when each ancestor has been seen serving. A choice replaces the key. */
  private servingSinceMs = new Map<Ancestor, number>();
  private announced = '';

  constructor(io: Io, dataDir: string, ancestors: readonly Ancestor[]) {
    this.io = io;
    this.dataDir = dataDir;
    this.ancestors = this.stored = ancestors;
  }

  in(succession: Succession): Ancestor[] {
    return this.ancestors.filter((one) => one.succession === succession);
  }

  get refusesClients(): boolean {
    return this.ancestors.some(
      ({ succession }) => succession === Succession.contested || succession === Succession.keptOld,
    );
  }

  learn(ancestors: readonly Ancestor[]): void {
    this.ancestors = mergeAncestors(this.ancestors, ancestors);
  }

  advance(ancestors: readonly Ancestor[], succession: Succession): void {
    this.learn(ancestors.map((one) => ({ ...one, succession })));
  }

  /** `overrides`: also if the operator has chosen the successor. */
  contest(ancestor: Ancestor, overrides: boolean): void {
    this.advance([overrides ? reopened(ancestor) : ancestor], Succession.contested);
  }

  choose(ancestors: readonly Ancestor[], succession: Succession): void {
    const nowMs = this.io.clock.wallMs();
    this.learn(ancestors.map((one) => chosen(reopened(one), succession, nowMs)));
  }

  /** Takes over what members know, and a choice that the operator has made on the old side. */
  takeNews(neighbors: Neighbors): void {
    for (const { reply } of neighbors.answering('member')) this.learn(reply.ancestors);
    for (const { reply, isListed } of neighbors.answering('ancestor')) {
      const ancestor = findAncestor(this.ancestors, reply.clusterId);
      if (ancestor === undefined || !isListed) continue;
      if (reply.keepsOld && hasQuorum(reply)) this.choose([ancestor], Succession.keptOld);
      const chosenMs =
        ancestor.succession === Succession.keptNew ? ancestor.choice?.timeMs : undefined;
      const isRepeated = this.io.clock.wallMs() - (chosenMs ?? -Infinity) < 2 * TELL_MS_MAX;
      if (reply.keepsNew && !isRepeated) this.choose([ancestor], Succession.keptNew);
    }
  }

  /** Stops for an ancestor that goes on serving, also if that cannot find this ensemble. */
  watch(neighbors: Neighbors): void {
    const nowMs = this.io.clock.monotonicMs();
    const led = neighbors.answering('ancestor').filter(({ reply }) => reply.hasLeader);
    const isServing = (one: Ancestor): boolean =>
      led.some(({ reply }) => isOfEnsemble(reply, one.clusterId)) ||
      // Version 0.1.0 does not say. Two of its servers may be a quorum.
      neighbors.refusing.filter(({ clusterId }) => findAncestor([one], clusterId)).length > 1;
    const serving = this.ancestors.filter(isServing);
    this.servingSinceMs = new Map(
      serving.map((one) => [one, this.servingSinceMs.get(one) ?? nowMs]),
    );
    for (const [ancestor, sinceMs] of this.servingSinceMs)
      if (nowMs - sinceMs >= STOPS_SERVING_MS) this.contest(ancestor, true);
  }

  /** Tells the other members of a contest or a choice, once. */
  async announce(neighbors: Neighbors, clusterId: Uint8Array | null): Promise<void> {
    const news = this.ancestors.filter((one) => one.succession >= Succession.contested);
    const text = news.map(({ succession, choice }) => [succession, choice?.reopenings]).join();
    if (text === this.announced) return;
    this.announced = text;
    const knows = (note: LineageNote): boolean =>
      !isOfEnsemble(note, clusterId) || mergeAncestors(note.ancestors, news) === note.ancestors;
    await Promise.all(neighbors.peers().map((peer) => neighbors.tell(peer, knows)));
  }

  /** Writes what has changed. After a failure, such as a full disk, the next call tries again. */
  save(): Promise<void> {
    this.saving = this.saving.then(async () => {
      const { ancestors } = this;
      if (ancestors === this.stored) return;
      await writeAncestors(this.io, this.dataDir, ancestors).then(
        () => {
          this.stored = ancestors;
        },
        (error: unknown) => this.io.logger.debug({ error }, 'cannot write the ancestors file'),
      );
    });
    return this.saving;
  }
}
