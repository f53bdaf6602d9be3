// The sessions of one mix, and what they have sent.
import { Connection, decodeOutcome, encodeWrite, writeType } from '../../test/lib/wire.mjs';
import { get, multi } from './requests.mjs';

const PING_MS = 10_000;
/** ZooKeeper keeps its last 500 transactions in memory, so large multis would fill its heap. */
const FILL_BYTES = 128 * 1024;
const FILLS_IN_FLIGHT = 4;
/** The header, lengths, ACL and flags of a create in a multi. */
const CREATE_BYTES = 48;

/** Every request of a mix must succeed, so `ask` rejects otherwise. */
class MixSession {
  #sessions;

  constructor(connection, sessions) {
    this.connection = connection;
    this.#sessions = sessions;
  }

  /** Resolves to the outcome of a write, as `decodeOutcome` returns it. */
  async ask(request) {
    const isWrite = 'kind' in request;
    if (!isWrite && this.#sessions.skipsReads) return null;
    const type = isWrite ? writeType(request) : request.type;
    const body = isWrite ? encodeWrite(request) : request.body;
    const sentMs = performance.now();
    const reply = await this.connection.call(type, body);
    this.#sessions.onReply(performance.now() - sentMs, isWrite ? body.length : 0);
    const outcome = isWrite ? decodeOutcome(request, reply.err, reply.body) : reply;
    const error = outcome.err || outcome.parts?.find(({ err }) => err !== 0)?.err;
    if (!error) return outcome;
    const { path } = request.parts?.[0] ?? request;
    throw new Error(`request ${type} for ${path} failed with error ${error}`);
  }

  /** Reads the znodes, and again after each change, as a client's cache does. */
  async mirror(paths) {
    const read = (path) => this.ask(get(path, { watch: true }));
    this.connection.onEvent = ({ path }) => this.#sessions.track(read(path));
    await this.connection.sync();
    await Promise.all(paths.map(read));
  }
}

export class MixSessions {
  /** Called with the latency in milliseconds, and the size of the request if it was a write. */
  onReply = () => {};
  /** The first failure of the work that `track` was given. */
  failure = null;
  /** No mix uses the result of a read, so its writes stay the same without them. */
  skipsReads = false;
  #ports;
  #all = [];
  #tracked = new Set();
  #pings = setInterval(() => {
    for (const { connection } of this.#all) connection.ping();
  }, PING_MS);

  /** The sessions are spread evenly over `ports`. */
  constructor(ports) {
    this.#ports = ports;
  }

  async open(count) {
    const first = this.#all.length;
    for (let i = first; i < first + count; i++) {
      const connection = await Connection.open(this.#ports[i % this.#ports.length]);
      this.#all.push(new MixSession(connection, this));
    }
    return this.#all.slice(first);
  }

  /** Sends the creates in order. Resolves when every open session can read their znodes. */
  async fill(creates) {
    const flights = [];
    let [parts, bytes] = [[], 0];
    const flush = async () => {
      flights.push(this.track(this.#all[0].ask(multi(parts))));
      [parts, bytes] = [[], 0];
      if (flights.length >= FILLS_IN_FLIGHT) await flights.shift();
    };
    for (const create of creates) {
      const size = CREATE_BYTES + create.path.length + create.data.length;
      if (parts.length > 0 && bytes + size > FILL_BYTES) await flush();
      parts.push(create);
      bytes += size;
    }
    await flush();
    await this.settled();
    await Promise.all(this.#all.map(({ connection }) => connection.sync()));
  }

  /** For work that nobody awaits. The result never rejects. */
  track(work) {
    const ended = work
      .catch((error) => {
        this.failure ??= error;
      })
      .then(() => this.#tracked.delete(ended));
    this.#tracked.add(ended);
    return ended;
  }

  /** Waits for the tracked work, and throws its first failure. */
  async settled() {
    while (this.#tracked.size > 0) await Promise.all(this.#tracked);
    if (this.failure !== null) throw this.failure;
  }

  /** Leaves the sessions to expire. */
  drop() {
    clearInterval(this.#pings);
    for (const { connection } of this.#all) connection.drop();
  }

  async close() {
    await Promise.all(this.#all.map(({ connection }) => connection.closeSession()));
    this.drop();
  }
}
