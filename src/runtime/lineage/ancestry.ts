import { hexOf } from '../../base/bytes.ts';
import {
  type Ancestor,
  appealed,
  chosen,
  findAncestor,
  mergeAncestors,
  Succession,
} from '../../cluster/lineage/ancestor.ts';
import { isOfEnsemble, type LineageNote } from '../../cluster/lineage/note.ts';
import { type Hello, Purpose } from '../../cluster/transport/hello.ts';
import { writeAncestors } from '../../datadir/ancestors.ts';
import { SERVERS_MAX } from '../../protocol/server-id.ts';
import { parseServerLine } from '../../protocol/server-line.ts';
import type { Io } from '../io.ts';

export const CONTESTED =
  'the ensemble that this one replaced is running: rejecting clients until "quoll resolve" chooses one of them';
/** A member that knows about lineage has asked by then. */
const ASKS_WITHIN_MS = 5_000;

/** The successor's side: its ancestors, and whether one of them disputes its place. */
export class Ancestry {
  ancestors: readonly Ancestor[];
  /** Ids of the old voters that have contested since this server started. */
  readonly contesters: Set<number> = new Set();
  private readonly io: Io;
  private readonly dataDir: string;
  private stored: readonly Ancestor[];
  private saving: Promise<void> = Promise.resolve();
  /** By identity: when an old member first dialled without asking; Infinity once it has asked. */
  private readonly dialledMs = new Map<string, number>();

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
    const wasContested = this.refusesClients;
    this.ancestors = mergeAncestors(this.ancestors, ancestors);
    if (this.refusesClients && !wasContested) this.logContest();
  }

  advance(ancestors: readonly Ancestor[], succession: Succession): void {
    this.learn(ancestors.map((one) => ({ ...one, succession })));
  }

  choose(ancestors: readonly Ancestor[], succession: Succession): void {
    const nowMs = this.io.clock.wallMs();
    this.learn(ancestors.map((one) => chosen(one, succession, nowMs)));
  }

  logContest(): void {
    this.io.logger.error({ servers: [...this.contesters] }, CONTESTED);
  }

  /** A server has asked about lineage. It need not be listed to contest. */
  noteQuestion({ clusterId, identity, serverId }: Hello, purpose: number): void {
    const ancestor = findAncestor(this.ancestors, clusterId);
    if (ancestor === undefined) return;
    this.remember(identity, Number.POSITIVE_INFINITY);
    if (purpose !== Purpose.contest && purpose !== Purpose.appeal) return;
    if (this.contesters.size < SERVERS_MAX) this.contesters.add(serverId);
    if (purpose === Purpose.appeal) this.learn([appealed(ancestor)]);
    this.advance([ancestor], Succession.contested);
  }

  /** Records what a member of `own` or of an ancestor reports at a configured address. */
  noteAnswer(note: LineageNote, own: Uint8Array | null): void {
    const ancestor = findAncestor(this.ancestors, note.clusterId);
    if (isOfEnsemble(note, own)) this.learn(note.ancestors);
    else if (ancestor !== undefined && (note.keepsOld || note.keepsNew))
      this.choose([ancestor], note.keepsOld ? Succession.keptOld : Succession.keptNew);
  }

  /** A voter that dials but never asks runs an earlier version, which will not give way. */
  noteDial(hello: Hello): void {
    const line = parseServerLine(hello.line);
    const isOldVoter =
      findAncestor(this.ancestors, hello.clusterId) !== undefined &&
      typeof line !== 'string' &&
      line.role === 'participant';
    if (!isOldVoter) return;
    const nowMs = this.io.clock.monotonicMs();
    const sinceMs = this.dialledMs.get(hexOf(hello.identity));
    if (sinceMs === undefined) this.remember(hello.identity, nowMs);
    else if (nowMs - sinceMs > ASKS_WITHIN_MS) this.noteQuestion(hello, Purpose.contest);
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

  private remember(identity: Uint8Array, timeMs: number): void {
    if (this.dialledMs.size >= SERVERS_MAX) this.dialledMs.clear();
    this.dialledMs.set(hexOf(identity), timeMs);
  }
}
