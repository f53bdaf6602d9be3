// The clients that write and read self-checking values, on whichever servers are up.
import assert, { AssertionError } from 'node:assert/strict';
import { eventually } from '../../lib/waiting.mjs';
import { Connection, Flag } from '../../lib/wire.mjs';
import { EPHEMERAL_PARENTS, ephemeralPath, valueAt } from './checker.mjs';
import { listWithData, ROOT, readValue, readValues } from './readers.mjs';

/** The parent of znodes that never change, so that no write hides a wrong replay or snapshot. */
const KEPT = '/kept';
const WRITERS = 3;
const ZNODES_PER_WRITER = 4;
const VERSION_MAX = 9;
const CREATES_PER_MULTI = 2_000;
const NODE_EXISTS = -110;
const LIMIT_MS = 120_000;

/** A fault can end a connection or a request, but it cannot make a reply malformed. */
const isWrongReply = (error) =>
  [AssertionError, RangeError, SyntaxError, TypeError].some((type) => error instanceof type) ||
  /BAD_RECORD_MAC/.test(error.code);

async function ensureCreated(client, path, data = valueAt(path, 0)) {
  const { err } = await client.create(path, { data });
  assert.ok(err === 0 || err === NODE_EXISTS, `create ${path} failed with ${err}`);
}

/** It is conditional, so it stores the right value or nothing, whatever happened to earlier ones. */
const update = (path, version) => ({
  kind: 'set',
  path,
  version,
  data: valueAt(path, version + 1),
});

export class Clients {
  /** The server that gets no new connections, because a fault has hit it. */
  absentId = null;
  #names = 0;
  #paths = Array.from({ length: WRITERS * ZNODES_PER_WRITER }, () => this.#newPath(ROOT));
  #keptPaths = [];

  constructor({ ensemble, checker, random, tls }) {
    Object.assign(this, { ensemble, checker, random, tls });
  }

  #newPath(parent) {
    this.#names += 1;
    return `${parent}/${this.#names}`;
  }

  #anyId() {
    return this.random.pick(this.ensemble.runningIds.filter((id) => id !== this.absentId));
  }

  /** Runs `work` in a new session. Returns null, or the error that interrupted it. */
  async attempt(way, work, { id = this.#anyId(), isTls = this.random.chance(0.5) } = {}) {
    const { checker, tls } = this;
    if (checker.hasFailed) return checker.failure;
    const member = this.ensemble.member(id);
    const check = (...value) => checker.value(way, ...value);
    const judge = (cause) => {
      if (isWrongReply(cause)) checker.fail(new Error(`${way}: ${cause.message}`, { cause }));
      return cause;
    };
    let client;
    try {
      const secure = { host: member.host, port: member.securePort, tls };
      client = await Connection.open(isTls ? secure : member.port);
      client.socket.on('error', judge);
      await client.sync();
      await work({ client, member, check, paths: [...this.#paths] });
      if (client.socket.writable) await client.closeSession();
      return null;
    } catch (error) {
      return judge(error);
    } finally {
      client?.drop();
    }
  }

  /** Repeats `attempt` until nothing interrupts it. */
  async complete(way, work, options) {
    let last;
    const succeeds = async () => {
      last = await this.attempt(way, work, options);
      return last === null;
    };
    await eventually(way, succeeds, LIMIT_MS, 100).catch((error) => {
      throw new Error(error.message, { cause: last });
    });
  }

  createParents() {
    return this.complete('set-up', async ({ client }) => {
      for (const path of [ROOT, KEPT, ...EPHEMERAL_PARENTS]) await ensureCreated(client, path, '');
    });
  }

  /** Replaces every value below `ROOT`. Returns a promise for each writer. */
  write() {
    return Array.from({ length: WRITERS }, async (_, writer) => {
      const indexes = [...this.#paths.keys()].filter((index) => index % WRITERS === writer);
      const kept = this.#newPath(KEPT);
      await this.complete('reads between writes', async (visit) => {
        const replaced = indexes.map((index) => this.#replace(visit, index));
        await Promise.all([...replaced, ensureCreated(visit.client, kept)]);
      });
      this.#keptPaths.push(kept);
    });
  }

  async #replace(visit, index) {
    const { client } = visit;
    const path = this.#paths[index];
    const version = await readValue(visit, path);
    if (version === null || version >= VERSION_MAX) {
      await client.delete(path);
      this.#paths[index] = this.#newPath(ROOT);
      await ensureCreated(client, this.#paths[index]);
      return;
    }
    const second = update(path, version + 1);
    const rolledBack = { kind: 'multi', parts: [second, { kind: 'check', path, version }] };
    const twice = { kind: 'multi', parts: [second, update(path, version + 2)] };
    const writes = [update(path, version), this.random.pick([second, rolledBack, twice])];
    await Promise.all(writes.flatMap((write) => [client.write(write), readValue(visit, path)]));
  }

  /** Reads all values of one server. With `isCurrent`, it must have every kept znode. */
  readTree(way, id, { isCurrent = true } = {}) {
    const keptPaths = [...this.#keptPaths];
    const work = async (visit) => {
      await listWithData(visit);
      const versions = await readValues(visit, keptPaths);
      if (isCurrent) assert.equal(keptPaths[versions.indexOf(null)], undefined, 'a znode is lost');
    };
    return this.complete(way, work, { id, isTls: false });
  }

  /** Ends a session with `count` ephemerals, and checks their paths in a child list and in events. */
  endSession(count) {
    return this.complete("a session's end", async ({ client: watcher, member }) => {
      const owner = await Connection.open(member.port);
      await this.#watchEnd(owner, watcher, count).finally(() => owner.drop());
    });
  }

  async #watchEnd(owner, watcher, count) {
    const session = `0x${BigInt.asUintN(64, owner.sessionId).toString(16)}`;
    const isOwn = (path) => path.includes(`${session}.`);
    const paths = Array.from({ length: count }, (_, index) => ephemeralPath(session, index));
    const creates = paths.map((path) => ({
      kind: 'create',
      path,
      data: '',
      flags: Flag.ephemeral,
    }));
    while (creates.length > 0) {
      await owner.write({ kind: 'multi', parts: creates.splice(0, CREATES_PER_MULTI) });
    }
    const listed = [];
    for (const parent of EPHEMERAL_PARENTS) {
      const { names } = await owner.getChildren(parent);
      listed.push(...names.map((name) => `${parent}/${name}`));
    }
    this.checker.paths('getChildren', listed.filter(isOwn), paths);
    const deleted = [];
    watcher.onEvent = ({ path }) => deleted.push(path);
    await watcher.addWatch(EPHEMERAL_PARENTS[0], { recursive: true });
    await owner.closeSession();
    await watcher.sync();
    this.checker.paths('watch events', deleted.filter(isOwn), paths);
  }
}
