/** What can be mounted at a voter's address. */
export const VOLUME_KINDS = [
  'own',
  /** The server does not run. */
  'none',
  'empty',
  'rolled-back',
  'other-member',
  /** Of a staging copy whose log continues production's. */
  'clone',
  'diverged-clone',
  /** Of the ensemble that production was rescued from. */
  'ancestor',
  /** The same, with writes from after the rescue. */
  'later-ancestor',
  /** Of an ensemble that was rescued from production, which has had writes since. */
  'successor',
  'unrelated',
] as const;
export type VolumeKind = (typeof VOLUME_KINDS)[number];

export interface MatrixCase {
  /** The volume at each address. Its length is the number of voters. */
  readonly volumes: readonly VolumeKind[];
  /** `serving`: only the servers that get another volume restart. `together`: all start. */
  readonly start: 'serving' | 'together';
}

export function nameOf({ volumes, start }: MatrixCase): string {
  return `${volumes.join(' ')}, ${start}`;
}

export function wrongCount({ volumes }: MatrixCase): number {
  return volumes.filter((kind) => kind !== 'own').length;
}

function assignments(voters: number): VolumeKind[][] {
  const kinds = VOLUME_KINDS.filter((kind) => voters > 1 || kind !== 'other-member');
  let all: VolumeKind[][] = [[]];
  for (let i = 0; i < voters; i++) all = all.flatMap((head) => kinds.map((one) => [...head, one]));
  return all;
}

function casesOf(voters: number): MatrixCase[] {
  return assignments(voters).flatMap((volumes) =>
    (['serving', 'together'] as const).map((start) => ({ volumes, start })),
  );
}

/** Every assignment for one to three voters. */
export const MATRIX: readonly MatrixCase[] = [1, 2, 3].flatMap(casesOf);
