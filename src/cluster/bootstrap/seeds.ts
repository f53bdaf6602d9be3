import { DecodeError, type Reader } from '../../base/reader.ts';
import type { Writer } from '../../base/writer.ts';
import { type QuorumSpec, Quorums } from '../../paxos/quorum.ts';

/** `spent`: the server has no data to offer, but knows that its ensemble must not start empty. */
export const SEED_KINDS = ['spent', 'take-over', 'import', 'restore'] as const;

/** Describes existing data from which a server offers to bootstrap the ensemble. */
export interface Seed {
  readonly kind: (typeof SEED_KINDS)[number];
  /** ZooKeeper's currentEpoch and acceptedEpoch. For a restore: 0, and the epoch to exceed. */
  readonly epoch: number;
  readonly acceptedEpoch: number;
  /** The last transaction of the source. */
  readonly zxid: number;
}

export const SPENT: Seed = { kind: 'spent', epoch: 0, acceptedEpoch: 0, zxid: 0 };

/**
 * Given the seeds of all servers, returns the id of the voter that creates the ensemble, or the
 * reason why none may. As in ZooKeeper, the highest epoch and then the highest zxid wins.
 */
export function chooseSeed(seeds: ReadonlyMap<number, Seed>, quorums: QuorumSpec): number | string {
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
  return best.id;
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

/** `kind:u8 epoch:f64 acceptedEpoch:f64 zxid:f64` */
export function encodeSeed(writer: Writer, { kind, epoch, acceptedEpoch, zxid }: Seed): void {
  writer.u8(SEED_KINDS.indexOf(kind));
  for (const value of [epoch, acceptedEpoch, zxid]) writer.f64(value);
}

export function decodeSeed(reader: Reader): Seed {
  const seed = seedOf(SEED_KINDS[reader.u8()], [reader.f64(), reader.f64(), reader.f64()]);
  if (seed === null) throw new DecodeError('invalid seed');
  return seed;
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
