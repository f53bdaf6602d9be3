// A TCP proxy that can hold, cut and lose what passes through it.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { reset } from './faults/reset.mjs';

const addressOf = (port) => (typeof port === 'object' ? port : { host: '127.0.0.1', port });

export class TcpProxy {
  port;
  address;
  acceptedCount = 0;
  #server = createServer({ noDelay: true }, (near) => this.#accept(near));
  /** `near` is the accepted socket, and `far` the one to the target, once it is dialled. */
  #pairs = new Set();
  #faults = {};
  #target;
  #resets;

  /**
   * `listen` and `target` are loopback ports, or `{ host, port }`. With `resets`, every connection
   * ends with a TCP reset.
   */
  static async start({ listen = 0, target, resets = false }) {
    const proxy = new TcpProxy();
    proxy.#target = addressOf(target);
    proxy.#resets = resets;
    await once(proxy.#server.listen(addressOf(listen)), 'listening');
    proxy.port = proxy.#server.address().port;
    proxy.address = `${addressOf(listen).host}:${proxy.port}`;
    return proxy;
  }

  /**
   * Replaces the faults of all connections, present and future:
   * - `refuses`: they are closed at once.
   * - `holdsRequests`, `holdsReplies`: bytes and endings wait, as when packets are lost.
   * - `hidesEndings`: a connection that one side has closed stays open at the other.
   * - `losesReplies`: a reply closes its connection instead of arriving.
   */
  setFaults(faults) {
    this.#faults = faults;
    for (const pair of this.#pairs) this.#update(pair);
  }

  /** Closes the present connections. */
  cut() {
    for (const pair of this.#pairs) this.#drop(pair);
  }

  close() {
    this.cut();
    return new Promise((done) => this.#server.close(done));
  }

  #accept(near) {
    this.acceptedCount += 1;
    const pair = { near, far: null };
    this.#pairs.add(pair);
    this.#observe(pair, near);
    this.#update(pair);
  }

  #observe(pair, socket) {
    socket.pause().on('error', () => {});
    for (const event of ['drain', 'close']) socket.on(event, () => this.#update(pair));
  }

  #update(pair) {
    if (!this.#pairs.has(pair)) return;
    const { refuses, holdsRequests, holdsReplies } = this.#faults;
    if (refuses || (pair.near.destroyed && (pair.far?.destroyed ?? true))) return this.#drop(pair);
    if (pair.far === null) {
      // A TCP handshake needs both directions.
      if (holdsRequests || holdsReplies) return;
      this.#dial(pair);
    }
    this.#flow(pair, pair.near, pair.far, holdsRequests);
    this.#flow(pair, pair.far, pair.near, holdsReplies);
  }

  #dial(pair) {
    const { near } = pair;
    const far = connect({ ...this.#target, noDelay: true });
    const pass = (chunk, sink) => sink.writable && !sink.write(chunk) && this.#update(pair);
    pair.far = far;
    this.#observe(pair, far);
    near.on('data', (chunk) => pass(chunk, far));
    far.on('data', (chunk) => (this.#faults.losesReplies ? this.#drop(pair) : pass(chunk, near)));
  }

  #flow(pair, source, sink, isHeld) {
    if (isHeld || sink.writableNeedDrain) source.pause();
    else source.resume();
    if (!source.destroyed || isHeld || this.#faults.hidesEndings) return;
    if (this.#resets || source.errored) this.#drop(pair);
    else sink.end();
  }

  #drop(pair) {
    this.#pairs.delete(pair);
    for (const socket of [pair.near, pair.far]) {
      if (socket && this.#resets) reset(socket);
      else socket?.destroy();
    }
  }
}
