import { utf8Encode } from '../../common/base/utf8.ts';
import { Writer } from '../../common/base/writer.ts';
import { encodeRecord } from '../../common/protocol/codec.ts';
import { Op } from '../../common/protocol/constants.ts';
import { GuardAction } from '../../common/protocol/exact.ts';
import { parseServerLine, type ServerLine } from '../../common/protocol/server-line.ts';
import { CommandFlag, CommandKind } from './command.ts';
import {
  genesisBody,
  genesisMembership,
  identityOf,
  OPEN_ENTRIES,
  openEpochBody,
  type Write,
} from './commands.test-helper.ts';
import { FeatureLevelError } from './ensemble.ts';
import { withIdentities } from './ensemble-commands.ts';
import { fromHex, goldenLine, toHex } from './golden.test-helper.ts';
import { Harness, type HarnessClient, type Result, stateAt } from './harness.test-helper.ts';
import { Identities } from './identities.ts';
import { StateLoader } from './loader.ts';
import type { State } from './state.ts';

/** A rule of apply that stored logs depend on, and that the seeded golden logs rarely reach. */
export interface ReplayRule {
  /** Also the name of its file, with hyphens. */
  readonly name: string;
  /** The levels on both sides of the change. */
  readonly levels: readonly number[];
  /** Prepares what only a snapshot can hold. */
  readonly prepare?: (state: State) => void;
  readonly play: (harness: Harness) => void;
}

const SUPER = new Identities([{ scheme: 'super', id: '' }]);
const PLAIN_POLICY = { tenants: [], paths: { '/a': { znodes: 10 } } };
const SLOW_POLICY = { tenants: [], paths: { '/a': { znodes: 10, slowFrom: 0.8 } } };

export const REPLAY_RULES: readonly ReplayRule[] = [
  {
    name: 'a genesis with one member',
    levels: [1, 2],
    play(harness) {
      const membership = genesisMembership();
      const body = genesisBody({ ...membership, members: membership.members.slice(0, 1) });
      harness.command({ kind: CommandKind.genesis, body });
      harness.open();
    },
  },
  {
    name: 'a genesis with a secure port',
    levels: [1, 4],
    play(harness) {
      const membership = genesisMembership();
      const members = membership.members.map((member) => ({
        ...member,
        ...(parseServerLine(`zk${member.id}:2888:3888;2181;2281`) as ServerLine),
      }));
      harness.command({ kind: CommandKind.genesis, body: genesisBody({ ...membership, members }) });
    },
  },
  {
    name: 'an invalid reconfig without permission',
    levels: [1, 2],
    play(harness) {
      const reconfig = bootstrap(harness, Identities.none);
      reconfig({ joining: 'malformed' });
      reconfig({ leaving: '4', version: 7 });
    },
  },
  {
    name: 'a reconfig with wide server ids',
    levels: [1, 2],
    play(harness) {
      const reconfig = bootstrap(harness, SUPER);
      reconfig({ joining: 'replace.0003' }, [3]);
      reconfig({ joining: 'server.255=zk255:1:2;3' }, [255]);
      reconfig({ joining: 'server.0=zk0:1:2;3' }, [0]);
      reconfig({ members: 'server.1=zk1:1:2;3,server.1001=zk1001:1:2;3' }, [1001]);
    },
  },
  {
    name: 'a reconfig with secure ports',
    levels: [3, 4],
    play(harness) {
      const reconfig = bootstrap(harness, SUPER);
      reconfig({ joining: 'server.5=zk5:1:2;2181;2281' }, [5]);
      reconfig({ members: 'server.1=zk1:1:2;2181,server.6=zk6:1:2;2181;2281' }, [6]);
    },
  },
  {
    name: 'a reconfig without the identity of a former voter',
    levels: [1, 2],
    play(harness) {
      const reconfig = bootstrap(harness, SUPER);
      reconfig({ joining: 'server.3=zk3:2888:3888:observer;2181' });
      reconfig({ joining: 'server.3=zk3:2888:3888:participant;2181' });
    },
  },
  {
    name: 'a new session beside imported ones',
    levels: [2, 6],
    prepare({ sessions, tree }) {
      // The ids that the first two zxids would give.
      for (const low of [1, 2])
        sessions.open(0x0100_0000, low, 10_000, utf8Encode('hash'), tree.newList());
    },
    play(harness) {
      harness.open().create('/a', '', 1);
    },
  },
  {
    name: 'the writes of clickhouse keeper',
    levels: [2, 3],
    play: (harness) =>
      sendEveryWay(harness, [
        { opcode: Op.createIfNotExists, path: '/a' },
        { opcode: Op.checkNotExists, path: '/b' },
        { opcode: Op.checkStat, path: '/a' },
        { opcode: Op.tryRemove, path: '/b' },
        { opcode: Op.removeRecursive, path: '/a' },
      ]),
  },
  {
    name: 'an unknown write',
    levels: [2, 3],
    play(harness) {
      harness.open().send({ opcode: 509, path: '/a' });
    },
  },
  {
    name: 'exact writes and guards',
    levels: [3, 4],
    play: (harness) =>
      sendEveryWay(harness, [
        { opcode: Op.createExact, path: '/a', newVersion: 7 },
        { opcode: Op.setExact, path: '/a', hasData: true, data: 'x', newVersion: 9 },
        { opcode: Op.guard, path: '/a', action: GuardAction.blockWrites },
        { opcode: Op.setPolicy, policy: PLAIN_POLICY },
      ]),
  },
  {
    name: 'a close after the session has moved',
    levels: [3, 4],
    play(harness) {
      const client = harness.open();
      client.create('/a', '', 1);
      client.attach();
      client.generation--;
      client.close();
    },
  },
  {
    name: 'a wrapped version',
    levels: [4, 5],
    play(harness) {
      const client = openAs(harness, SUPER);
      client.send({ opcode: Op.createExact, path: '/a', newVersion: -2, aversion: -2 });
      client.setData('/a', 'x');
      client.setACL('/a', OPEN_ENTRIES);
    },
  },
  {
    name: 'a replaced policy',
    levels: [4, 5],
    play(harness) {
      const client = openAs(harness, SUPER);
      for (const policy of [PLAIN_POLICY, PLAIN_POLICY, null])
        client.send({ opcode: Op.setPolicy, policy });
    },
  },
  {
    name: 'a policy that slows growth',
    levels: [4, 5],
    play(harness) {
      openAs(harness, SUPER).send({ opcode: Op.setPolicy, policy: SLOW_POLICY });
    },
  },
];

function openAs(harness: Harness, identities: Identities): HarnessClient {
  const client = harness.open();
  client.identities = identities;
  return client;
}

/** A multi is decoded in three places: to run it, after a failure, and first if quotas apply. */
function sendEveryWay(harness: Harness, writes: readonly Write[]): void {
  const client = openAs(harness, SUPER);
  for (const write of writes) {
    client.send(write);
    for (const flags of [0, CommandFlag.enforceQuota]) {
      harness.flags = flags;
      client.multi(write);
      client.multi({ opcode: Op.delete, path: '/missing' }, write);
    }
  }
}

interface Change {
  readonly joining?: string;
  readonly leaving?: string;
  readonly members?: string;
  readonly version?: number;
}

/** Returns a function that sends a reconfig, with the identities of the servers in `joiners`. */
function bootstrap(
  harness: Harness,
  identities: Identities,
): (change: Change, joiners?: readonly number[]) => void {
  harness.command({ kind: CommandKind.genesis, body: genesisBody() });
  harness.command({ kind: CommandKind.openEpoch, body: openEpochBody(true) });
  harness.flags = CommandFlag.reconfigEnabled;
  const { high, low, generation } = harness.open();
  const header = { kind: CommandKind.write, opcode: Op.reconfig, high, low, generation };
  let sequence = 0;
  return (change, joiners = []) => {
    const request = new Writer();
    encodeRecord(request, 'ReconfigRequest', {
      joiningServers: change.joining ?? null,
      leavingServers: change.leaving ?? null,
      newMembers: change.members ?? null,
      curConfigId: change.version ?? -1,
    });
    const known = new Map(joiners.map((id) => [id, identityOf(100 + (id % 100))]));
    const body = known.size === 0 ? request.written() : withIdentities(request.written(), known);
    harness.command({ ...header, identities, sequence: ++sequence, body });
  };
}

/** Collects the commands that a rule sends. */
class CommandCollector extends Harness {
  readonly commands: string[] = [];

  override apply(bytes: Uint8Array): Result {
    this.commands.push(toHex(bytes));
    return super.apply(bytes);
  }
}

/** For each level: a snapshot, the rule's commands, and the snapshot after them. */
export function recordRule({ levels, prepare, play }: ReplayRule): string[] {
  const inputs = levels.flatMap((level) => {
    const collector = new CommandCollector(stateAt(level));
    prepare?.(collector.state);
    const before = snapshotOf(collector.state);
    try {
      play(collector);
    } catch (error) {
      if (!(error instanceof FeatureLevelError)) throw error;
      return [before, ...collector.commands];
    }
    return [before, ...collector.commands, snapshotOf(collector.state)];
  });
  return replayRule(inputs);
}

const SNAPSHOT = 'snapshot:';

function snapshotOf(state: State): string {
  const image = state.beginSnapshot();
  const slices: string[] = [];
  for (let slice = image.next(4_096); slice !== null; slice = image.next(4_096))
    slices.push(toHex(slice));
  return `${SNAPSHOT}${slices.join()}`;
}

/** Returns each input with its result. A snapshot replaces the state, and gives the digest. */
export function replayRule(inputs: readonly string[]): string[] {
  const harness = new Harness();
  return inputs.map((input) => {
    if (input.startsWith(SNAPSHOT)) {
      const loader = new StateLoader({ seed: harness.state.tree.seed });
      for (const slice of input.slice(SNAPSHOT.length).split(',')) loader.accept(fromHex(slice));
      harness.state = loader.finish();
      return `${input} ${harness.digest}`;
    }
    try {
      return goldenLine(harness, fromHex(input));
    } catch (error) {
      if (!(error instanceof FeatureLevelError)) throw error;
      return `${input} stops the replica`;
    }
  });
}
