// Prepares the subtrees of a history and reads them back, with a client that is not under test.
import { eventually } from '../lib/waiting.mjs';
import { Connection, decodeOutcome, Flag } from '../lib/wire.mjs';
import { BEFORE } from './operations.mjs';

const BATCH = 200;

export class SubtreeSupply {
  #ensemble;
  #unused = [];
  #batches = 0;
  #refill = null;

  constructor(ensemble) {
    this.#ensemble = ensemble;
  }

  /** The path of a subtree that no write has used. */
  take() {
    const next = () => {
      if (this.#unused.length < BATCH) this.#refill ??= this.#addBatch();
      return this.#unused.shift();
    };
    return eventually('a subtree is prepared', next, 120_000, 200);
  }

  async #addBatch() {
    const { ids } = this.#ensemble;
    const root = `/batch-${++this.#batches}`;
    const subtrees = Array.from({ length: BATCH }, (_, index) => `${root}/${index}`);
    const paths = subtrees.flatMap((at) => [at, ...Object.keys(BEFORE).map((path) => at + path)]);
    const creation = { kind: 'create', data: 'old', flags: Flag.persistent };
    const multi = { kind: 'multi', parts: [root, ...paths].map((path) => ({ ...creation, path })) };
    try {
      await withSession(this.#ensemble, ids[this.#batches % ids.length], async (connection) => {
        const { err, body } = await connection.write(multi);
        if (decodeOutcome(multi, err, body).parts?.[0].path === root)
          this.#unused.push(...subtrees);
      });
    } catch {
      // A fault has interrupted the batch, which stays unused.
    }
    this.#refill = null;
  }
}

/** What server `id` has below each of the paths, in the form of `BEFORE`. */
export function readSubtrees(ensemble, id, paths) {
  const read = async (connection) => {
    await connection.sync();
    const subtreeAt = async (at) => Object.fromEntries(await descendantsOf(connection, at, ''));
    return Promise.all(paths.map(subtreeAt));
  };
  const attempt = () => withSession(ensemble, id, read).catch((error) => console.error(error));
  return eventually(`server ${id} is read`, attempt, 60_000, 1_000);
}

async function descendantsOf(connection, at, parent) {
  const entries = [];
  for (const name of (await connection.getChildren(at + parent)).names) {
    const path = `${parent}/${name}`;
    const { data, stat } = await connection.getData(at + path);
    entries.push([path, `${data}@${stat.version}`]);
    if (stat.childCount > 0) entries.push(...(await descendantsOf(connection, at, path)));
  }
  return entries;
}

async function withSession(ensemble, id, use) {
  const connection = await Connection.open(ensemble.port(id));
  try {
    return await use(connection);
  } finally {
    connection.drop();
  }
}
