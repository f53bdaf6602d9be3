import { Reader } from '../../common/base/reader.ts';
import { Writer } from '../../common/base/writer.ts';
import { silentLogger as logger } from '../../common/io/logger.ts';
import type { SimClock } from '../../common/io/memory/clock.ts';
import { SimDisk } from '../../common/io/memory/disk.ts';
import type { Peer } from '../../common/io/network.ts';
import { NodeChecksums } from '../../common/io/node/checksums.ts';
import { Scope } from '../../common/io/scope.ts';
import { Op } from '../../common/protocol/constants.ts';
import type { NamedServer } from '../../common/protocol/ensemble-text.ts';
import { parseServerLine } from '../../common/protocol/server-line.ts';
import { testCrc } from '../../core/paxos/chain.test-helper.ts';
import { type Entry, EntryKind } from '../../core/paxos/entry.ts';
import { COMMAND_HEADER_BYTES, CommandHeader, CommandKind } from '../../core/state/command.ts';
import { addressesOfAll } from '../../server/cluster/admission/used-addresses.ts';
import type { Ancestor } from '../../server/cluster/lineage/ancestor.ts';
import { writeAncestors } from '../../server/cluster/lineage/ancestors-file.ts';
import { LineageDriver, type LineageSelf } from '../../server/cluster/lineage/driver.ts';
import type { LineageInstance } from '../../server/cluster/lineage/history-reporter.ts';
import { PeerPoll } from '../../server/cluster/peer-poll.ts';
import type { StartOverRequest } from '../../server/cluster/start-over.ts';
import type { Hello } from '../../server/cluster/transport/hello.ts';
import type { RpcRequest, RpcResult } from '../../server/cluster/transport/peer-rpc-client.ts';
import { peerTime } from '../../server/cluster/transport/peer-timeouts.test-helper.ts';
import { lineageDirectory, listSetAside } from '../../server/datadir/set-aside.ts';
import type { Io } from '../../server/runtime/io.ts';

const DIRECTORIES = { dataDir: '/data', dataLogDir: '/data' };
const BALLOT = { round: 1, replica: 1 };
const FIRST = entryAt(1, EntryKind.opening, new Uint8Array());

/** What Paxos would make of an ensemble. The replay sets it. */
export interface Ensemble {
  readonly clusterId: Uint8Array;
  readonly ancestors: readonly Ancestor[];
  hasLeader: boolean;
  /** When it last lost a leader. */
  lookingSinceMs?: number;
  hasFormed: boolean;
  voters: number;
  hasQuorum(): boolean;
}

/** The record of an ancestor whose log had no write yet. */
export function ancestorOf(clusterId: Uint8Array): Ancestor {
  const position = { configurationId: 1, ballot: BALLOT, slot: 1 };
  return { clusterId, end: FIRST, decidedSlot: 1, position, hasFormed: false };
}

export interface LineageServerOptions {
  readonly id: number;
  readonly ensemble: Ensemble;
  readonly clock: SimClock;
  /** The host in each of its server lines, by server id. */
  readonly hosts: () => ReadonlyMap<number, string>;
  readonly find: (host: string) => LineageServer | undefined;
}

/** A server's real lineage, poll and data directory, around a stand-in for its replica. */
export class LineageServer {
  readonly id: number;
  readonly ensemble: Ensemble;
  /** Null while it is stopped. */
  lineage: LineageDriver | null = null;
  hasData = true;
  readonly log: Entry[] = [FIRST];
  private readonly options: LineageServerOptions;
  private readonly disk = new SimDisk();
  private starts = 0;
  private answer: (hello: Hello, frames: unknown) => void = () => {};
  /** Lineage has asked for it, and the server has not stopped yet. */
  private scope = new Scope();
  private startOver: StartOverRequest | null = null;

  constructor(options: LineageServerOptions) {
    this.id = options.id;
    this.ensemble = options.ensemble;
    this.options = options;
  }

  async start(): Promise<void> {
    await this.stop();
    const { id, disk, ensemble } = this;
    const runId = Uint8Array.of(0, 0, id, ++this.starts);
    const secrets = { randomBytes: () => runId };
    const { clock } = this.options;
    const io = { clock, disk, logger, secrets, checksums: new NodeChecksums() } as unknown as Io;
    await disk.makeDirectory('/data/quoll');
    if (this.hasData) await writeAncestors(io, '/data', ensemble.ancestors);
    const self = this.self();
    const settings = { isStandalone: false, autoReplace: true, appliesLines: true };
    this.scope = new Scope();
    this.scope.own(self.peerPoll);
    const lineage = new LineageDriver(
      self,
      io,
      lineageDirectory(io, DIRECTORIES),
      settings,
      this.scope,
    );
    await lineage.load();
    this.lineage = lineage;
    if (!this.hasData) return;
    const instance = this.instance();
    const used = { current: addressesOfAll(self.servers), former: [] };
    lineage.belongsTo(ensemble.clusterId, instance.replica.state, { used, openings: [] });
    lineage.attach(instance, new Scope());
  }

  async stop(): Promise<void> {
    this.lineage = this.startOver = null;
    await this.scope.end();
  }

  /** Stops, changes the data directory and starts again, if lineage has asked for that. */
  async finishLeaving(whileStopped: () => Promise<void>): Promise<void> {
    const { startOver } = this;
    if (startOver === null) return;
    await this.stop();
    await whileStopped();
    await startOver.change();
    this.hasData = (await listSetAside(this.disk, DIRECTORIES)).length === 0;
    await this.start();
  }

  write(): void {
    const writer = new Writer();
    writer.i32(COMMAND_HEADER_BYTES);
    const header = Object.assign(new CommandHeader(), { kind: CommandKind.write });
    Object.assign(header, { opcode: Op.create }).encode(writer, new Uint8Array());
    this.log.push(entryAt(this.log.length + 1, EntryKind.batch, writer.written()));
  }

  private self(): LineageSelf {
    const { id: serverId, clock, hosts } = this.options;
    const lineOf = (id: number): string => `${hosts().get(id)}:2888:3888`;
    const servers = [...hosts().keys()].map(
      (id) => ({ ...(parseServerLine(lineOf(id)) as object), id }) as NamedServer,
    );
    const surveyor = { serverId, identity: null, peerIo: peerTime(() => clock.monotonicMs()) };
    const peerPoll = new PeerPoll(surveyor as never, clock);
    Object.assign(peerPoll, { rpcClient: { ask: this.ask.bind(this), stop: () => {} } });
    const serve = (_: number, answer: LineageServer['answer']): void => {
      this.answer = answer;
    };
    const self = {
      ...surveyor,
      line: lineOf(serverId),
      servers,
      obstacle: null,
    };
    return { ...self, peerPoll, listener: { serve } } as unknown as LineageSelf;
  }

  /** In place of a connection. The summary still passes through its wire format. */
  private async ask<T>({ host }: Peer, { hello, decode }: RpcRequest<T>): Promise<RpcResult<T>> {
    const peer = this.options.find(host);
    if (!peer?.lineage) return { kind: 'silent' };
    const writer = new Writer();
    peer.answer(hello, { begin: () => writer, end: () => {} });
    return { kind: 'reply', reply: decode(new Reader(writer.written())) };
  }

  private instance(): LineageInstance {
    const { ensemble, log } = this;
    const voters = (): unknown[] => Array.from({ length: ensemble.voters });
    const status = withGetters(
      { accepted: BALLOT, isCorrupt: false, isRolledBack: false },
      {
        storedSlot: () => log.length,
        configuration: () => ({ id: 1, quorums: { voters: voters() } }),
      },
    );
    const state = withGetters({ tree: { count: 0 } }, { slot: () => (ensemble.hasFormed ? 2 : 1) });
    const readLog = async (slot: number): Promise<Entry[]> => log.slice(slot - 1);
    const admissionStatus = { conflicts: [], trustsLog: false };
    const peering = { admissionStatus, configuredOthers: () => [], isMember: () => false };
    const replica = { paxos: { status }, state, stats: ensemble };
    return {
      replica: withGetters(replica, { hasLeader: () => ensemble.hasLeader }),
      storage: { log: withGetters({}, { tail: () => log.at(-1) }), readLog },
      peering: withGetters(peering, { hasQuorum: () => ensemble.hasQuorum() }),
      startOver: async (request: StartOverRequest): Promise<void> => {
        this.startOver ??= request;
      },
    } as unknown as LineageInstance;
  }
}

function withGetters(fields: object, getters: Record<string, () => unknown>): object {
  for (const [name, get] of Object.entries(getters)) Object.defineProperty(fields, name, { get });
  return fields;
}

function entryAt(slot: number, kind: number, body: Uint8Array): Entry {
  return { slot, ...BALLOT, kind, body, crc: testCrc(body), hash: new Uint8Array(32).fill(slot) };
}
