/**
 * The znode names of a wait queue. Clients of different libraries can share a queue if each
 * recognises the others' names.
 */
export interface LineNames {
  /** Our znode's name without the sequence number, given a unique id. */
  readonly own: (id: string) => string;
  /** Matches the contenders to wait for. The first group is the sequence number. */
  readonly rivals: RegExp;
}

/** As Curator names them: `_c_UUID-lock-0000000007`. */
export function curatorName(mark: string): LineNames['own'] {
  return (id) => `_c_${id}-${mark}`;
}

/** As kazoo names them: `UUID__lock__0000000007`, the UUID without hyphens. */
export function kazooName(mark: string): LineNames['own'] {
  return (id) => id.replaceAll('-', '') + mark;
}

export interface Front {
  readonly count: number;
  /** The closest rival ahead; null if there is none. */
  readonly nearest: string | null;
}

/**
 * The rivals ahead of a sequence number. The parent's 32-bit counter can wrap from 2147483647 to
 * -2147483648, which a busy lock reaches within weeks, so numbers are compared by distance.
 */
export function inFrontOf(number: number, names: readonly string[], rivals: RegExp): Front {
  let count = 0;
  let nearest: string | null = null;
  let shortest = Number.POSITIVE_INFINITY;
  for (const name of names) {
    const match = rivals.exec(name);
    if (match === null) continue;
    const distance = (number - Number(match[1])) | 0;
    if (distance <= 0) continue;
    count += 1;
    if (distance >= shortest) continue;
    nearest = name;
    shortest = distance;
  }
  return { count, nearest };
}
