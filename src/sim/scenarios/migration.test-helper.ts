import type { Client } from '../../client/client.ts';
import { Writer } from '../../common/base/writer.ts';
import type { WriterStatus } from '../../common/io/file-writers.ts';
import type { SimHost } from '../../common/io/memory/network.ts';
import type { Stream } from '../../common/io/network.ts';
import { sessionPassword } from '../../common/protocol/session-password.ts';
import type { ProcessStatus } from '../../server/admin/process-status.ts';
import { serverLinesIn } from '../../server/config/server-lines.ts';
import type { OfflineIo } from '../../server/datadir/offline.ts';
import { writeFiles } from '../../server/datadir/zookeeper/history.test-helper.ts';
import type { Files } from '../../server/datadir/zookeeper/reader.test-helper.ts';
import type { SessionId } from '../../server/replica/sessions/session-ids.ts';
import { requestCutover } from '../../server/runtime/seed/preload.ts';
import { fencePath } from '../../server/storage/directory/zookeeper-fence.ts';
import type { Bucket } from '../archive/bucket.ts';
import { SimCiphers } from '../ciphers.ts';
import { CLIENT_PORT } from '../config.ts';
import type { ServerSetup, SimServer } from '../server.ts';
import { PLATFORM, realClient } from '../testbed.test-helper.ts';
import { type ClientMachine, Testbed } from '../testbed.ts';

export const HTTP_OPENED = 'HTTP ports opened';

interface Options {
  seed?: number;
  voters?: number;
  observers?: number;
  lines?: readonly string[];
  setup?: Partial<ServerSetup>;
}

/** Simulated machines that start on existing data. Throws if two servers ever differ at a slot. */
export class Migration extends Testbed {
  readonly servers: [SimServer, ...SimServer[]];
  readonly errors: Map<number, string> = new Map();
  readonly statuses: Map<number, ProcessStatus> = new Map();
  /** What each server finds out about the writers of a file. */
  writersOf: (path: string) => WriterStatus = () => 'closed';
  /** The configuration files that running servers can read again, by machine. */
  readonly files: Map<number, readonly string[]> = new Map();
  /** The store behind `quoll.archive.url`, in a subclass that sets that key. */
  readonly bucket: Bucket | undefined;
  private readonly digests = new Map<number, string>();
  private readonly preloaded = new Set<string>();
  private hosts = 0;

  constructor({
    seed = 1,
    voters = 3,
    observers = 0,
    lines = ['quoll.takeOver=true'],
    setup,
  }: Options = {}) {
    super(PLATFORM, { seed });
    this.servers = this.addEnsemble({ size: voters + observers, observers }, (id) => ({
      lines: ['gossip.enabled=false', ...lines],
      setup: {
        http: {
          url: null,
          hasFailedReload: false,
          open: async () => this.note(HTTP_OPENED),
          reload: async () => {},
          close: async () => {},
        },
        ciphers: new SimCiphers(PLATFORM.checksums),
        bucketOf: () => this.bucket as Bucket,
        probeWriters: async (path) => this.writersOf(path),
        readServerLines: async () => serverLinesIn(this.fileOf(id)),
        onStatus: (status) => this.statuses.set(id, status),
        ...setup,
      },
      hooks: { onApplied: (slot, high, low) => this.compare(slot, `${high} ${low}`) },
      onExit: (_, error) => this.errors.set(id, String(error)),
    })) as Migration['servers'];
  }

  private fileOf(id: number): string {
    const lines = this.files.get(id);
    if (lines === undefined) throw new Error('ENOENT: zoo.cfg');
    return lines.join('\n');
  }

  protected override note(line: string): void {
    super.note(line);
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
    return this.offlineIo(server.disk);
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
    return this.said.filter((line) => line.includes(text)).length;
  }

  logged(text: string): Promise<void> {
    let seen = 0;
    return this.until(() => {
      while (seen < this.said.length && !this.said[seen]?.includes(text)) seen++;
      return seen < this.said.length;
    });
  }

  async errorOf(id: number): Promise<string | undefined> {
    await this.until(() => this.errors.has(id));
    return this.errors.get(id);
  }

  machine(host: SimHost = this.network.addHost(`c${++this.hosts}`)): ClientMachine {
    return this.addProcess(`c${this.hosts}`, host);
  }

  client(id: number): Client {
    return realClient(this.machine(), `s${id}:${CLIENT_PORT}`, { requestTimeoutMs: 120_000 });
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

/** Numbers of disk operations: a sample, or all with QUOLL_CRASH_STRIDE=1. The caller stops it. */
export function* crashPoints(stride = 11): Generator<number> {
  const step = Number(process.env.QUOLL_CRASH_STRIDE ?? stride);
  for (let operation = 1; ; operation += step) yield operation;
}
