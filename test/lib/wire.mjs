// A tiny client of ZooKeeper's protocol. It shares no code with Quoll, so that an error in Quoll's
// own codec cannot hide from these tests.
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';

export const OpCode = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  removeWatches: 18,
  createContainer: 19,
  createTtl: 21,
  multiRead: 22,
  auth: 100,
  addWatch: 106,
  closeSession: -11,
};
export const Flag = { persistent: 0, ephemeral: 1, sequential: 2, container: 4, ttl: 5 };

export class Fields {
  #parts = [];

  int(value) {
    const part = Buffer.alloc(4);
    part.writeInt32BE(value);
    this.#parts.push(part);
    return this;
  }

  long(value) {
    const part = Buffer.alloc(8);
    part.writeBigInt64BE(BigInt(value));
    this.#parts.push(part);
    return this;
  }

  flag(value) {
    this.#parts.push(Buffer.of(value ? 1 : 0));
    return this;
  }

  bytes(value) {
    this.int(value.length);
    this.#parts.push(value);
    return this;
  }

  text(value) {
    return this.bytes(Buffer.from(value));
  }

  raw(value) {
    this.#parts.push(value);
    return this;
  }

  done() {
    return Buffer.concat(this.#parts);
  }
}

export class Reader {
  #at = 0;
  #buffer;

  constructor(buffer) {
    this.#buffer = buffer;
  }

  int() {
    this.#at += 4;
    return this.#buffer.readInt32BE(this.#at - 4);
  }

  long() {
    this.#at += 8;
    return Number(this.#buffer.readBigInt64BE(this.#at - 8));
  }

  /** Session ids use all 64 bits. */
  id() {
    this.#at += 8;
    return this.#buffer.readBigInt64BE(this.#at - 8);
  }

  flag() {
    this.#at += 1;
    return this.#buffer[this.#at - 1] !== 0;
  }

  bytes() {
    const length = this.int();
    if (length < 0) return null;
    this.#at += length;
    return this.#buffer.subarray(this.#at - length, this.#at);
  }

  text() {
    return String(this.bytes() ?? '');
  }

  stat() {
    return {
      czxid: this.long(),
      mzxid: this.long(),
      ctime: this.long(),
      mtime: this.long(),
      version: this.int(),
      cversion: this.int(),
      aversion: this.int(),
      owner: this.id(),
      dataLength: this.int(),
      childCount: this.int(),
      pzxid: this.long(),
    };
  }
}

export const openAcl = new Fields().int(1).int(31).text('world').text('anyone').done();

/** The body of one write: `{ kind: 'create' | 'delete' | 'set' | 'check' | 'multi', ... }`. */
export function encodeWrite(write) {
  const fields = new Fields();
  switch (write.kind) {
    case 'create':
      fields.text(write.path).text(write.data).raw(openAcl).int(write.flags);
      break;
    case 'delete':
    case 'check':
      fields.text(write.path).int(write.version);
      break;
    case 'set':
      fields.text(write.path).text(write.data).int(write.version);
      break;
    case 'multi':
      for (const part of write.parts) {
        fields.int(writeType(part)).flag(false).int(-1).raw(encodeWrite(part));
      }
      fields.int(-1).flag(true).int(-1);
      break;
    default:
      throw new Error(`no write of kind ${write.kind}`);
  }
  return fields.done();
}

export function writeType(write) {
  return write.kind === 'set' ? OpCode.setData : OpCode[write.kind];
}

/** What a reply to a write says: `{ err }`, and on success its path, version, or parts. */
export function decodeOutcome(write, err, body) {
  if (err !== 0) return { err };
  const reader = new Reader(body);
  if (write.kind !== 'multi') return readResult(write, reader);
  const parts = [];
  for (;;) {
    const type = reader.int();
    const isLast = reader.flag();
    reader.int();
    if (isLast) return { err: 0, parts };
    const part = write.parts[parts.length];
    parts.push(type === -1 ? { err: reader.int() } : readResult(part, reader));
  }
}

function readResult(write, reader) {
  if (write.kind === 'create') return { err: 0, path: reader.text() };
  if (write.kind === 'set') return { err: 0, version: reader.stat().version };
  return { err: 0 };
}

/** Calls `onFrame` with the payload of each length-prefixed frame that arrives on `socket`. */
export function readFrames(socket, onFrame) {
  let chunks = [];
  let buffered = 0;
  let needed = 4;
  socket.on('data', (chunk) => {
    chunks.push(chunk);
    buffered += chunk.length;
    if (buffered < needed) return;
    let input = chunks.length === 1 ? chunk : Buffer.concat(chunks);
    for (;;) {
      needed = input.length < 4 ? 4 : 4 + input.readInt32BE(0);
      if (input.length < needed) break;
      onFrame(input.subarray(4, needed));
      input = input.subarray(needed);
    }
    chunks = input.length === 0 ? [] : [input];
    buffered = input.length;
  });
}

export class Connection {
  sessionId = 0n;
  password = Buffer.alloc(16);
  timeoutMs = 0;
  lastZxid = 0;
  isClosed = false;
  /** Called with `{ zxid, type, path }` for each watch event. */
  onEvent = null;
  /** When anything has last come, on the clock of `performance`. */
  heardMs = performance.now();
  #socket;
  #waiting = [];
  /** For each unanswered ping, the xid of the last request before it. */
  #pings = [];
  #xid = 0;
  #attached;

  /**
   * `session` is `{ sessionId, password }` to re-attach, or null for a new one. With `answerMs` the
   * socket is closed when the server has not answered by then. For a server that is not on
   * 127.0.0.1, `port` is `{ host, port }`. For TLS, add `tls` with the options of `tls.connect`.
   * `localAddress` sets the source address.
   */
  static open(port, session = null, lastZxidSeen = 0, timeoutMs = 40_000, answerMs = 0) {
    return new Connection().#start(port, session, lastZxidSeen, timeoutMs, answerMs);
  }

  /** A new session that also accepts a server in read-only mode. */
  static openReadOnly(port, answerMs = 2000) {
    return new Connection().#start(port, null, 0, 40_000, answerMs, true);
  }

  #start(port, session, lastZxidSeen, timeoutMs, answerMs, allowsReadOnly = false) {
    const target = typeof port === 'object' ? port : { host: '127.0.0.1', port };
    const { host, localAddress } = target;
    const address = { host, port: target.port, localAddress, noDelay: true };
    this.#socket = target.tls
      ? connectTls({ ...address, ...target.tls }).setNoDelay()
      : connect(address);
    const timer = answerMs > 0 ? setTimeout(() => this.drop(), answerMs) : null;
    this.closed = new Promise((done) => {
      this.#socket.on('close', () => {
        this.isClosed = true;
        clearTimeout(timer);
        done();
        for (const { lost } of this.#waiting) lost?.(new Error('connection lost'));
      });
    });
    this.#socket.on('data', () => {
      this.heardMs = performance.now();
    });
    readFrames(this.#socket, (frame) => this.#frame(frame));
    const hello = new Fields().int(0).long(lastZxidSeen).int(timeoutMs);
    hello
      .long(session?.sessionId ?? 0n)
      .bytes(session?.password ?? Buffer.alloc(16))
      .flag(allowsReadOnly);
    this.#write(hello.done());
    return new Promise((done, failed) => {
      this.#attached = () => {
        clearTimeout(timer);
        done(this);
      };
      this.#socket.on('error', failed);
      this.closed.then(() => failed(new Error('closed before the connect reply')));
    });
  }

  /** For tests that send partial frames or stop reading. */
  get socket() {
    return this.#socket;
  }

  get localPort() {
    return this.#socket.localPort;
  }

  get pendingCount() {
    return this.#waiting.length;
  }

  #write(payload) {
    const length = Buffer.alloc(4);
    length.writeInt32BE(payload.length);
    this.#socket.write(Buffer.concat([length, payload]));
  }

  #frame(frame) {
    const reader = new Reader(frame);
    if (this.timeoutMs === 0) {
      reader.int();
      this.timeoutMs = reader.int() || -1;
      this.sessionId = reader.id();
      this.password = Buffer.from(reader.bytes());
      this.#attached();
      return;
    }
    const reply = { xid: reader.int(), zxid: reader.long(), err: reader.int() };
    if (reply.xid === -2) {
      this.#checkPingReply(reply);
      return;
    }
    if (reply.xid === -1) {
      const type = reader.int();
      reader.int();
      this.onEvent?.({ zxid: reply.zxid, type, path: reader.text() });
      return;
    }
    if (reply.zxid > this.lastZxid) this.lastZxid = reply.zxid;
    const waiting = this.#waiting.shift();
    if (waiting?.xid !== reply.xid) {
      throw new Error(`reply ${reply.xid} comes when ${waiting?.xid} is due`);
    }
    waiting.done({ ...reply, body: frame.subarray(16) });
  }

  #checkPingReply({ zxid }) {
    // Version 0.5.0 answers only the newest ping early.
    const before = zxid > 0 ? this.#pings.shift() : this.#pings.pop();
    if (before === undefined) throw new Error('a ping reply comes that was not requested');
    const due = this.#waiting[0]?.xid;
    if (zxid > 0 && due > 0 && due <= before) {
      throw new Error(`a ping reply with zxid ${zxid} comes when ${due} is due`);
    }
  }

  /** Sends one request; `done` gets `{ xid, zxid, err, body }` if the reply ever comes. */
  send(type, body, done, lost) {
    const xid = type === OpCode.auth ? -4 : ++this.#xid;
    this.#waiting.push({ xid, done, lost });
    this.#write(new Fields().int(xid).int(type).raw(body).done());
    return xid;
  }

  /** As `send`, but a promise, which fails when the connection goes. */
  call(type, body = Buffer.alloc(0)) {
    return new Promise((done, failed) => {
      if (this.isClosed) failed(new Error('connection lost'));
      else this.send(type, body, done, failed);
    });
  }

  write(write) {
    return this.call(writeType(write), encodeWrite(write));
  }

  /** `data` may be null, which ZooKeeper distinguishes from empty. */
  create(path, { data = '', flags = Flag.persistent, acl = openAcl, ttlMs } = {}) {
    const fields = new Fields().text(path);
    if (data === null) fields.int(-1);
    else fields.text(data);
    fields.raw(acl);
    if (ttlMs) return this.call(OpCode.createTtl, fields.int(Flag.ttl).long(ttlMs).done());
    const type = flags === Flag.container ? OpCode.createContainer : OpCode.create;
    return this.call(type, fields.int(flags).done());
  }

  set(path, data) {
    return this.write({ kind: 'set', path, data, version: -1 });
  }

  delete(path) {
    return this.write({ kind: 'delete', path, version: -1 });
  }

  /** The undecoded reply to `exists`, `getData` or either `getChildren`. */
  read(type, path, { watch = false } = {}) {
    return this.call(type, new Fields().text(path).flag(watch).done());
  }

  addWatch(path, { recursive = false } = {}) {
    return this.call(OpCode.addWatch, new Fields().text(path).int(Number(recursive)).done());
  }

  /** `{ data, stat }`, or null when there is no such node. */
  async getData(path) {
    const reply = await this.read(OpCode.getData, path);
    if (reply.err === -101) return null;
    if (reply.err !== 0) throw new Error(`getData ${path}: code ${reply.err}`);
    const reader = new Reader(reply.body);
    return { data: String(reader.bytes() ?? ''), stat: reader.stat() };
  }

  /** `{ names, stat }`, or null when there is no such node. */
  async getChildren(path) {
    const reply = await this.read(OpCode.getChildren2, path);
    if (reply.err === -101) return null;
    if (reply.err !== 0) throw new Error(`getChildren ${path}: code ${reply.err}`);
    const reader = new Reader(reply.body);
    const names = Array.from({ length: Math.max(0, reader.int()) }, () => reader.text());
    return { names, stat: reader.stat() };
  }

  /** What this server reads from now on is at least as new as everything answered before. */
  async sync() {
    const reply = await this.call(OpCode.sync, new Fields().text('/').done());
    if (reply.err !== 0) throw new Error(`sync: code ${reply.err}`);
  }

  /** Events of all changes of `path` come to `onEvent` as long as this connection lives. */
  async addPersistentWatch(path) {
    const reply = await this.addWatch(path);
    if (reply.err !== 0) throw new Error(`addWatch ${path}: code ${reply.err}`);
  }

  /** Call it with no request in flight: a server may answer it out of order. */
  async authenticate(scheme, credentials) {
    const body = new Fields().int(0).text(scheme).text(credentials).done();
    const reply = await this.call(OpCode.auth, body);
    if (reply.err !== 0) throw new Error(`auth ${scheme}: code ${reply.err}`);
  }

  ping() {
    this.#pings.push(this.#xid);
    this.#write(new Fields().int(-2).int(OpCode.ping).done());
  }

  async closeSession() {
    await this.call(OpCode.closeSession);
    await this.closed;
  }

  drop() {
    this.#socket.destroy();
  }
}
