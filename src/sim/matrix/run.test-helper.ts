import { assert } from '../../common/base/assert.ts';
import { Prng } from '../../common/base/prng.ts';
import type { SimDisk } from '../../common/io/memory/disk.ts';
import { Trace } from '../../common/io/memory/trace.ts';
import { SimWorld } from '../../common/io/memory/world.ts';
import type { ReasonCode } from '../../server/health/reasons.ts';
import { drawSites, type SiteLayout } from '../sites.ts';
import { type MatrixCase, type VolumeKind, wrongCount } from './cases.ts';
import type { MatrixEnsemble, Write } from './ensemble.test-helper.ts';
import {
  holds,
  MARKED_KINDS,
  markerOf,
  PRODUCTION_NAMES,
  type Prepared,
  prepare,
} from './volumes.test-helper.ts';

/** Relatives have this long to agree on which of them takes writes. */
const GRACE_US = 10_000_000;
const LATE_ROUNDS = 5;
const UNDO_ROUNDS_MAX = 25;
const FAILOVER_ROUNDS_MAX = 6;
/** These say that a server does not serve, but not why. */
const VAGUE: readonly ReasonCode[] = [
  'starting',
  'bootstrapping',
  'recovering',
  'no-leader',
  'catching-up',
  'membership-mismatch',
];
const RELATIVES = ['ancestor', 'production', 'successor'];

/** The ensemble that acknowledged a write, judged by its tree. */
function ensembleOf({ names }: Write): string {
  const marked = MARKED_KINDS.find((kind) => names.includes(markerOf(kind)));
  if (marked !== undefined) return marked === 'later-ancestor' ? 'ancestor' : marked;
  if (names.includes('production-1.')) return 'production';
  return names.includes('ancestor.') ? 'ancestor' : 'new';
}

/** Mounts the wrong volumes of one case, and later the right ones again. */
class Accident {
  private readonly matrixCase: MatrixCase;
  private readonly site: MatrixEnsemble;
  private readonly sets: Prepared['sets'];
  private readonly own: readonly number[];
  private readonly wrong: readonly number[];
  private readonly removed = new Map<number, SimDisk>();
  /** Acknowledged writes that only the loss of a right volume could excuse losing. */
  private readonly acknowledged: string[] = [...PRODUCTION_NAMES];
  private rounds = 0;

  constructor(matrixCase: MatrixCase, { production, sets }: Prepared) {
    this.matrixCase = matrixCase;
    this.site = production;
    this.sets = sets;
    this.own = production.addresses.filter((address) => this.kindAt(address) === 'own');
    this.wrong = production.addresses.filter((address) => !this.own.includes(address));
  }

  /** A quorum is on its own volumes, and has not found a successor, for which it would wait. */
  private get mustServe(): boolean {
    const { volumes } = this.matrixCase;
    return 2 * this.own.length > volumes.length && !volumes.includes('successor');
  }

  async happen(): Promise<void> {
    const { site } = this;
    const restarted = this.matrixCase.start === 'together' ? site.addresses : this.wrong;
    for (const address of restarted) this.removed.set(address, site.stop(address));
    for (const address of restarted) this.mount(address);
    const late: Write[][] = [];
    const agreedAtUs = site.world.nowUs + GRACE_US;
    while (site.world.nowUs < agreedAtUs) await this.round(this.own);
    while (late.length < LATE_ROUNDS) late.push(await this.round(this.own));
    this.checkService(late);
    this.checkCause();
  }

  async undo(): Promise<void> {
    const { site } = this;
    for (const address of this.wrong) this.checkKept(address, site.stop(address));
    for (const address of this.wrong) site.start(address, this.removed.get(address));
    const isWhole = await this.untilServing(site.addresses, UNDO_ROUNDS_MAX);
    const volumes = site.snapshots();
    const lost = this.acknowledged.filter((name) => !volumes.some((one) => holds(one, name)));
    assert(lost.length === 0, `no volume has the acknowledged writes ${lost.join(' ')}`);
    if (!this.mustServe) return this.checkCause();
    assert(isWhole, `not whole after the accident was undone: ${this.describe()}`);
    if (site.addresses.length < 3) return;
    const [stopped, ...others] = [...this.own, ...this.wrong];
    site.stop(stopped as number);
    const votes = await this.untilServing(others, FAILOVER_ROUNDS_MAX);
    assert(votes, `the repaired server does not vote: ${this.describe()}`);
  }

  private kindAt(address: number): VolumeKind {
    return this.matrixCase.volumes[address - 1] as VolumeKind;
  }

  private mount(address: number): void {
    const { site } = this;
    const kind = this.kindAt(address);
    if (kind === 'none') return;
    const volume = kind === 'own' ? this.removed.get(address) : this.sets.get(kind)?.[address - 1];
    // The volume has a `myid`, but some entry points write the machine's at each start.
    const keepsId = kind === 'other-member' && site.world.prng.chance(0.5);
    site.start(address, volume, keepsId ? (address % site.addresses.length) + 1 : address);
  }

  /** One write through each server. Those at the `right` addresses are on their own volumes. */
  private async round(right: readonly number[]): Promise<Write[]> {
    const writes = await this.site.round(`write-${++this.rounds}`);
    const trusted = writes.filter(({ address }) => this.mustServe || right.includes(address));
    for (const write of trusted) {
      const { address, names } = write;
      const missing = this.acknowledged.filter((name) => !names.includes(name));
      assert(missing.length === 0, `server ${address} serves without ${missing.join(' ')}`);
      const ensemble = ensembleOf(write);
      assert(!this.mustServe || ensemble === 'production', `server ${address} serves ${ensemble}`);
    }
    this.acknowledged.push(...trusted.map(({ name }) => name));
    return writes;
  }

  private async untilServing(addresses: readonly number[], roundsMax: number): Promise<boolean> {
    const { site } = this;
    for (let i = 0; i < roundsMax; i++) {
      const writes = await this.round(site.addresses);
      const isReady = (address: number): boolean =>
        writes.some((write) => write.address === address) &&
        site.service(address)?.countsForQuorum === true;
      if (addresses.every(isReady)) return true;
    }
    return false;
  }

  private checkService(rounds: readonly Write[][]): void {
    const writers = new Set(rounds.flat().map(ensembleOf));
    const relatives = RELATIVES.filter((one) => writers.has(one));
    assert(relatives.length <= 1, `relatives both take writes: ${relatives.join(' and ')}`);
    const serves = (address: number): boolean =>
      rounds.every((writes) => writes.some((write) => write.address === address));
    assert(!this.mustServe || this.own.every(serves), `the quorum stops: ${this.describe()}`);
    const { volumes } = this.matrixCase;
    const lost = volumes.filter((kind) => kind === 'none' || kind === 'empty').length;
    const mustWait = 2 * lost >= volumes.length && volumes.some((kind) => kind !== 'empty');
    assert(!mustWait || writers.size === 0, `it serves without a majority: ${this.describe()}`);
  }

  /** If a server runs and does not serve, some server must say why. */
  private checkCause(): void {
    const { site } = this;
    const isStuck = (address: number): boolean => site.service(address)?.acceptsSessions === false;
    const explains = (address: number): boolean =>
      site.errorOf(address) !== null ||
      (site.service(address)?.reasons ?? []).some(
        ({ code, severity }) => severity === 'warning' && !VAGUE.includes(code),
      );
    const isExplained = !site.addresses.some(isStuck) || site.addresses.some(explains);
    assert(isExplained, `no server names the cause: ${this.describe()}`);
  }

  private checkKept(address: number, volume: SimDisk): void {
    const kind = this.kindAt(address);
    const isKept = !MARKED_KINDS.includes(kind) || holds(volume, markerOf(kind));
    assert(isKept, `the writes of the ${kind} at address ${address} were deleted`);
  }

  private describe(): string {
    const { site } = this;
    const describeOne = (address: number): string => {
      const codes = site.service(address)?.reasons.map(({ code }) => code);
      const state = codes === undefined ? 'down' : codes.join('+') || 'serving';
      return `${address}: ${state} ${site.errorOf(address)?.slice(0, 80) ?? ''}`.trim();
    };
    return site.addresses.map(describeOne).join(', ');
  }
}

/** Throws if the ensemble breaks a guarantee during the case's accident, or after it. */
export async function runMatrixCase(
  matrixCase: MatrixCase,
  seed: number,
  print: ((line: string) => void) | null = null,
  given: Partial<SiteLayout> = {},
): Promise<void> {
  const world = new SimWorld(seed, new Trace(print));
  const prepared = await prepare(world, matrixCase);
  const placing = new Prng(seed);
  const layout = drawSites(placing, given);
  prepared.production.spread(layout, placing);
  const accident = new Accident(matrixCase, prepared);
  world.trace.note(world.nowUs, 'operator', 'mounts', { wrong: wrongCount(matrixCase), ...layout });
  await accident.happen();
  world.trace.note(world.nowUs, 'operator', 'undoes the accident');
  await accident.undo();
}
