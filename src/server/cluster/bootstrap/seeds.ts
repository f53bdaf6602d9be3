import { DecodeError, type Reader } from '../../../common/base/reader.ts';
import type { Writer } from '../../../common/base/writer.ts';
import { type QuorumSpec, Quorums } from '../../../core/paxos/quorum.ts';
import { putList, takeList } from '../transport/fields.ts';

/** `spent`: the server has no data to offer, but knows that its ensemble must not start empty. */
export const SEED_KINDS = ['spent', 'take-over', 'import', 'restore'] as const;

/** The size of a tree. Trees with the same last transaction differ only if one is damaged. */
export interface TreeCounts {
  readonly znodes: number;
  readonly dataBytes: number;
}

export interface CountsAt extends TreeCounts {
  readonly zxid: number;
}

/** Describes existing data from which a server offers to bootstrap the ensemble. */
export interface Seed {
  readonly kind: (typeof SEED_KINDS)[number];
  /** ZooKeeper's currentEpoch and acceptedEpoch. For a restore: 0, and the epoch to exceed. */
  readonly epoch: number;
  readonly acceptedEpoch: number;
  /** The last transaction of the source. */
  readonly zxid: number;
  /** Of ZooKeeper's data. They are not stored, so a seed that is read from disk has none. */
  readonly counts?: TreeCounts | undefined;
  /** Of a take-over: the counts at its latest zxids, oldest first. Version 0.11.0 sends none. */
  readonly trail?: readonly CountsAt[] | undefined;
}

export interface SeedChoice {
  /** The voter that creates the ensemble. */
  readonly serverId: number;
  /** Each voter's counts, if another tree than the chosen one has the same last transaction. */
  readonly difference?: string;
}

type VoterSeed = Seed & { readonly id: number };

export const SPENT: Seed = { kind: 'spent', epoch: 0, acceptedEpoch: 0, zxid: 0 };

const KEEP_ONE = 'Decide whose data to keep, and stop all the other voters. On each of those,';
/** A take-over needs ZooKeeper's data on a quorum, so emptying the other voters would not do. */
const TIE_ADVICE = {
  takeOver: `${KEEP_ONE} move the version-2 directories in dataDir and dataLogDir away, and put copies of that server's in their place, with the same owner. Then start them again. To return to ZooKeeper instead, stop all servers and run "quoll cancel-take-over" on each`,
  import: `${KEEP_ONE} move the quoll directories in dataDir and dataLogDir away. Then start them again`,
};
const AHEAD_ADVICE =
  'Its last writes may have been acknowledged, so Quoll does not drop them. Stop all servers, and run "quoll cancel-take-over" on each. Start ZooKeeper on the voters with intact data first. Once they have a leader, move the version-2 directories of the damaged ones away, and start them too. Then take over again';

/**
 * Given the seeds of all servers, returns the voter that creates the ensemble, or the reason why
 * none may. As in ZooKeeper, the highest epoch and then the highest zxid wins.
 */
export function chooseSeed(
  seeds: ReadonlyMap<number, Seed>,
  quorums: QuorumSpec,
): SeedChoice | string {
  const offers = quorums.voters.flatMap(({ id }) => {
    const seed = seeds.get(id);
    return seed === undefined ? [] : [{ ...seed, id }];
  });
  const ranked = offers
    .filter(({ kind }) => kind !== 'spent')
    .sort((a, b) => b.epoch - a.epoch || b.zxid - a.zxid || a.id - b.id);
  const [best] = ranked;
  if (best === undefined) {
    return 'the ensemble or the ZooKeeper that it replaces had data, but no voter has it now; check dataDir, or restore a backup. "quoll restore SOURCE --dry-run" shows which backup, archive or set-aside directory is the newest';
  }
  const found = offers
    .map(
      ({ id, kind, epoch, zxid }) =>
        `server ${id}: ${kind}, epoch ${epoch}, zxid 0x${zxid.toString(16)}`,
    )
    .join('; ');
  const differs = ({ kind, zxid }: Seed): boolean =>
    kind !== best.kind || (kind === 'restore' && zxid !== best.zxid);
  if (ranked.some(differs)) return `the voters have data from different sources (${found})`;
  // Some releases write currentEpoch before the history that belongs to it (ZOOKEEPER-4643).
  const isCurrent = ({ zxid }: Seed): boolean => zxid <= best.zxid;
  if (!ranked.every(isCurrent))
    return `the highest epoch lacks the highest zxid; cancel and let ZooKeeper synchronize (${found})`;
  // ZooKeeper acknowledged by majority, whatever quorum sizes Quoll is to use.
  const majority = new Quorums({ ...quorums, electionSize: 0, writeSize: 0 });
  if (
    best.kind === 'take-over' &&
    !majority.isElectionQuorum(new Set(ranked.map(({ id }) => id)))
  ) {
    return `fewer than a quorum of the voters have ZooKeeper data; check dataDir (${found})`;
  }
  // An election without writes raises the epoch, and leaves the tree as it is.
  const equals = ranked.filter(({ zxid }) => zxid === best.zxid);
  const choice = chooseTree(best, equals);
  return typeof choice === 'string' ? choice : (findDamage(choice.serverId, ranked) ?? choice);
}

/**
 * After a stop under load, the chosen voter may be the only one with its last transactions. Each
 * other voter is therefore compared with it at the last zxid that both have, and most must agree.
 * A snapshot can show a change before the log does, but only a committed one. So intact voters
 * agree at least from the last zxid that a majority has.
 */
function findDamage(chosenId: number, seeds: readonly VoterSeed[]): string | null {
  // A voter that sends no trail does not compare them either, and all must choose alike.
  if (seeds.some(({ trail }) => trail === undefined)) return null;
  const chosen = new Map(
    seeds.find(({ id }) => id === chosenId)?.trail?.map((one) => [one.zxid, countsText(one)]),
  );
  const differences: string[] = [];
  let agreeing = 1;
  for (const { id, trail } of seeds.filter((one) => one.id !== chosenId)) {
    const common = trail?.findLast(({ zxid }) => chosen.has(zxid));
    if (common === undefined) continue;
    const own = chosen.get(common.zxid);
    const other = countsText(common);
    if (own === other) agreeing++;
    else {
      const zxid = `0x${common.zxid.toString(16)}`;
      differences.push(`at zxid ${zxid}, server ${chosenId}: ${own}; server ${id}: ${other}`);
    }
  }
  if (agreeing > differences.length) return null;
  return `server ${chosenId} has the latest transactions, but different data than other voters before them (${differences.join('; ')}). ${AHEAD_ADVICE}`;
}

function countsText({ znodes, dataBytes }: TreeCounts): string {
  return `${znodes} znodes, ${dataBytes} data bytes`;
}

/** Among seeds with the same last transaction, the first with the tree that most of them have. */
function chooseTree(best: VoterSeed, equals: readonly VoterSeed[]): SeedChoice | string {
  const trees = new Map<string, number[]>();
  for (const { id, counts } of equals) {
    // Without every voter's counts, the voters could not all choose alike.
    if (counts === undefined) return { serverId: best.id };
    const tree = countsText(counts);
    trees.set(tree, [...(trees.get(tree) ?? []), id]);
  }
  const [most = [], next] = [...trees.values()].sort((a, b) => b.length - a.length);
  const [serverId = best.id] = most;
  if (next === undefined) return { serverId };
  const difference = [...trees]
    .flatMap(([tree, ids]) => ids.map((id) => `server ${id}: ${tree}`))
    .join('; ');
  if (most.length > next.length) return { serverId, difference };
  const advice = best.kind === 'take-over' ? TIE_ADVICE.takeOver : TIE_ADVICE.import;
  return `the voters have different data at zxid 0x${best.zxid.toString(16)}, and no tree is more common than all others (${difference}). ${advice}`;
}

/** After an election without writes, clients have seen an epoch that no log contains. */
export function epochAfter(seeds: readonly Seed[]): number {
  const epochs = seeds.flatMap((seed) => [
    seed.epoch,
    seed.acceptedEpoch,
    Math.floor(seed.zxid / 2 ** 32),
  ]);
  return Math.max(...epochs) + 1;
}

/**
 * ```
 * seed   := kind:u8 epoch:f64 acceptedEpoch:f64 zxid:f64 [counts [length:i32 (zxid:f64 counts)*]]
 * counts := znodes:i64 dataBytes:i64
 * ```
 * A seed ends its message, and version 0.11.0 ignores what follows the first counts.
 */
export function encodeSeed(writer: Writer, seed: Seed): void {
  const { kind, epoch, acceptedEpoch, zxid, counts, trail } = seed;
  writer.u8(SEED_KINDS.indexOf(kind));
  for (const value of [epoch, acceptedEpoch, zxid]) writer.f64(value);
  if (counts === undefined) return;
  const putCounts = ({ znodes, dataBytes }: TreeCounts): void => {
    writer.i64(znodes);
    writer.i64(dataBytes);
  };
  putCounts(counts);
  if (trail === undefined) return;
  putList(writer, trail, (one) => {
    writer.f64(one.zxid);
    putCounts(one);
  });
}

export function decodeSeed(reader: Reader): Seed {
  const seed = seedOf(SEED_KINDS[reader.u8()], [reader.f64(), reader.f64(), reader.f64()]);
  if (seed === null) throw new DecodeError('invalid seed');
  if (reader.remaining === 0) return seed;
  const takeCounts = (): TreeCounts => ({ znodes: reader.i64(), dataBytes: reader.i64() });
  const counts = takeCounts();
  if (reader.remaining === 0) return { ...seed, counts };
  const trail = takeList(reader, () => ({ zxid: reader.f64(), ...takeCounts() }));
  return { ...seed, counts, trail };
}

/** Null unless the fields are valid. */
export function seedOf(name: string | undefined, numbers: readonly number[]): Seed | null {
  const kind = SEED_KINDS.find((one) => one === name);
  const [epoch = -1, acceptedEpoch = -1, zxid = -1] = numbers;
  const isValid = [epoch, acceptedEpoch, zxid].every(
    (one) => Number.isSafeInteger(one) && one >= 0,
  );
  return kind !== undefined && isValid ? { kind, epoch, acceptedEpoch, zxid } : null;
}
