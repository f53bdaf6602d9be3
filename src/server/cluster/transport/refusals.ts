/** Why a caller without credentials gets no data; see `DataGuard`. */
export type JoinRefusal = 'unlisted' | 'observer';

/**
 * Peers compare the part before the colon, so it belongs to the wire protocol. Version 0.11.0 only
 * logs the text, which therefore has the advice too.
 */
export const JOIN_REFUSALS: Readonly<Record<JoinRefusal, string>> = {
  unlisted:
    "the caller is not listed: the tree is protected, so add the caller's server line to the files of the other servers, or give them gossip.keyFile or gossip.insecure=true",
  observer:
    'dynamic observers are not accepted: give all servers the same gossip.keyFile, or set gossip.insecure=true on the voters too',
};

/** A refused server calls each peer again within a few seconds. */
const KEPT_MS = 5_000;
/** Callers can claim any number of ids. */
const SERVERS_MAX = 32;

/** The refusal that the text of a `refused` frame stands for, if any. */
export function joinRefusalIn(reason: string): JoinRefusal | null {
  const kinds = Object.keys(JOIN_REFUSALS) as JoinRefusal[];
  const [head] = reason.split(':', 1);
  return kinds.find((kind) => JOIN_REFUSALS[kind].startsWith(`${head}:`)) ?? null;
}

/** The servers that this one has refused lately, or those that have refused it. */
export class RecentRefusals {
  private readonly latest = new Map<number, { kind: JoinRefusal; atMs: number }>();
  private readonly nowMs: () => number;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  note(serverId: number, kind: JoinRefusal): void {
    const { latest } = this;
    latest.delete(serverId);
    latest.set(serverId, { kind, atMs: this.nowMs() });
    const [oldest = serverId] = latest.keys();
    if (latest.size > SERVERS_MAX) latest.delete(oldest);
  }

  /** Their ids, in order. */
  servers(wanted: JoinRefusal): number[] {
    const sinceMs = this.nowMs() - KEPT_MS;
    return [...this.latest]
      .filter(([, { kind, atMs }]) => kind === wanted && atMs > sinceMs)
      .map(([id]) => id)
      .sort((a, b) => a - b);
  }
}
