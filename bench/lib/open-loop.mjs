// Clients that behave like an application's: they are mostly silent, ping as the Java client does,
// and send their requests at random times, whether or not earlier ones have been answered.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeWrite, Fields, OpCode, readFrames } from '../../test/lib/wire.mjs';

const TIMEOUT_MS = 30_000;
export const PING_AFTER_MS = TIMEOUT_MS / 3;
export const PATH = '/quiet';
const WRITE_SHARE = 0.1;
const OPENED_AT_ONCE = 100;
/** A process may have few descriptors. Further sessions run in child processes, and only ping. */
const SESSIONS_PER_PROCESS = 10_000;
const PING_XID = -2;

const frameOf = (body) => Buffer.concat([new Fields().int(body.length).done(), body]);
const requestOf = (xid, type, ...parts) =>
  frameOf(Buffer.concat([new Fields().int(xid).int(type).done(), ...parts]));
const update = { kind: 'set', path: PATH, data: 'x'.repeat(100), version: -1 };
const REQUESTS = {
  read: requestOf(1, OpCode.getData, new Fields().text(PATH).done(), Buffer.of(0)),
  write: requestOf(1, OpCode.setData, encodeWrite(update)),
  ping: requestOf(PING_XID, OpCode.ping),
  close: requestOf(1, OpCode.closeSession),
};

function connectRequest() {
  const body = Buffer.alloc(45);
  body.writeInt32BE(TIMEOUT_MS, 12);
  body.writeInt32BE(16, 24);
  return frameOf(body);
}

class QuietSession {
  #socket;
  #pending = [];
  #pingTimer;

  async open(port, load) {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket = socket;
    socket.write(connectRequest());
    await new Promise((opened, failed) => {
      socket.on('error', failed).on('close', () => {
        load.failures++;
        failed(new Error(`the server on port ${port} closed a connection`));
      });
      readFrames(socket, (frame) => (this.#pingTimer ? this.#receive(frame, load) : opened()));
    });
    // Clients that started together would otherwise ping together.
    this.#pingAfter(Math.random() * PING_AFTER_MS);
    return this;
  }

  send(kind) {
    this.#pingAfter(PING_AFTER_MS);
    if (kind !== 'ping') this.#pending.push({ kind, sentMs: performance.now() });
    this.#socket.write(REQUESTS[kind]);
  }

  async close() {
    this.send('close');
    clearTimeout(this.#pingTimer);
    if (!this.#socket.destroyed) await once(this.#socket, 'close').catch(() => {});
  }

  #pingAfter(delayMs) {
    clearTimeout(this.#pingTimer);
    this.#pingTimer = setTimeout(() => this.send('ping'), delayMs).unref();
  }

  #receive(frame, load) {
    if (frame.readInt32BE(0) === PING_XID) return;
    const { kind, sentMs } = this.#pending.shift();
    load.latenciesMs[kind]?.push(performance.now() - sentMs);
    if (frame.readInt32BE(12) !== 0) load.failures++;
  }
}

export class OpenLoopLoad {
  failures = 0;
  latenciesMs = {};
  #sessions = [];
  #child = null;

  /** Adds sessions, evenly over the ports, until there are `count`. */
  async grow(ports, total) {
    const count = Math.min(total, SESSIONS_PER_PROCESS);
    const sessions = this.#sessions;
    while (sessions.length < count) {
      const length = Math.min(OPENED_AT_ONCE, count - sessions.length);
      const open = (_, i) =>
        new QuietSession().open(ports[(sessions.length + i) % ports.length], this);
      sessions.push(...(await Promise.all(Array.from({ length }, open))));
    }
    if (total === count) return;
    this.#child ??= fork(import.meta.filename).on('exit', () => this.failures++);
    this.#child.send({ ports, count: total - count });
    await Promise.race([once(this.#child, 'message'), once(this.#child, 'exit')]);
  }

  /** The arrivals are a Poisson process. */
  async run(perSecond, durationMs) {
    this.latenciesMs = { read: [], write: [] };
    const endMs = performance.now() + durationMs;
    let dueMs = performance.now();
    while (perSecond > 0 && dueMs < endMs) {
      if (dueMs > performance.now()) await sleep(Math.max(1, dueMs - performance.now()));
      const session = this.#sessions[Math.floor(Math.random() * this.#sessions.length)];
      session.send(Math.random() < WRITE_SHARE ? 'write' : 'read');
      dueMs += (-1_000 * Math.log1p(-Math.random())) / perSecond;
    }
    await sleep(Math.max(1, endMs - performance.now()));
  }

  async close() {
    this.#child?.kill();
    await Promise.all(this.#sessions.splice(0).map((session) => session.close()));
    this.failures = 0;
  }
}

if (process.argv[1] === import.meta.filename) {
  const load = new OpenLoopLoad();
  process.on('disconnect', () => process.exit());
  process.on('message', ({ ports, count }) => load.grow(ports, count).then(() => process.send({})));
  setInterval(() => load.failures > 0 && process.exit(1), 1_000);
}
