import { hexOf } from '../../../common/base/bytes.ts';
import { sleep } from '../../../common/io/clock.ts';
import type { LineageDriver } from './driver.ts';
import { type Loser, planRejoining, type Rejoining } from './rejoining.ts';
import type { EnsembleConflict } from './service-plan.ts';
import { isSearching, tailOf, writesSinceSplit } from './side-writes.ts';
import type { Keep } from './sides.ts';
import { type ComparedSide, type SideMember, sideOf } from './sides.ts';
import { isOfEnsemble, type LineageSummary } from './summary.ts';

const OTHER_SIDE = { old: 'new', new: 'old', sibling: 'other' } as const;
const SEARCH_POLL_MS = 100;
/** After this time, a side whose logs are still being read is shown as unknown. */
const SEARCH_MS_MAX = 2_000;

/** By cluster id: the end of each side's log when the operator asked. */
export type DueSlots = ReadonlyMap<string, number>;

export function selfIn({ self, summary }: LineageDriver): SideMember {
  const [own] = self.servers.find(({ id }) => id === self.serverId)?.addresses ?? [];
  const address = { host: own?.host ?? '', port: own?.quorumPort ?? 0 };
  return { serverId: self.serverId, address, reply: summary };
}

export function runsOf(servers: readonly SideMember[]): number[] {
  return servers.map(({ reply }) => reply.live.runId);
}

export function keepsOwnSide({ side }: EnsembleConflict, keep: Keep): boolean {
  return keep === 'this' || keep === side;
}

/** This server's side first, then each other ensemble that answers. */
export function shownBy(
  lineage: LineageDriver,
  conflict: EnsembleConflict,
  dueSlots: DueSlots = new Map(),
): { sides: ComparedSide[]; fingerprint: string } {
  const { side } = conflict;
  const groups = groupsOf(lineage, conflict);
  const sides = groups.map((group, i): ComparedSide => {
    const name = i > 0 ? OTHER_SIDE[side] : side === 'sibling' ? 'this' : side;
    const rivals = summariesOf(i > 0 ? (groups[0] ?? []) : groups.slice(1).flat());
    const writes = writesSinceSplit(summariesOf(group), rivals, dueSlots.get(keyOf(group)));
    return { ...sideOf(name, group), writesSinceSplit: writes };
  });
  return { sides, fingerprint: [...new Set(runsOf(groups.flat()))].sort().join() };
}

/** Asks the servers in contact until they have searched their logs for what those hold now. */
export async function compareWrites(lineage: LineageDriver): Promise<DueSlots> {
  const { conflict } = lineage.plan;
  if (conflict === null) return new Map();
  const { clock } = lineage.io;
  const untilMs = clock.monotonicMs() + SEARCH_MS_MAX;
  const ask = async (): Promise<SideMember[][]> => {
    const listed = lineage.neighbors.all.filter((one) => one.isListed && one.isInContact);
    lineage.searchWrites();
    await lineage.ask(
      listed.map(({ serverId, address }) => ({ serverId, addresses: [address], identity: null })),
    );
    return groupsOf(lineage, conflict);
  };
  let groups = await ask();
  const dueSlots = new Map(groups.map((group) => [keyOf(group), tailOf(summariesOf(group))]));
  const isPending = (group: SideMember[]): boolean =>
    isSearching(summariesOf(group), dueSlots.get(keyOf(group)) ?? 0);
  while (groups.some(isPending) && clock.monotonicMs() < untilMs) {
    await sleep(clock, SEARCH_POLL_MS);
    groups = await ask();
  }
  return dueSlots;
}

/** Whether the servers that this choice empties can join the ensemble that it keeps. */
export function rejoiningOf(
  lineage: LineageDriver,
  conflict: EnsembleConflict,
  keep: Keep,
): Rejoining {
  const self = selfIn(lineage);
  const members = lineage.neighbors.inContact('member');
  const rivals = lineage.neighbors.inContact(conflict.rival);
  if (keepsOwnSide(conflict, keep)) {
    const losers = rivals.map(
      (one): Loser => ({ ...one, listsKept: one.hasCalled, isListedByKept: one.isListed }),
    );
    return planRejoining([self, ...members], oneEach(losers));
  }
  const listsKept = rivals.some(({ isListed }) => isListed);
  const isListedByKept = rivals.some(({ hasDialled }) => hasDialled);
  const others = members.map((one): Loser => ({ ...one, listsKept: false, isListedByKept: false }));
  return planRejoining(rivals, oneEach([{ ...self, listsKept, isListedByKept }, ...others]));
}

/** A server may answer at several addresses. */
function oneEach(servers: readonly Loser[]): Loser[] {
  return servers.filter((one, i) => servers.findIndex((a) => a.serverId === one.serverId) === i);
}

function groupsOf(lineage: LineageDriver, { rival }: EnsembleConflict): SideMember[][] {
  const rivals = lineage.neighbors.inContact(rival);
  const others = rivals
    .map(({ reply }) => rivals.filter((one) => isOfEnsemble(one.reply, reply.clusterId)))
    .filter((group, i) => group[0] === rivals[i]);
  return [[selfIn(lineage), ...lineage.neighbors.inContact('member')], ...others];
}

function summariesOf(group: readonly SideMember[]): LineageSummary[] {
  return group.map(({ reply }) => reply);
}

function keyOf([first]: readonly SideMember[]): string {
  return hexOf(first?.reply.clusterId ?? new Uint8Array());
}
