// The network between the servers: each way from one to another leads through a proxy here, and
// what one sends to another can be held back in one direction alone.
//   hold   no byte passes and no ending is told, as when the packets are lost; what was on its way
//          comes through if the connection is still there when the way is free again
//   cut    connections are reset, and new ones too
import { TcpProxy } from '../tcp-proxy.mjs';

export class Links {
  #hidesEndings = false;
  #held = new Set();
  #cut = new Set();
  #links = [];

  /** Opens the way `from` → `to`: what dials `listen` reaches `target`. */
  async open(from, to, listen, target) {
    const proxy = await TcpProxy.start({ listen, target, resets: true });
    this.#links.push({ proxy, forward: `${from}>${to}`, back: `${to}>${from}` });
    this.#look();
  }

  /** A connection that one side has closed stays open at the other, until `heal`. */
  hideEndings() {
    this.#hidesEndings = true;
    this.#look();
  }

  hold(from, to) {
    this.#held.add(`${from}>${to}`);
    this.#look();
  }

  cut(from, to) {
    this.#cut.add(`${from}>${to}`);
    this.#look();
  }

  holdBoth(a, b) {
    this.hold(a, b);
    this.hold(b, a);
  }

  cutBoth(a, b) {
    this.cut(a, b);
    this.cut(b, a);
  }

  heal() {
    this.#hidesEndings = false;
    this.#held.clear();
    this.#cut.clear();
    this.#look();
  }

  close() {
    for (const { proxy } of this.#links) void proxy.close();
  }

  #look() {
    for (const { proxy, forward, back } of this.#links) {
      proxy.setFaults({
        refuses: this.#cut.has(forward) || this.#cut.has(back),
        holdsRequests: this.#held.has(forward),
        holdsReplies: this.#held.has(back),
        hidesEndings: this.#hidesEndings,
      });
    }
  }
}
