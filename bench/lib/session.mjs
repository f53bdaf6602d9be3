// A client that keeps its session: when its connection ends or an answer fails to come, it goes to
// the next server at once, with no back-off, and asks again.
import { Connection, Flag } from '../../test/lib/wire.mjs';
import { sleep } from './processes.mjs';

const CONNECT_TIMEOUT_MS = 1000;
const REPLY_TIMEOUT_MS = 2000;
const RETRY_MS = 10;
const SESSION_TIMEOUT_MS = 30_000;
const NODE_EXISTS = -110;

export class Session {
  constructor(addresses) {
    this.servers = addresses
      .map((address) => address.split(':'))
      .map(([host, port]) => ({ host, port: Number(port) }));
    this.session = null;
    this.zxid = 0;
    this.link = null;
    /** Connections made after the first one. */
    this.reconnects = -1;
  }

  async create(path) {
    const write = { kind: 'create', path, data: '', flags: Flag.persistent };
    const err = await this.call(write, SESSION_TIMEOUT_MS);
    if (err !== 0 && err !== NODE_EXISTS) throw new Error(`create ${path}: error ${err}`);
  }

  async set(path, giveUpMs) {
    const err = await this.call({ kind: 'set', path, data: 'data', version: -1 }, giveUpMs);
    if (err !== 0) throw new Error(`setData ${path}: error ${err}`);
  }

  close() {
    this.link?.closeSession().catch(() => {});
  }

  /** Asks until somebody answers. */
  async call(write, giveUpMs) {
    const deadline = performance.now() + giveUpMs;
    for (;;) {
      try {
        if (this.link === null) await this.attach();
        const reply = await this.link.write(write);
        this.zxid = reply.zxid;
        return reply.err;
      } catch (error) {
        this.link = null;
        if (performance.now() > deadline) throw error;
      }
    }
  }

  /** Tries one server after the other, beginning with the first, until one takes the session. */
  async attach() {
    const deadline = performance.now() + SESSION_TIMEOUT_MS;
    for (let i = 0; ; i++) {
      const server = this.servers[i % this.servers.length];
      try {
        const { session, zxid } = this;
        const link = await Connection.open(
          server,
          session,
          zxid,
          SESSION_TIMEOUT_MS,
          CONNECT_TIMEOUT_MS,
        );
        link.socket.setTimeout(REPLY_TIMEOUT_MS, () => link.drop());
        if (link.timeoutMs <= 0) throw new Error('the session has expired');
        this.session = { sessionId: link.sessionId, password: link.password };
        this.link = link;
        this.reconnects++;
        return;
      } catch (error) {
        if (performance.now() > deadline) throw error;
        await sleep(RETRY_MS);
      }
    }
  }
}
