import { expect } from 'vitest';
import { Reader } from '../base/reader.ts';
import { Writer } from '../base/writer.ts';
import { decodeMessage, encodeMessage } from './codec.ts';
import { EntryKind } from './entry.ts';
import { decodeHardState, encodeHardState, type HardState } from './hard-state.ts';
import { Paxos } from './paxos.ts';
import { testChain } from './testing/chain.ts';
import { loneOptions } from './testing/lone.ts';
import type { Watermark } from './watermark.ts';

export const IDS: readonly number[] = [1, 2, 3];

/** Three cores whose disks complete at once, and whose messages pass through the codec. */
export class Trio {
  readonly cores: Map<number, Paxos> = new Map();
  readonly states: Map<number, HardState> = new Map();
  readonly down: Set<number> = new Set();
  private readonly writes = new Map<number, number>();

  constructor() {
    for (const id of IDS) this.start(id);
  }

  /** With an empty log, as in a new ensemble. */
  start(id: number, saved?: HardState): Paxos {
    const lone = loneOptions(testChain);
    const { configuration } = lone.state;
    const voters = IDS.map((one) => ({ id: one, weight: 1, group: 0 }));
    const quorums = { ...configuration.quorums, voters };
    const state = saved ?? { ...lone.state, configuration: { ...configuration, quorums } };
    const random = (below: number) => (id * 7) % below;
    const core = new Paxos({ ...lone, id, state, random, retainBytes: 1_000_000 });
    this.cores.set(id, core);
    this.writes.set(id, 0);
    return core;
  }

  core(id: number): Paxos {
    return this.cores.get(id) as Paxos;
  }

  get leaders(): number[] {
    return IDS.filter((id) => !this.down.has(id) && this.core(id).isOpen);
  }

  run(ticks = 400): void {
    for (let i = 0; i < ticks; i++) {
      const up = IDS.filter((id) => !this.down.has(id));
      for (const id of up) this.core(id).tick();
      this.exchange(4);
    }
  }

  /** Delivers messages and completes writes, while no time passes. */
  exchange(rounds: number): void {
    const up = IDS.filter((id) => !this.down.has(id));
    for (let round = 0; round < rounds; round++) for (const id of up) this.step(id);
  }

  private step(id: number): void {
    const core = this.core(id);
    if (core.wantsOpening) core.propose(EntryKind.opening, new Uint8Array(1));
    const { writes, sends } = core.drain();
    for (const { to, message } of sends.filter((one) => !this.down.has(one.to))) {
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
  }

  rollBack(id: number): void {
    const remembered = this.core(id).watermark as Watermark;
    expect(this.start(id).recall(remembered, 1)).toBe(true);
  }
}

export function running(): Trio {
  const trio = new Trio();
  trio.run();
  expect(trio.leaders).toHaveLength(1);
  return trio;
}
