/** Compares the archive with the log of a server that has survived the loss of its quorum. */
import { hexOf } from '../base/bytes.ts';
import { contains, countCommands, isClientWrite } from '../cluster/lineage/later-writes.ts';
import type { SurvivingLog } from '../cluster/lineage/position.ts';
import { ObjectStoreError } from '../io/object-store.ts';
import { StorageError } from '../storage/errors.ts';
import type { Archive } from './archive.ts';
import type { ArchivedHistory } from './history.ts';
import type { RestorePoint } from './ranges.ts';

/** The last restorable point of a history that has writes which the survivor lacks. */
export interface ArchiveLead extends RestorePoint {
  readonly state: 'ahead';
  readonly history: string;
  /** The client writes that the survivor lacks; null if the log between cannot be read. */
  readonly writes: number | null;
  /** Later entries are missing from the archive, so a restore must name this point. */
  readonly endsEarly: boolean;
}

export type ArchiveComparison =
  | ArchiveLead
  /** The survivor has every client write of the archive. */
  | { readonly state: 'covered' }
  /** Its later entries do not continue the survivor's log: one of the two is a clone's. */
  | { readonly state: 'conflicting' }
  /** It has nothing restorable of this ensemble. */
  | { readonly state: 'empty' }
  | { readonly state: 'unreachable'; readonly reason: string };

/** `onLead` gets what the listing shows, before the entries are read, which can take long. */
export async function compareArchive(
  archive: Archive,
  survivor: SurvivingLog,
  onLead: (lead: ArchiveLead) => void = () => {},
): Promise<ArchiveComparison> {
  const cluster = hexOf(survivor.clusterId);
  let state: 'empty' | 'covered' | 'conflicting' = 'empty';
  for (const history of archive.histories.toReversed()) {
    const range = history.ranges.at(-1);
    if (history.cluster !== cluster || range === undefined) continue;
    if (state === 'empty') state = 'covered';
    const { slot, zxid, timeMs } = range.end;
    if (slot <= survivor.decided.slot) continue;
    const lead: ArchiveLead = {
      state: 'ahead',
      history: history.id,
      slot,
      zxid,
      timeMs,
      writes: null,
      endsEarly: range.break !== null,
    };
    onLead(lead);
    if (range.start.slot > survivor.decided.slot) return lead;
    const writes = await countLaterWrites(archive, history, survivor, slot);
    if (writes === 'conflicting') state = writes;
    else if (writes !== 0) return { ...lead, writes };
  }
  return { state };
}

async function countLaterWrites(
  archive: Archive,
  history: ArchivedHistory,
  { storage, decided }: SurvivingLog,
  endSlot: number,
): Promise<number | 'conflicting' | null> {
  const own = { storage, decidedSlot: decided.slot, openings: [] };
  let writes = 0;
  try {
    for await (const entries of archive.source(history).log.entries(decided)) {
      for (const entry of entries) {
        // A recovery keeps the survivor's undecided entries too.
        if (!(await contains(own, entry))) writes += countCommands(entry, isClientWrite);
        if (entry.slot >= endSlot) return writes;
      }
    }
    return null;
  } catch (error) {
    if (error instanceof ObjectStoreError) return null;
    if (!(error instanceof StorageError)) throw error;
    return error.what.endsWith(`do not continue slot ${decided.slot}`) ? 'conflicting' : null;
  }
}

export function leadText({ writes }: ArchiveLead): string {
  if (writes === null) return 'later transactions';
  return `${writes} later ${writes === 1 ? 'write' : 'writes'}`;
}

/** Why a recovery must not go on without the operator's consent. */
export function leadRefusal(lead: ArchiveLead): string {
  return `the archive has ${leadText(lead)}; restore it instead, or add --accept-loss to recover with the older data`;
}
