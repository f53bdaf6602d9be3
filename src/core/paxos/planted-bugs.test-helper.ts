import type { Acceptor } from './acceptor.ts';
import { type Ballot, compareBallots, NO_BALLOT } from './ballot.ts';
import { testChain } from './chain.test-helper.ts';
import { run, type Weights } from './chaos.test-helper.ts';
import type { Election, Promised } from './election.ts';
import type { Entry } from './entry.ts';
import { HONEST, type Hooks } from './member.test-helper.ts';
import type { Message } from './messages.ts';
import { Paxos, type PaxosOptions } from './paxos.ts';
import type { PaxosState } from './paxos-state.ts';
import type { SharedFields } from './status.ts';

/** A bug that other implementations have had, or that a careless change could introduce. */
export interface PlantedBug {
  readonly name: string;
  /** What the mistake breaks. */
  readonly breaks: string;
  /** The harness must find it within this many seeds. */
  readonly seedsMax: number;
  readonly hooks: Hooks;
  readonly focus: Partial<Weights>;
}

/** A core's private parts, accessed only to break them. */
interface Insides {
  core: PaxosState;
  acceptor: Acceptor;
  election: Election;
  shared: SharedFields;
}

type Any = Record<string, unknown>;

/** A core with some of its insides replaced. */
function broken(breakIt: (insides: Insides, paxos: Paxos) => void): Partial<Hooks> {
  return {
    create: (options: PaxosOptions) => {
      const paxos = new Paxos(options);
      requireMembers(paxos, 'core', 'acceptor', 'election', 'shared');
      breakIt(paxos as unknown as Insides, paxos);
      return paxos;
    },
  };
}

/** The compiler cannot check a private name, and `findBug` would take a crash for the bug. */
function requireMembers(target: object, ...names: string[]): void {
  const missing = names.find((name) => !(name in target));
  if (missing === undefined) return;
  const owner = target.constructor.name;
  throw new Error(`src/core/paxos/${owner.toLowerCase()}.ts: ${owner} has no member "${missing}"`);
}

function replaceGetter(target: object, name: string, get: () => unknown): void {
  requireMembers(target, name);
  Object.defineProperty(target, name, { get, configurable: true });
}

/** Replaces a method, private ones too; the new one is given the old one. */
function replaceMethod(
  target: object,
  name: string,
  make: (old: (...args: never[]) => unknown) => (...args: never[]) => unknown,
): void {
  requireMembers(target, name);
  const methods = target as unknown as Any;
  const old = methods[name] as (...args: never[]) => unknown;
  methods[name] = make(old.bind(target));
}

function bug(
  name: string,
  breaks: string,
  seedsMax: number,
  hooks: Partial<Hooks>,
  focus: Partial<Weights> = {},
): PlantedBug {
  return { name, breaks, seedsMax, hooks: { ...HONEST, ...hooks }, focus };
}

const onDelivery = (change: (message: Message) => Message): Partial<Hooks> => ({
  deliver: (message) => change(message),
});

/**
 * Phase 1 slot by slot: takes each slot's entry with the highest ballot, and rehashes the chain.
 */
function mixLogs({ election, core }: Insides): void {
  requireMembers(election, 'promises', 'decidedBefore');
  replaceMethod(election, 'win', (win) => () => {
    const promises = (election as unknown as { promises: Map<number, Promised> }).promises;
    const after = (election as unknown as { decidedBefore: number }).decidedBefore;
    const own = { accepted: core.accepted, entries: core.log.slice(after + 1, 1e9) };
    const logs = [own, ...promises.values()].sort((a, b) => compareBallots(b.accepted, a.accepted));
    let previous = core.log.hashAt(after) as Uint8Array;
    const mixed: Entry[] = [];
    for (let slot = after + 1; ; slot++) {
      const found = logs.map(({ entries }) => entries[slot - after - 1]).find((e) => e);
      if (found === undefined) break;
      const { round, kind, replica, body } = found;
      previous = testChain(previous, slot, round, kind, replica, body);
      mixed.push({ ...found, hash: previous });
    }
    for (const [id, promised] of promises) {
      const last = Math.max(promised.last, after + mixed.length);
      const accepted = logs[0]?.accepted ?? NO_BALLOT;
      promises.set(id, { ...promised, accepted, last, entries: [...mixed] });
    }
    win();
  });
}

/** Many reads, while leaders change. */
const READS: Partial<Weights> = {
  read: 100,
  deliver: 300,
  disk: 60,
  tick: 20,
  propose: 20,
  pause: 0,
  partition: 3,
  heal: 1,
  crash: 0,
  handOver: 10,
};

/** Leaders are partitioned with undecided proposals, and return with them. */
const CUT_OFF: Partial<Weights> = {
  propose: 20,
  deliver: 100,
  disk: 60,
  tick: 30,
  partition: 6,
  heal: 3,
  handOver: 6,
  crash: 0,
  pause: 0,
  damage: 0,
  trim: 0,
  reconfigure: 0,
};

/** Each bug alters its own core, disk or network. Production code has no hooks for them. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  bug('acknowledges before the sync', 'persist before replying; etcd #14370', 20, {
    writtenEarly: (write) => write.kind === 'append',
  }),
  bug('a leader counts its own vote before its sync', 'persist before replying', 200, {
    ...broken(({ core }, paxos) => {
      replaceMethod(paxos, 'propose', (propose) => (...args) => {
        const slot = propose(...args);
        core.durable = core.log.lastSlot;
        return slot;
      });
    }),
  }),
  bug('a promise is not persisted', 'persist before replying; Paxos Made Simple, 2.5', 20, {
    persist: (write, { state }) =>
      write.kind === 'state'
        ? { ...write, state: { ...write.state, promised: state.promised } }
        : write,
  }),
  bug(
    'adopt is torn in two: the state without the log',
    'a log is adopted whole',
    2000,
    { tear: (write) => (write.kind === 'adopt' ? { kind: 'state', state: write.state } : null) },
    { crash: 10, start: 10 },
  ),
  bug('a promise counts with its first chunk', 'a log is adopted whole', 2000, {
    ...onDelivery((m) => (m.type === 'promise' ? { ...m, isLast: true } : m)),
  }),
  bug('a log is entered chunk by chunk', 'a log is adopted whole', 2000, {
    ...onDelivery((m) => (m.type === 'acceptSync' ? { ...m, isLast: true } : m)),
  }),
  bug(
    'phase 1 adopts slot by slot',
    'a log is adopted whole; "Zab vs. Paxos"',
    2000,
    broken(mixLogs),
    CUT_OFF,
  ),
  bug('phase 1 adopts the longest log, whatever its ballot', 'P2c', 10_000, {
    deliver: (m, { paxos }) =>
      m.type === 'promise' && paxos !== null ? { ...m, accepted: paxos.status.accepted } : m,
  }),
  bug(
    'truncation does not lower the durable index',
    'truncation lowers the durable index; ClickHouse #102629',
    2000,
    {
      ...broken(({ core }) => {
        replaceMethod(core, 'truncate', (truncate) => (...args) => {
          const { durable } = core;
          truncate(...args);
          core.durable = Math.min(durable, core.log.lastSlot + 1);
        });
      }),
    },
  ),
  bug(
    'what a heartbeat says to be there counts as acknowledged',
    'acknowledge only what is durable; ZOOKEEPER-4646',
    500,
    {
      deliver: (m, { paxos }) => {
        if (m.type !== 'heartbeatReply' || !m.synced || paxos?.status.role !== 'leader') return m;
        const { ballot, configurationId, last: slot } = m;
        const hash = paxos.status.hashAt(slot);
        return hash === null ? m : { type: 'accepted', ballot, configurationId, slot, hash };
      },
    },
  ),
  bug('an acceptor forgets that it promised', 'P1a', 500, {
    ...broken(({ acceptor }) => replaceMethod(acceptor, 'refuses', () => () => false)),
  }),
  bug(
    'an old configuration is listened to',
    'one reconfiguration at a time',
    3000,
    {
      ...broken(({ acceptor }) =>
        replaceMethod(acceptor, 'refuses', (refuses) => (...args) => {
          const [from, message] = args as unknown as [number, Message];
          return refuses(...([from, { ...message, configurationId: 1e9 }] as unknown as never[]));
        }),
      ),
    },
    { reconfigure: 15, propose: 20 },
  ),
  bug('an accept does not name its predecessor', 'logs have no gaps; ZOOKEEPER-4925', 2000, {
    ...broken(({ core }) => {
      core.log.agreesWith = () => true;
    }),
  }),
  bug('entries follow a stop-sign that is not chosen', 'one reconfiguration at a time', 2000, {
    ...broken(({ core }) => replaceGetter(core, 'openStopSign', () => null)),
  }),
  bug('a leader continues after a stop-sign', 'a stop-sign ends its configuration', 5000, {
    ...broken((insides, paxos) => {
      replaceMethod(paxos, 'configurationChanged', () => () => {
        const { core } = insides;
        const { leading } = insides.shared;
        if (leading === null) return;
        leading.announce();
        core.accepted = leading.ballot;
        (leading as unknown as Any).configurationId = core.configurationId;
        leading.addLearner(core.id);
      });
    }),
  }),
  bug('a ballot of an earlier configuration counts in the next', 'inherited stop-sign', 5000, {
    ...broken(({ core }) => {
      replaceMethod(core, 'switchConfiguration', (switchConfiguration) => (...args) => {
        const { accepted } = core;
        switchConfiguration(...args);
        core.accepted = accepted;
      });
    }),
  }),
  bug(
    'a wiped voter rejoins under its old identity',
    "an empty disk needs a new identity; Michael et al., DISC'17",
    200,
    {
      recover: (storage) => {
        storage.entries = [];
        storage.base = { slot: 0, hash: new Uint8Array(32) };
        storage.decidedHint = 0;
        storage.state = {
          promised: NO_BALLOT,
          accepted: NO_BALLOT,
          configuration: storage.state.configuration,
        };
      },
    },
  ),
  bug(
    'a damaged replica votes',
    "a corrupt log must not vote; Protocol-Aware Recovery, FAST'18",
    5000,
    {
      create: (options) => new Paxos({ ...options, isCorrupt: false }),
    },
  ),
  bug(
    'damage is repaired under the ballot that it happened under',
    'VRR 4.3',
    2500,
    {
      ...broken(({ acceptor, core }) => {
        replaceMethod(acceptor, 'onAcceptSync', (onAcceptSync) => (...args) => {
          const { accepted } = core;
          if (core.isCorrupt) core.accepted = NO_BALLOT;
          onAcceptSync(...args);
          if (core.isCorrupt) core.accepted = accepted;
        });
      }),
    },
    {
      damage: 15,
      crash: 0,
      start: 15,
      propose: 15,
      disk: 100,
      reconfigure: 0,
      pause: 0,
      partition: 0,
    },
  ),
  bug(
    'a snapshot drops what was accepted after it',
    'accepted entries are never lost',
    1500,
    {
      ...broken(({ core }, paxos) => {
        replaceMethod(paxos, 'learn', (learn) => (...args) => {
          const entries = args[1] as unknown as readonly Entry[];
          return entries.length > 0 && learn(...args);
        });
        replaceMethod(paxos, 'installed', (installed) => (...args) => {
          const { agreesWith } = core.log;
          core.log.agreesWith = () => false;
          installed(...args);
          core.log.agreesWith = agreesWith;
        });
      }),
    },
    {
      trim: 60,
      fetch: 40,
      crash: 6,
      start: 12,
      disk: 60,
      deliver: 100,
      tick: 20,
      reconfigure: 0,
      pause: 0,
      damage: 0,
      partition: 0,
      propose: 15,
    },
  ),
  bug(
    'a read index is used again',
    'reads need a fresh read index; etcd #20418',
    2000,
    {
      ...broken((_insides, paxos) => {
        paxos.confirm = () => paxos.status.confirmedProbe;
      }),
    },
    // A leader stalls, and resumes after another has decided more slots than it had proposed.
    { ...READS, deliver: 200, tick: 40, disk: 100, propose: 6, pause: 6, start: 3 },
  ),
  bug(
    'a read index leaves out what a follower may know first',
    'reads need a fresh read index; Raft diss., 6.4',
    800,
    {
      ...broken((_insides, paxos) =>
        replaceGetter(paxos.status, 'readIndex', () => paxos.status.decidedSlot),
      ),
    },
    READS,
  ),
  bug('a follower counts its own vote before its sync', 'persist before replying', 200, {
    ...broken(({ acceptor, core }) => {
      replaceMethod(acceptor, 'count', (count) => () => {
        const { durable } = core;
        core.durable = core.log.lastSlot;
        count();
        core.durable = durable;
      });
    }),
  }),
  bug(
    'what is chosen is applied before it is durable',
    'acknowledge only what is durable; ZOOKEEPER-3911',
    500,
    {
      ...broken(({ core }) => {
        replaceMethod(core, 'deliver', (deliver) => () => {
          const { durable } = core;
          core.durable = core.log.lastSlot;
          deliver();
          core.durable = durable;
        });
      }),
    },
  ),
  bug(
    'bytes bring back a leader after a higher promise',
    'a follower waits only for the ballot that it has promised',
    200,
    broken(({ election, acceptor }) => {
      requireMembers(election, 'silentBallot');
      replaceMethod(election, 'returnToLeader', () => () => {
        const ballot = (election as unknown as Any).silentBallot as Ballot | null;
        if (ballot !== null) acceptor.noteLeader(ballot.replica, ballot);
      });
    }),
    { bytes: 5, tick: 30, partition: 3 },
  ),
  bug(
    'a rolled-back voter counts like any other',
    'a rolled-back voter is part of no quorum',
    2000,
    broken((_insides, paxos) => {
      paxos.recall = () => false;
    }),
    { rollBack: 3, damage: 0, partition: 4, heal: 1, crash: 3, tick: 16 },
  ),
];

/**
 * The first seed that shows the bug, and by which invariant; null if none up to `seedsMax` does.
 */
export function findBug(
  { hooks, focus }: PlantedBug,
  seedsMax: number,
): { readonly seeds: number; readonly by: string } | null {
  for (let seed = 1; seed <= seedsMax; seed++) {
    try {
      run(seed, { hooks, focus });
    } catch (error) {
      return { seeds: seed, by: (error as Error).message.split('\n')[0] as string };
    }
  }
  return null;
}
