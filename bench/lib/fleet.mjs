// Thousands of sessions in one process. They share one read buffer and decode only reply headers,
// so that the clients take little CPU time from the server.
import { connect } from 'node:net';
import { encodeWrite, Fields, OpCode, writeType } from '../../test/lib/wire.mjs';

/** Length, xid, zxid and error code. */
const HEADER_BYTES = 20;
const XID_EVENT = -1;
const XID_PING = -2;
const SESSION_TIMEOUT_MS = 40_000;
/** Below ZooKeeper's listen backlog of 50. */
const CONNECTS_AT_ONCE = 40;
const readBuffer = Buffer.alloc(1 << 20);

const framed = (fields) => new Fields().bytes(fields.done()).done();

/** Replies are matched by order, so a frame can be encoded once and sent many times. */
export function requestFrame(type, body = Buffer.alloc(0)) {
  const xid = type === OpCode.ping ? XID_PING : 1;
  return framed(new Fields().int(xid).int(type).raw(body));
}

export const writeFrame = (write) => requestFrame(writeType(write), encodeWrite(write));

const HANDSHAKE = framed(
  new Fields().int(0).long(0).int(SESSION_TIMEOUT_MS).long(0).bytes(Buffer.alloc(16)).flag(false),
);
const PING = requestFrame(OpCode.ping);
const CLOSE = requestFrame(OpCode.closeSession);

/** Returns a function that takes a stream's chunks and calls `onReply` as each frame ends. */
export function replyScanner(onReply) {
  const header = Buffer.alloc(HEADER_BYTES);
  let position = 0;
  return (length, chunk) => {
    for (let offset = 0; offset < length; ) {
      while (position < HEADER_BYTES && offset < length) header[position++] = chunk[offset++];
      if (position < HEADER_BYTES) break;
      const missing = 4 + header.readInt32BE(0) - position;
      if (missing > length - offset) {
        position += length - offset;
        break;
      }
      offset += missing;
      position = 0;
      onReply(header.readInt32BE(4), header.readInt32BE(16));
    }
  };
}

class Client {
  hasSession = false;
  isClosing = false;
  #call = null;
  #onEvent = null;

  constructor(port, fail) {
    this.fail = fail;
    const callback = replyScanner((xid, err) => this.#receive(xid, err));
    const onread = { buffer: readBuffer, callback };
    this.socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
    this.socket.setTimeout(SESSION_TIMEOUT_MS / 2).on('timeout', () => this.socket.write(PING));
    this.socket.on('error', fail).on('close', () => {
      if (this.isClosing) this.#call.resolve();
      else fail(new Error('the server closed a connection'));
    });
  }

  #receive(xid, err) {
    if (xid === XID_PING) return;
    if (xid === XID_EVENT) return this.#onEvent?.();
    if (this.hasSession && err !== 0) return this.fail(new Error(`a request failed with ${err}`));
    this.hasSession = true;
    this.#call.sendNext?.();
    if (--this.#call.replies === 0) this.#call.resolve();
  }

  /** Sends `frames` and waits for their replies. Calls on one client must not overlap. */
  call(frames, replies = 1) {
    return new Promise((resolve) => {
      this.#call = { replies, resolve };
      this.socket.write(frames);
    });
  }

  /**
   * Keeps `depth` requests in flight until the iterator `frames` ends, and waits for their replies.
   * Several clients may share the iterator.
   */
  stream(frames, depth) {
    return new Promise((resolve) => {
      const sendNext = () => {
        const { done, value } = frames.next();
        if (done) return;
        this.#call.replies++;
        this.socket.write(value);
      };
      this.#call = { replies: 0, resolve, sendNext };
      for (let i = 0; i < depth; i++) sendNext();
      if (this.#call.replies === 0) resolve();
    });
  }

  /** Waits until `count` more events have arrived. */
  nextEvent(count = 1) {
    let left = count;
    return new Promise((resolve) => {
      this.#onEvent = () => --left === 0 && resolve();
    });
  }

  async close() {
    if (this.isClosing) return;
    this.isClosing = true;
    await this.call(CLOSE);
  }
}

export class Fleet {
  #clients = [];

  constructor(port) {
    this.port = port;
    /** Rejects at the first error of any client; race every wait against it. */
    this.failure = new Promise((_, reject) => {
      this.fail = reject;
    });
  }

  async open(count) {
    const first = this.#clients.length;
    for (let left = count; left > 0; left -= CONNECTS_AT_ONCE) {
      const length = Math.min(left, CONNECTS_AT_ONCE);
      const batch = Array.from({ length }, () => new Client(this.port, this.fail));
      this.#clients.push(...batch);
      await Promise.all(batch.map((client) => client.call(HANDSHAKE)));
    }
    return this.#clients.slice(first);
  }

  async close() {
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  destroy() {
    for (const { socket } of this.#clients) socket.destroy();
  }
}
