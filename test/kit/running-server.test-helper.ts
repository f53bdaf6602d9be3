import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { escapePath } from '../../src/common/base/platform.test-helper.ts';
import { Reader } from '../../src/common/base/reader.ts';
import { Writer } from '../../src/common/base/writer.ts';
import { type Logger, silentLogger } from '../../src/common/io/logger.ts';
import { FrameBuffer } from '../../src/common/io/memory/frame-buffer.ts';
import type { Network } from '../../src/common/io/network.ts';
import { NodeNetwork } from '../../src/common/io/node/network.ts';
import { ioThreadModule } from '../../src/common/io/node/threads/threads.test-helper.ts';
import { Op, Xid } from '../../src/common/protocol/constants.ts';
import { type RunningServer, startServer } from '../../src/entry/server.ts';
import { loadConfig } from '../../src/server/config/load.ts';
import { formatProblem } from '../../src/server/config/problem.ts';
import {
  type ConnectOptions,
  connectRequest,
  createBody,
  type Frame,
  replyOf,
  request,
} from '../../src/server/port/server.test-helper.ts';
import { freePort } from '../lib/ports.mjs';

/** A directory for one test. */
export function newDirectory(): string {
  return mkdtempSync(join(tmpdir(), 'quoll-run-'));
}

export { freePort };

export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

export async function isListening(port: number): Promise<boolean> {
  const client = await Client.connect('127.0.0.1', port).catch(() => null);
  client?.destroy();
  return client !== null;
}

/** The server's log messages, and a way to wait for one. */
export class Said {
  readonly messages: string[] = [];
  private waiting: { readonly count: number; readonly text: string; resolve: () => void }[] = [];

  note(message: string): void {
    this.messages.push(message);
    this.waiting = this.waiting.filter(({ text, count, resolve }) => {
      if (this.count(text) < count) return true;
      resolve();
      return false;
    });
  }

  count(text: string): number {
    return this.messages.filter((message) => message === text).length;
  }

  /** Waits until the server has logged the text `count` times. */
  times(count: number, text: string): Promise<void> {
    if (this.count(text) >= count) return Promise.resolve();
    return new Promise((resolve) => this.waiting.push({ count, text, resolve }));
  }
}

function loggerInto(said: Said): Logger {
  const note = (_: unknown, message: string): void => said.note(message);
  return { ...silentLogger, info: note, warn: note, error: note };
}

/** A server with its own directory, configured by the lines of a zoo.cfg. */
export class TestRun {
  readonly server: RunningServer;
  readonly directory: string;
  readonly said: Said;
  private readonly clients: Client[] = [];

  private constructor(server: RunningServer, directory: string, said: Said) {
    this.server = server;
    this.directory = directory;
    this.said = said;
  }

  /** `$DIR` in the lines is the directory. `key=` removes a default line. */
  static async start(
    lines: readonly string[],
    {
      directory = newDirectory(),
      files = {},
      network = new NodeNetwork(),
      said = new Said(),
      logger = loggerInto(said),
      stopped = new AbortController().signal,
      waitsForSpace = false,
    }: {
      directory?: string;
      files?: Readonly<Record<string, string>>;
      network?: Network;
      said?: Said;
      logger?: Logger;
      stopped?: AbortSignal;
      waitsForSpace?: boolean;
    } = {},
  ): Promise<TestRun> {
    const usual = ['dataDir=$DIR/data', 'clientPort=0', 'clientPortAddress=127.0.0.1'];
    // The test's lines replace the defaults, so that no key appears twice.
    const keys = lines.map((line) => line.split('=', 1)[0]);
    const all = [...usual.filter((line) => !keys.includes(line.split('=', 1)[0])), ...lines];
    const text = all.filter((line) => !/^[\w.]+=$/.test(line)).join('\n');
    const loaded = loadConfig({
      file: 'zoo.cfg',
      readFile: (path) =>
        files[path] ??
        (path === 'zoo.cfg'
          ? text.replaceAll('$DIR', escapePath(directory))
          : readFileSync(path, 'utf8')),
      environment: {},
      definitions: [],
      flags: [],
      memoryBytes: 2 ** 32,
    });
    const { config } = loaded;
    if (config === null) throw new Error(loaded.problems.map(formatProblem).join('\n'));
    const module = config.ioThreads > 0 ? await ioThreadModule() : undefined;
    const deps = { logger, network, stopped, waitsForSpace, ioThreadModule: module };
    const server = await startServer(config, deps);
    return new TestRun(server, directory, said);
  }

  async connect(): Promise<Client> {
    const client = await Client.connect(this.server.address, this.server.port);
    this.clients.push(client);
    return client;
  }

  /**
   * A client with a session, or a closed one if the server rejected it. It never pings, so by
   * default it asks for the longest timeout.
   */
  async client(timeoutMs = 600_000): Promise<Client> {
    const client = await this.connect();
    await client.open(timeoutMs);
    return client;
  }

  /** The answer to a four-letter word. */
  async word(word: string): Promise<string> {
    return (await this.connect()).ask(word);
  }

  /** One figure of mntr. */
  async figure(name: string): Promise<number> {
    const line = (await this.word('mntr'))
      .split('\n')
      .find((one) => one.startsWith(`zk_${name}\t`));
    return Number(line?.split('\t')[1]);
  }

  /** Stops the server, and removes its directory unless `keep` is set. */
  async end(keep = false): Promise<void> {
    for (const client of this.clients) client.destroy();
    await this.server.close();
    if (!keep) rmSync(this.directory, { recursive: true });
  }
}

/** As a ConnectResponse has it. */
export interface OpenedSession {
  readonly timeoutMs: number;
  readonly high: number;
  readonly low: number;
  readonly password: Uint8Array;
  readonly readOnly: boolean;
}

/** A connection that records what it receives. */
export class Client {
  isClosed = false;
  readonly closed: Promise<void>;
  private readonly arrived = new Writer();
  private readonly frames = new FrameBuffer();
  private readonly socket: Socket;
  private wake: () => void = () => {};
  private taken = 0;
  private xid = 0;

  private constructor(socket: Socket) {
    this.socket = socket;
    this.closed = new Promise((resolve) => {
      socket.on('close', () => {
        this.isClosed = true;
        this.wake();
        resolve();
      });
    });
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      this.arrived.raw(bytes, 0, bytes.length);
      this.wake();
    });
  }

  /** All received bytes; valid until more arrive. */
  get received(): Uint8Array {
    return this.arrived.written();
  }

  static async connect(host: string, port: number): Promise<Client> {
    const socket = connect({ host, port, noDelay: true });
    const client = new Client(socket);
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return client;
  }

  /** The timeout that the server grants; null if it closes the connection instead. */
  async open(timeoutMs = 10_000, high = 0, low = 0): Promise<number | null> {
    return (await this.openSession({ timeoutMs, high, low }))?.timeoutMs ?? null;
  }

  /** The server's ConnectResponse; null if it closes the connection instead. */
  async openSession(options: ConnectOptions): Promise<OpenedSession | null> {
    this.send(connectRequest(options));
    const frame = await this.frame();
    if (frame === null) return null;
    const reader = new Reader(frame);
    reader.i32();
    const timeoutMs = reader.i32();
    const [high, low] = [reader.i32(), reader.i32()];
    const password = reader.buffer() ?? new Uint8Array(0);
    return { timeoutMs, high, low, password, readOnly: reader.bool() };
  }

  send(...frames: Uint8Array[]): void {
    this.socket.write(Buffer.concat(frames));
  }

  /** Sends a request that needs no session, and returns all text until the connection ends. */
  async ask(message: string | Uint8Array): Promise<string> {
    this.socket.write(message);
    await this.closed;
    return new TextDecoder().decode(this.received);
  }

  /** The error of the answer; `closed` if none comes. */
  async call(opcode: number, body?: (writer: Writer) => void): Promise<number | 'closed'> {
    this.send(request(++this.xid, opcode, body));
    return (await this.reply())?.err ?? 'closed';
  }

  create(path: string, data = '', flags = 0): Promise<number | 'closed'> {
    return this.call(Op.create, createBody(path, data, flags));
  }

  async auth(scheme: string, credentials: string): Promise<number | 'closed'> {
    this.send(
      request(Xid.auth, Op.auth, (writer) => {
        writer.i32(0);
        writer.ustring(scheme);
        writer.ustring(credentials);
      }),
    );
    return (await this.reply())?.err ?? 'closed';
  }

  /** The next reply or notification; null if the connection ends before. */
  async reply(): Promise<Frame | null> {
    const bytes = await this.frame();
    return bytes === null ? null : replyOf(bytes);
  }

  destroy(): void {
    this.socket.destroy();
  }

  private async frame(): Promise<Uint8Array | null> {
    for (;;) {
      // Not on arrival: text has no frames, and each append copies the bytes that are still unread.
      if (this.taken < this.arrived.at) this.frames.append(this.received.subarray(this.taken));
      this.taken = this.arrived.at;
      const frame = this.frames.next();
      if (frame !== null || this.isClosed) return frame;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
  }
}

/** `user:hash`, as ACLs and the key superDigest have it. */
export function digestOf(user: string, password: string, algorithm = 'sha1'): string {
  const hash = createHash(algorithm).update(`${user}:${password}`).digest('base64');
  return `${user}:${hash}`;
}
