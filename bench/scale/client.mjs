// A client that keeps its session and its watches when its connection ends.
import { Connection, Fields, Flag, OpCode } from '../../test/lib/wire.mjs';
import { sleep } from '../lib/processes.mjs';

export const SET_WATCHES = 101;
/** The longest that the default settings allow. */
const SESSION_TIMEOUT_MS = 40_000;
const PING_MS = SESSION_TIMEOUT_MS / 3;
const RETRY_MS = 100;
/** About 128 KiB, the size at which the Java client splits `setWatches`. */
const WATCHES_PER_REQUEST = 4000;
/** ConnectionLoss, SessionExpired and SessionMoved. The next connection settles which applies. */
const SESSION_ERRORS = [-4, -112, -118];
const SYNC = new Fields().text('/').done();

/** Bodies of `setWatches` that wait for the creation of `count` znodes. */
export function watchRequests(prefix, count) {
  const bodies = [];
  for (let first = 0; first < count; first += WATCHES_PER_REQUEST) {
    const length = Math.min(WATCHES_PER_REQUEST, count - first);
    const fields = new Fields().long(0).int(0).int(length);
    for (let i = first; i < first + length; i++) fields.text(`${prefix}/item-${i}`);
    bodies.push(fields.int(0).done());
  }
  return bodies;
}

export class Client {
  /** Sessions that expired. The client continues with a new one. */
  expired = 0;
  /** The zxid of the latest reply. */
  zxid = 0;
  #ports;
  #watches;
  #attempts = 0;
  #session = null;
  #link = null;
  #attached;
  #pings;
  #isStopped = false;

  /** It tries `ports` in turn. `watches` come from `watchRequests`. */
  constructor(ports, watches = []) {
    this.#ports = ports;
    this.#watches = watches;
    this.#pings = setInterval(() => this.#link?.ping(), PING_MS);
    this.#attached = this.#attach();
  }

  /** Repeats the request until it is answered, and throws if the answer is an error. */
  async #ask(what, send) {
    for (;;) {
      const link = await this.#attached;
      if (this.#isStopped) throw new Error('the client was stopped');
      const reply = await send(link).catch(() => null);
      if (reply?.err === 0) {
        this.zxid = Math.max(this.zxid, reply.zxid);
        return;
      }
      if (reply !== null && !SESSION_ERRORS.includes(reply.err))
        throw new Error(`${what} failed with error ${reply.err}`);
      link.drop();
      await link.closed;
    }
  }

  /** Also waits until the client is connected and has restored its watches. */
  sync() {
    return this.#ask('sync', (link) => link.call(OpCode.sync, SYNC));
  }

  set(path, data) {
    const write = { kind: 'set', path, data, version: -1 };
    return this.#ask(`setData ${path}`, (link) => link.write(write));
  }

  createEphemeral(path) {
    return this.#ask(`create ${path}`, (link) => link.create(path, { flags: Flag.ephemeral }));
  }

  /** Closes the connection and leaves the session to expire, as a killed process does. */
  stop() {
    this.#isStopped = true;
    clearInterval(this.#pings);
    this.#link?.drop();
  }

  async #attach() {
    while (!this.#isStopped) {
      const port = this.#ports[this.#attempts++ % this.#ports.length];
      const link = await this.#open(port).catch(() => null);
      if (link !== null) {
        link.closed.then(() => {
          this.#attached = this.#attach();
        });
        return link;
      }
      this.#link?.drop();
      await sleep(RETRY_MS);
    }
    return null;
  }

  async #open(port) {
    const link = await Connection.open(port, this.#session, this.zxid, SESSION_TIMEOUT_MS, PING_MS);
    this.#link = link;
    if (this.#isStopped) return null;
    if (link.timeoutMs <= 0) {
      this.expired++;
      this.#session = null;
      return null;
    }
    this.#session = { sessionId: link.sessionId, password: link.password };
    // `Site.expectWatches` notices watches that the server refuses.
    await Promise.all(this.#watches.map((body) => link.call(SET_WATCHES, body)));
    return link;
  }
}
