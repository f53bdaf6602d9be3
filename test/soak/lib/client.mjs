// A client for the soak: watches, cut connections, half frames.
import { Connection, Fields, OpCode, openAcl, Reader } from '../../lib/wire.mjs';

export const Code = { ok: 0, noNode: -101, nodeExists: -110, notEmpty: -111, noWatcher: -121 };
export const WatchMode = { data: 0, exist: 1, children: 2, persistent: 0, recursive: 1 };
const noBytes = Buffer.alloc(0);

export class Client {
  notifications = 0;
  #connection;

  static async open(port, timeoutMs, session = null) {
    const connection = await Connection.open(port, session, 0, timeoutMs).catch(() => null);
    if (connection?.timeoutMs > 0) return new Client(connection);
    throw new Error('closed before the session began');
  }

  constructor(connection) {
    this.#connection = connection;
    this.sessionId = connection.sessionId;
    this.password = connection.password;
    this.timeoutMs = connection.timeoutMs;
    connection.onEvent = () => {
      this.notifications += 1;
    };
  }

  get isClosed() {
    return this.#connection.isClosed;
  }

  get #socket() {
    return this.#connection.socket;
  }

  #call(type, body) {
    return this.#connection.call(type, body);
  }

  create(path, data, flags = 0) {
    const body = new Fields().text(path).bytes(data).raw(openAcl).int(flags).done();
    return this.#call(flags === 4 ? OpCode.createContainer : OpCode.create, body);
  }

  set(path, data) {
    return this.#call(OpCode.setData, new Fields().text(path).bytes(data).int(-1).done());
  }

  delete(path) {
    return this.#call(OpCode.delete, new Fields().text(path).int(-1).done());
  }

  /** Sets two nodes at once, or neither. */
  setBoth(first, second, data) {
    const fields = new Fields();
    for (const path of [first, second]) {
      fields.int(OpCode.setData).flag(false).int(-1).text(path).bytes(data).int(-1);
    }
    return this.#call(OpCode.multi, fields.int(-1).flag(true).int(-1).done());
  }

  getData(path, watch = false) {
    return this.#call(OpCode.getData, new Fields().text(path).flag(watch).done());
  }

  exists(path, watch = false) {
    return this.#call(OpCode.exists, new Fields().text(path).flag(watch).done());
  }

  async children(path, watch = false) {
    const reply = await this.#call(OpCode.getChildren2, new Fields().text(path).flag(watch).done());
    if (reply.err !== Code.ok) return { ...reply, names: [] };
    const reader = new Reader(reply.body);
    return { ...reply, names: Array.from({ length: reader.int() }, () => reader.text()) };
  }

  addWatch(path, mode) {
    return this.#call(OpCode.addWatch, new Fields().text(path).int(mode).done());
  }

  /** Of any kind. */
  removeWatches(path) {
    return this.#call(OpCode.removeWatches, new Fields().text(path).int(3).done());
  }

  ping() {
    if (!this.isClosed) this.#connection.ping();
  }

  async close() {
    await this.#call(OpCode.closeSession, noBytes);
    this.#socket.destroy();
  }

  /** The connection goes without a word. */
  cut() {
    this.#socket.destroy();
  }

  /** The connection goes in the middle of a request. */
  cutInFrame() {
    this.#socket.write(new Fields().int(100_000).int(7).raw(Buffer.alloc(500)).done(), () =>
      this.#socket.destroy(),
    );
  }

  /** Asks for more than anyone wants, reads nothing of it, and goes. */
  async cutUnread(path, count) {
    this.#socket.pause();
    for (let i = 0; i < count; i += 1) this.getData(path).catch(() => {});
    await new Promise((done) => setTimeout(done, 200));
    this.#socket.destroy();
  }
}
