import type { ServerStatus } from '../../admin/status.ts';
import { Writer } from '../../base/writer.ts';
import type { Client } from '../../client/client.ts';
import { openClient } from '../../client/open.ts';
import { serverLinesIn } from '../../config/server-lines.ts';
import type { OfflineIo } from '../../datadir/offline.ts';
import type { Files } from '../../datadir/zookeeper/reader.test-helper.ts';
import { type SessionId, writeFiles } from '../../datadir/zookeeper/testing/history.ts';
import type { WriterStatus } from '../../io/file-writers.ts';
import { SimClock } from '../../io/memory/clock.ts';
import { type Host, NetworkWorld, SimNetwork } from '../../io/memory/network.ts';
import { SimProcess } from '../../io/memory/process.ts';
import { ProcessClock } from '../../io/memory/process-clock.ts';
import { SimSecrets } from '../../io/memory/secrets.ts';
import { Trace } from '../../io/memory/trace.ts';
import { World } from '../../io/memory/world.ts';
import type { Stream } from '../../io/network.ts';
import { NodeChecksums } from '../../io/node/checksums.ts';
import { NodeSecrets } from '../../io/node/secrets.ts';
import { sessionPassword } from '../../protocol/session-password.ts';
import { requestCutover } from '../../runtime/seed/preload.ts';
import { fencePath } from '../../storage/zookeeper-fence.ts';
import { CLIENT_PORT, type Role, simulatedConfig } from '../config.ts';
import { SimServer } from '../server.ts';

const PLATFORM = { checksums: new NodeChecksums(), hashes: new NodeSecrets() };
const STORAGE_SIZES = { segmentBytesFirst: 16_384, segmentBytesMax: 65_536, reserveBytes: 16_384 };

export const HTTP_OPENED = 'HTTP ports opened';

interface Options {
  seed?: number;
  voters?: number;
  observers?: number;
  lines?: readonly string[];
}

/** Simulated machines that start on existing data. Throws if two servers ever differ at a slot. */
export class Migration {
  readonly world: World;
  readonly servers: [SimServer, ...SimServer[]];
  readonly errors: Map<number, string> = new Map();
  readonly statuses: Map<number, ServerStatus> = new Map();
  /** What each server finds out about the writers of a file. */
  writersOf: (path: string) => WriterStatus = () => 'closed';
  /** The configuration files that running servers can read again, by machine. */
  readonly files: Map<number, readonly string[]> = new Map();
  /** Receives each line of the trace. */
  print: ((line: string) => void) | null = null;
  readonly network: NetworkWorld;
  private readonly log: string[] = [];
  private readonly digests = new Map<number, string>();
  private readonly preloaded = new Set<string>();
  private hosts = 0;

  constructor({
    seed = 1,
    voters = 3,
    observers = 0,
    lines = ['quoll.takeOver=true'],
  }: Options = {}) {
    this.world = new World(seed, new Trace((line) => this.note(line)));
    this.network = new NetworkWorld(this.world);
    const ids = Array.from({ length: voters + observers }, (_, i) => i + 1);
    const roles = new Map<number, Role>(
      ids.map((id) => [id, id <= voters ? 'participant' : 'observer']),
    );
    const ignore = () => {};
    this.servers = ids.map((id) => {
      const server = new SimServer(
        { world: this.world, network: this.network, ...PLATFORM },
        {
          ...{ id, name: `s${id}`, clockRate: 1, forgetfulDisk: false },
          config: simulatedConfig(['gossip.enabled=false', ...lines], id, roles),
          setup: {
            messageSizes: { retainBytes: 100_000, chunkBytes: 4_096 },
            http: {
              url: null,
              open: async () => this.note(HTTP_OPENED),
              reload: async () => {},
              close: async () => {},
            },
            probeWriters: async (path) => this.writersOf(path),
            readServerLines: async () => serverLinesIn(this.fileOf(id)),
            onStatus: (status) => this.statuses.set(id, status),
          },
          hooks: {
            onRecovering: ignore,
            onDecided: ignore,
            onLeader: ignore,
            onApplied: (slot, high, low) => this.compare(slot, `${high} ${low}`),
          },
          onExit: (_, error) => this.errors.set(id, String(error)),
        },
      );
      server.level = 2;
      return server;
    }) as Migration['servers'];
  }

  private fileOf(id: number): string {
    const lines = this.files.get(id);
    if (lines === undefined) throw new Error('ENOENT: zoo.cfg');
    return lines.join('\n');
  }

  private note(line: string): void {
    this.log.push(line);
    this.print?.(line);
    if (line.includes('preloaded: run')) this.preloaded.add(/\bs\d+\b/.exec(line)?.[0] ?? '');
  }

  protected compare(slot: number, digest: string): void {
    if ((this.digests.get(slot) ?? digest) !== digest)
      throw new Error(`servers differ at slot ${slot}`);
    this.digests.set(slot, digest);
  }

  /** For commands on the disk of a server. While the server runs, pass the result to `settle`. */
  io(server: SimServer): OfflineIo {
    if (server.process === null) server.disk.schedule = queueMicrotask;
    const secrets = new SimSecrets(this.world.prng.fork(), PLATFORM.hashes);
    return {
      ...PLATFORM,
      disk: server.disk,
      clock: new SimClock(),
      secrets,
      storageSizes: STORAGE_SIZES,
    };
  }

  /** Gives each server its ZooKeeper files; null gives none. */
  async install(...files: (Files | null)[]): Promise<this> {
    for (const [i, own] of files.entries()) {
      if (own !== null)
        await this.settle(
          writeFiles(this.io(this.servers[i] as SimServer).disk, '/data/version-2', own),
        );
    }
    return this;
  }

  start(): void {
    this.errors.clear();
    for (const server of this.servers.filter(({ process }) => process === null)) {
      this.preloaded.delete(server.name);
      server.start();
    }
  }

  /** Starts all servers, and waits until each is preloaded or fenced. */
  async preload(): Promise<void> {
    this.start();
    await this.until(() =>
      this.servers.every((one) => this.preloaded.has(one.name) || isFenced(one)),
    );
  }

  /** No ZooKeeper listens, so the take-over begins at once. */
  async cutOver(): Promise<void> {
    await this.preload();
    const request = ({ disk }: SimServer) => requestCutover(disk, '/data');
    // A request fails if the server has just acted on an earlier one.
    const requests = this.servers.filter((one) => !isFenced(one)).map(request);
    await this.settle(Promise.allSettled(requests));
  }

  count(text: string): number {
    return this.log.filter((line) => line.includes(text)).length;
  }

  async until(isDone: () => boolean): Promise<void> {
    await this.world.run(60_000_000, isDone);
    if (!isDone())
      throw new Error(
        `timed out: ${isDone}\n${this.log
          .filter((line) => / (logs|ends|starts|loses)/.test(line))
          .slice(-40)
          .join('\n')}`,
      );
  }

  logged(text: string): Promise<void> {
    let seen = 0;
    return this.until(() => {
      while (seen < this.log.length && !this.log[seen]?.includes(text)) seen++;
      return seen < this.log.length;
    });
  }

  async errorOf(id: number): Promise<string | undefined> {
    await this.until(() => this.errors.has(id));
    return this.errors.get(id);
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await new Promise(setImmediate);
    await this.until(() => isSettled);
    return promise;
  }

  machine(host: Host = this.network.addHost(`c${++this.hosts}`)): {
    network: SimNetwork;
    clock: ProcessClock;
  } {
    const process = new SimProcess(this.world, `c${this.hosts}`);
    return {
      network: new SimNetwork(process, host),
      clock: new ProcessClock(process, { wallAheadMs: 0, rate: 1 }),
    };
  }

  client(id: number): Client {
    return openClient(
      `s${id}:${CLIENT_PORT}`,
      { requestTimeoutMs: 120_000 },
      { ...this.machine(), diagnostics: null, seed: 1 },
    );
  }

  /** The sorted children of a znode on each server. */
  async children(path: string): Promise<string[][]> {
    return (await this.listings(path)).map((names) => names.sort());
  }

  listings(path: string): Promise<string[][]> {
    const list = async ({ id }: SimServer) => {
      const client = this.client(id);
      await client.sync(path);
      return client.getChildren(path);
    };
    return this.settle(Promise.all(this.servers.map(list)));
  }

  /** Sends the ConnectRequest with which a client resumes a ZooKeeper session. */
  resume(id: number, { high, low }: SessionId, lastZxidSeen: number): Promise<string> {
    const request = new Writer();
    request.i32(44);
    request.i32(0);
    request.i64(lastZxidSeen);
    request.i32(30_000);
    request.i64Halves(high, low);
    request.buffer(sessionPassword(high, low));
    return this.settle(
      new Promise<string>((resolve, reject) => {
        let reply = Buffer.alloc(0);
        const onData = (bytes: Uint8Array) => {
          reply = Buffer.concat([reply, bytes]);
          if (reply.length >= 12) resolve(reply.readInt32BE(8) > 0 ? 'resumed' : 'expired');
        };
        const open = (stream: Stream) => {
          stream.write(request.written());
          return { onData, onDrain: () => {}, onClose: () => resolve('closed') };
        };
        this.machine().network.connect({ host: `s${id}`, port: CLIENT_PORT }, open, reject);
      }),
    );
  }

  /** Starts all servers and cuts the power of one at a disk operation. False if done first. */
  async crashAt(
    server: SimServer,
    operation: number,
    isDone: () => boolean = () => server.isServing,
  ): Promise<boolean> {
    const { disk } = server;
    disk.crashAt = disk.operations + operation;
    this.start();
    await this.until(() => disk.crashed || isDone());
    const hasCrashed = disk.crashed;
    server.powerOff();
    this.start();
    return hasCrashed;
  }
}

function isFenced({ disk }: SimServer): boolean {
  return disk.paths().includes(fencePath('/data'));
}

/** Numbers of disk operations: all in `.ci/long crash`, else a sample. The caller ends the loop. */
export function* crashPoints(stride = 11): Generator<number> {
  const step = Number(process.env.QUOLL_CRASH_STRIDE ?? stride);
  for (let operation = 1; ; operation += step) yield operation;
}
