import type { NamedServer } from '../../../common/protocol/ensemble-text.ts';
import { hasWildcard } from '../../../common/protocol/server-line.ts';
import { type Ancestor, findAncestor } from './ancestor.ts';
import type { Dispute, JoinSettings, NumberedLine } from './dispute.ts';
import { DivergentWriteSearch, OWN_START } from './divergent-write-search.ts';
import type { LocalHistoryReporter } from './history-reporter.ts';
import type { Neighbor } from './service-plan.ts';

const RELATIVES: readonly string[] = ['ancestor', 'successor', 'sibling'];

/** What this server tells `quoll resolve` while it knows of another ensemble. */
export class ConflictReporter {
  /** Of the process. Its role may differ, as while an ensemble shrinks to a standalone server. */
  private readonly settings: JoinSettings;
  /** See `Dispute`. A server that gives way keeps those of the order that it obeys. */
  linesToSet: readonly NumberedLine[] = [];
  private readonly localHistory: LocalHistoryReporter;
  private readonly inFile: readonly NamedServer[];
  /** Null while there is no other ensemble. */
  private search: DivergentWriteSearch | null = null;
  private isSearching = false;

  constructor(
    localHistory: LocalHistoryReporter,
    inFile: readonly NamedServer[],
    settings: JoinSettings,
  ) {
    this.settings = settings;
    this.localHistory = localHistory;
    this.inFile = inFile;
  }

  /** Call after each review of the neighbors. */
  update(clusterId: Uint8Array, neighbors: readonly Neighbor[], hasConflict: boolean): void {
    const relatives = neighbors.filter(
      (one) => one.isInContact && RELATIVES.includes(one.relation),
    );
    const record: Ancestor | undefined = relatives
      .map(({ reply }) => findAncestor(reply.ancestors, clusterId))
      .find((one) => one !== undefined);
    if (relatives.length === 0 && !hasConflict) this.search = null;
    else if (this.search?.splitSlot !== (record?.end.slot ?? OWN_START))
      this.search = new DivergentWriteSearch(record);
  }

  /** Reads what has been added to the log, unless a read is in flight. */
  async refresh(): Promise<void> {
    const { search, localHistory } = this;
    if (search === null || localHistory.instance === null || this.isSearching) return;
    const { storage, replica } = localHistory.instance;
    const { openings } = localHistory.memory;
    this.isSearching = true;
    try {
      await search.run({ storage, openings, decidedSlot: replica.paxos.status.storedSlot });
    } finally {
      this.isSearching = false;
    }
  }

  describe(): Dispute | undefined {
    const { search, settings, linesToSet } = this;
    if (search === null) return undefined;
    const { instance, state } = this.localHistory;
    const members = (instance?.replica.state ?? state)?.membership?.members ?? [];
    const tailSlot = instance?.storage.log.tail.slot;
    const { result } = search;
    return {
      ...settings,
      lines: this.linesWith(members),
      members: members.map(({ id }) => id),
      linesToSet,
      writes: result === null || tailSlot === undefined ? null : { ...result, tailSlot },
    };
  }

  /** The log has the addresses that a wildcard stands for, and the changes that reconfig made. */
  private linesWith(members: readonly NamedServer[]): readonly NumberedLine[] {
    const logged = this.localHistory.instance?.peering?.admissionStatus.trustsLog ? members : [];
    const inFile = this.inFile.map(
      (line) => (hasWildcard(line) && logged.find(({ id }) => id === line.id)) || line,
    );
    const added = logged.filter(({ id }) => !inFile.some((line) => line.id === id));
    return [...inFile, ...added];
  }
}
