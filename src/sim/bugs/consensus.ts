import {
  DEEP_PIPELINE,
  edit,
  LEADERS_CHANGE,
  LITTLE_MEMORY,
  type PlantedBug,
  TAKING_TURNS,
} from './bug.ts';

const layer = 'consensus';

/** Frequent membership and leader changes. */
const MEMBERS_CHANGE = {
  ...TAKING_TURNS,
  spares: 2,
  faultEveryMs: 300,
  faults: ['reconfigure', 'reconfigure', 'takingTurns', 'kill'],
};

const SLOT_BY_SLOT = `
    {
      const after = this.decidedBefore;
      const own = core.log.slice(after + 1, Number.POSITIVE_INFINITY);
      const logs = [own, ...[...promises.values()].map(({ entries }) => entries)];
      const mixed = [];
      let previous = core.log.hashAt(after);
      for (let slot = after + 1; ; slot++) {
        const found = logs.flatMap((log) => log[slot - after - 1] ?? []);
        const [top] = found.sort((a, b) => b.round - a.round);
        if (top === undefined) break;
        const { round, kind, replica, body } = top;
        previous = core.options.chain(previous, slot, round, kind, replica, body);
        mixed.push({ ...top, hash: previous });
      }
      const last = after + mixed.length;
      const others = best ?? { accepted: core.accepted, decided: core.decided };
      if (mixed.length > 0) best = { ...others, last, entries: mixed };
    }
    const configurationBefore = core.configurationId;
    const { decided }`;

/** Bugs in Paxos. */
export const CONSENSUS_BUGS: readonly PlantedBug[] = [
  {
    name: 'phase 1 adopts slot by slot',
    layer,
    breaks: 'phase 1 adopts one whole log suffix; "Zab vs. Paxos"',
    edits: [
      edit(
        'core/paxos/election.ts',
        '\n    const configurationBefore = core.configurationId;\n    const { decided }',
        SLOT_BY_SLOT,
      ),
      // Every promise includes every slot.
      edit(
        'core/paxos/acceptor.ts',
        'const withEntries = isAhead && !isCorrupt;',
        'const withEntries = !isCorrupt && message.decided >= log.baseSlot;',
      ),
    ],
    faultEdits: DEEP_PIPELINE,
    focus: TAKING_TURNS,
  },
  {
    name: 'a promise counts with its first chunk',
    layer,
    breaks: 'phase 1 adopts one whole log suffix',
    edits: [
      edit(
        'core/paxos/election.ts',
        'promised.isComplete = message.isLast;',
        'promised.isComplete = true;',
      ),
    ],
    focus: { ...LEADERS_CHANGE, ...LITTLE_MEMORY },
  },
  {
    name: 'a log is entered with its first chunk',
    layer,
    breaks: 'phase 1 adopts one whole log suffix',
    edits: [
      edit('core/paxos/acceptor.ts', 'if (!message.isLast) {', 'if (this.staging === null) {'),
    ],
    faultEdits: DEEP_PIPELINE,
    focus: { ...TAKING_TURNS, ...LITTLE_MEMORY },
  },
  {
    name: 'a promise is not persisted',
    layer,
    breaks: 'fsync before acknowledging; Paxos Made Simple, 2.5',
    edits: [edit('core/paxos/paxos-state.ts', 'this.promisedWrite = this.saveState();', '')],
    focus: { ...TAKING_TURNS, faults: ['takingTurns', 'pause', 'kill'] },
  },
  {
    name: 'an acceptor forgets that it promised',
    layer,
    breaks: 'Paxos Made Simple, P1a',
    edits: [
      edit(
        'core/paxos/acceptor.ts',
        'const isOld = compareBallots(message.ballot, core.promised) < 0;',
        'const isOld = false;',
      ),
    ],
    focus: { ...LEADERS_CHANGE, faults: ['pause', 'chained', 'slowLinks', 'oneWay'] },
  },
  {
    name: 'catching up accepts a gap',
    layer,
    breaks: 'a log has no gaps',
    edits: [
      edit('core/paxos/paxos.ts', 'if (!core.log.agreesWith(after)) return false;', ''),
      edit(
        'server/cluster/catch-up/incoming-transfer.ts',
        'this.frames, slot + 1,',
        'this.frames, slot + 2,',
      ),
    ],
    focus: { ...LEADERS_CHANGE, ...LITTLE_MEMORY },
  },
  {
    name: 'an acknowledgement counts, whatever ballot and history it names',
    layer,
    breaks: 'an acknowledgement covers one durable history; ZOOKEEPER-4646',
    edits: [
      edit(
        'core/paxos/leader.ts',
        'if (progress === undefined || !sameBallot(message.ballot, this.ballot)) return;\n    if (message.configurationId',
        'if (progress === undefined) return;\n    if (message.configurationId',
      ),
      edit('core/paxos/leader.ts', 'if (hash === null || differs) return;', ''),
      edit(
        'core/paxos/leader.ts',
        'if (!message.synced) {',
        'progress.match = Math.max(progress.match, message.last);\n    if (!message.synced) {',
      ),
    ],
    faultEdits: DEEP_PIPELINE,
    focus: { ...TAKING_TURNS, faults: ['takingTurns', 'slowDisk', 'powerOff'] },
  },
  {
    name: 'truncation does not lower the durable index',
    layer,
    breaks: 'truncation lowers the durable index; ClickHouse #102629',
    edits: [
      edit('core/paxos/paxos-state.ts', 'this.durable = Math.min(this.durable, fromSlot - 1);', ''),
    ],
    faultEdits: DEEP_PIPELINE,
    focus: TAKING_TURNS,
  },
  {
    name: 'a leader counts its own vote before its sync',
    layer,
    breaks: 'fsync before acknowledging',
    edits: [
      edit(
        'core/paxos/leader.ts',
        'return this.core.isAcceptedDurable ? this.core.durable : 0;',
        'return this.core.log.lastSlot;',
      ),
    ],
    focus: { ...TAKING_TURNS, faults: ['takingTurns', 'slowDisk', 'powerOff'] },
  },
  {
    name: 'a log that is not on the disk yet is served',
    layer,
    breaks: 'only durable decided entries are served',
    edits: [
      edit(
        'server/cluster/catch-up/fetch-source.ts',
        'return replica.paxos.status.storedSlot;',
        'return replica.paxos.status.decidedSlot;',
      ),
    ],
    focus: {
      ...TAKING_TURNS,
      safetyMs: 20_000,
      servers: 5,
      retainBytes: 1_000,
      thinkMs: 20,
      faultEveryMs: 300,
      faults: ['takingTurns', 'slowDisk', 'kill'],
    },
  },
  {
    name: 'a read index is used again without asking a quorum',
    layer,
    breaks: 'each read needs a fresh read index; etcd #20418',
    edits: [
      edit('core/paxos/leader.ts', 'return this.probeWanted;', 'return this.confirmed;'),
      // Entries that only a deposed leader accepted hide the first slots that its peers decided.
      edit(
        'server/replica/leader-duties.ts',
        'const slot = this.paxos.status.readIndex;',
        'const slot = this.paxos.status.decidedSlot;',
      ),
    ],
    focus: {
      ...TAKING_TURNS,
      safetyMs: 5_000,
      faultEveryMs: 150,
      faults: ['pause', 'oneWay', 'slowLinks', 'partition'],
      steps: ['write', 'syncedRead'],
    },
  },
  {
    name: 'what is known to be decided is noted too high',
    layer,
    breaks: 'hints in the records are a lower bound',
    edits: [
      edit(
        'core/paxos/paxos-state.ts',
        'return Math.min(chosen, this.log.lastSlot, (stopSign ?? Number.POSITIVE_INFINITY) - 1);',
        'return Math.min(this.log.lastSlot, (stopSign ?? Number.POSITIVE_INFINITY) - 1);',
      ),
    ],
    focus: { ...TAKING_TURNS, faults: ['takingTurns', 'kill'] },
  },
  {
    name: 'a leader reconfigures before its own first entry is decided',
    layer,
    breaks: 'a new leader first commits an entry of its own; Ongaro 2015, single-server changes',
    edits: [
      edit(
        'core/paxos/leader.ts',
        'return this.openingSlot > 0 && this.core.decided >= this.openingSlot;',
        'return this.openingSlot > 0;',
      ),
      edit(
        'server/replica/pipeline/proposer.ts',
        'if (pendingReconfig === null || state.slot < paxos.status.lastSlot) return false;',
        'if (pendingReconfig === null) return false;',
      ),
    ],
    focus: { ...MEMBERS_CHANGE, steps: ['write'] },
  },
];
