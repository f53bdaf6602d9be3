import { Worker } from 'node:worker_threads';
import { fs } from './file-calls.ts';

/** Enough for the log, a snapshot, preallocation and the superblock at the same time. */
const THREADS_MAX = 4;
/** A thread costs several megabytes, so another starts only when a call has waited this long. */
const GROW_AFTER_MS = 20;

/** Inline, because loading an ES module from a file would itself wait for libuv's pool. */
const PROGRAM = `
const fs = require('node:fs');
const { parentPort } = require('node:worker_threads');
parentPort.on('message', ([name, args]) => {
  try {
    const result = fs[name + 'Sync'](...args);
    const isStats = name.includes('stat');
    if (name !== 'read') parentPort.postMessage([null, isStats ? plain(result) : result]);
    else parentPort.postMessage([null, args[1].subarray(0, result)], [args[1].buffer]);
  } catch ({ message, code, errno, syscall, path }) {
    parentPort.postMessage([{ message, code, errno, syscall, path }]);
  }
});
function plain(stats) {
  const copy = {};
  for (const key in stats) if (typeof stats[key] === 'number') copy[key] = stats[key];
  return copy;
}
parentPort.postMessage([null]);`;

type Done = (error: Error | null, result?: unknown) => void;

interface Call {
  readonly name: string;
  readonly args: readonly unknown[];
  readonly transfer: ArrayBuffer[];
  readonly done: Done;
}

/**
 * Moves this thread's `fs` calls to threads of its own. libuv has one pool per process, so four
 * slow jobs of the host program (scrypt, zlib, a slow mount) would stall an embedded server's log.
 */
export function useFileThreads(): void {
  const pool = new FileThreads();
  const plain = Object.keys(fs).map((name) => [
    name,
    (...args: unknown[]): void =>
      pool.run({ name, args: args.slice(0, -1), transfer: [], done: args.at(-1) as Done }),
  ]);
  const writev = (fd: number, parts: Uint8Array[], position: number, done: Done): void => {
    // Posting a view would copy the whole buffer that it is part of.
    const copies = parts.map((part) => new Uint8Array(part));
    const transfer = copies.map((copy) => copy.buffer);
    pool.run({ name: 'writev', args: [fd, copies, position], transfer, done });
  };
  const write: RangeCall = (fd, bytes, from, length, position, done) =>
    writev(fd, [bytes.subarray(from, from + length)], position, done);
  const read: RangeCall = (fd, bytes, from, length, position, done) => {
    const target = new Uint8Array(length);
    const copyBack: Done = (error, result) => {
      const received = error === null ? (result as Uint8Array) : [];
      bytes.set(received, from);
      done(error, received.length);
    };
    const args = [fd, target, 0, length, position];
    pool.run({ name: 'read', args, transfer: [target.buffer], done: copyBack });
  };
  Object.assign(fs, Object.fromEntries(plain), { read, write, writev });
}

type RangeCall = (
  fd: number,
  bytes: Uint8Array,
  from: number,
  length: number,
  position: number,
  done: Done,
) => void;

class FileThreads {
  private readonly queue: Call[] = [];
  private readonly idle: Worker[] = [];
  private readonly running = new Map<Worker, Call>();
  private growth: NodeJS.Timeout | undefined;
  private count = 0;

  constructor() {
    this.startThread();
  }

  run(call: Call): void {
    this.queue.push(call);
    this.dispatch();
  }

  private dispatch(): void {
    while (this.queue.length > 0 && this.idle.length > 0) {
      const [call, worker] = [this.queue.shift() as Call, this.idle.pop() as Worker];
      this.running.set(worker, call);
      worker.ref();
      worker.postMessage([call.name, call.args], call.transfer);
    }
    const [oldest] = this.queue;
    if (oldest === undefined || this.growth !== undefined) return;
    if (this.running.size < this.count || this.count === THREADS_MAX) return;
    this.growth = setTimeout(() => {
      this.growth = undefined;
      if (this.queue[0] === oldest) this.startThread();
      else this.dispatch();
    }, GROW_AFTER_MS);
  }

  /** A thread's `error` event has no listener on purpose: a lost write must stop the server. */
  private startThread(): void {
    this.count++;
    // One thread may close what another opened, so none may close descriptors when it exits.
    const worker = new Worker(PROGRAM, {
      eval: true,
      execArgv: [],
      env: {},
      trackUnmanagedFds: false,
    });
    worker.on('message', ([failure, result]: [{ message: string } | null, unknown]) => {
      const call = this.running.get(worker);
      this.running.delete(worker);
      worker.unref();
      this.idle.push(worker);
      this.dispatch();
      call?.done(failure && Object.assign(new Error(failure.message), failure), result);
    });
  }
}
