import { expect } from 'vitest';
import { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import { testChain } from './chain.test-helper.ts';
import { decodeMessage, encodeMessage } from './codec.ts';
import { type Entry, EntryKind } from './entry.ts';
import { decodeHardState, encodeHardState, type HardState } from './hard-state.ts';
import type { Envelope } from './messages.ts';
import { NO_OUTPUT } from './output.ts';
import { Paxos } from './paxos.ts';
import type { QuorumSpec } from './quorum.ts';
import { singleNodeOptions } from './single-node.test-helper.ts';
import type { Watermark } from './watermark.ts';

export const IDS: readonly number[] = [1, 2, 3];

/** Three cores, or those of `ids`. Disks complete at once, and messages pass through the codec. */
export class Trio {
  readonly cores: Map<number, Paxos> = new Map();
  readonly states: Map<number, HardState> = new Map();
  readonly down: Set<number> = new Set();
  /** Returns false for a message that is lost. */
  passes: (from: number, envelope: Envelope) => boolean = () => true;
  readonly decided: Map<number, Entry[]> = new Map();
  private readonly writes = new Map<number, number>();

  private readonly ids: readonly number[];
  private readonly sizes: Partial<QuorumSpec>;

  constructor(ids: readonly number[] = IDS, sizes: Partial<QuorumSpec> = {}) {
    this.ids = ids;
    this.sizes = sizes;
    for (const id of this.ids) this.start(id);
  }

  /** With an empty log, as in a new ensemble. */
  start(id: number, saved?: HardState): Paxos {
    const lone = singleNodeOptions(testChain);
    const { configuration } = lone.state;
    const voters = this.ids.map((one) => ({ id: one, weight: 1, group: 0 }));
    const quorums = { ...configuration.quorums, ...this.sizes, voters };
    const state = saved ?? { ...lone.state, configuration: { ...configuration, quorums } };
    const random = (below: number) => (id * 7) % below;
    const core = new Paxos({ ...lone, id, state, random, retainBytes: 1_000_000 });
    this.cores.set(id, core);
    this.writes.set(id, 0);
    this.decided.set(id, []);
    return core;
  }

  core(id: number): Paxos {
    return this.cores.get(id) as Paxos;
  }

  get leaders(): number[] {
    return this.ids.filter((id) => !this.down.has(id) && this.core(id).status.isOpen);
  }

  run(ticks = 400): void {
    for (let i = 0; i < ticks; i++) {
      const up = this.ids.filter((id) => !this.down.has(id));
      for (const id of up) this.core(id).tick();
      this.exchange(4);
    }
  }

  /** Delivers messages and completes writes, while no time passes. */
  exchange(rounds: number): void {
    const up = this.ids.filter((id) => !this.down.has(id));
    for (let round = 0; round < rounds; round++) {
      if (!up.map((id) => this.step(id)).includes(true)) return;
    }
  }

  /** False if the core had nothing to do. */
  private step(id: number): boolean {
    const core = this.core(id);
    if (core.status.wantsOpening) core.propose(EntryKind.opening, new Uint8Array(1));
    const output = core.drain();
    if (output === NO_OUTPUT) return false;
    const { writes, sends, decided, fetchFrom } = output;
    this.decided.get(id)?.push(...decided);
    if (fetchFrom !== null && !this.down.has(fetchFrom)) this.fetch(core, fetchFrom);
    for (const { to, message } of sends.filter((one) => !this.down.has(one.to))) {
      if (!this.passes(id, { to, message })) continue;
      const writer = new Writer();
      encodeMessage(writer, message);
      this.core(to).receive(id, decodeMessage(new Reader(writer.written())));
    }
    for (const write of writes) {
      if (write.kind !== 'append')
        this.states.set(id, decodeHardState(encodeHardState(write.state)));
      this.writes.set(id, (this.writes.get(id) ?? 0) + 1);
      core.written(this.writes.get(id) ?? 0);
    }
    return true;
  }

  private fetch(core: Paxos, from: number): void {
    const after = core.status.learnFrom;
    const entries = this.decided.get(from)?.slice(after.slot) ?? [];
    core.learn(after, entries, (entries.at(-1) ?? after).hash);
  }

  /** Empties the voter's disk, and tells it what a peer remembers. */
  rollBack(id: number, remembered: Watermark | null = this.core(id).status.watermark): void {
    expect(this.start(id).recall(remembered as Watermark, 1)).toBe(true);
    for (const peer of this.ids) if (peer !== id) this.core(peer).setCounted(id, true);
  }
}

export function running(): Trio {
  const trio = new Trio();
  trio.run();
  expect(trio.leaders).toHaveLength(1);
  return trio;
}
