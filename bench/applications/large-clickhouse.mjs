// The largest published load, which RaftKeeper's pull request 408 takes from a ClickHouse
// installation. It does not say which znodes the writes change. Here every multi adds a child to a
// listed znode and deletes its oldest, as in clickhouse.mjs. The tree is a tenth of the published one.
import { Flag } from '../../test/lib/wire.mjs';
import { create, exists, get, list, multi, remove, set, times } from './requests.mjs';

export const SESSIONS = 226;
const PER_SECOND = { get: 19_500, list: 9_900, exists: 600, create: 3_600, multi: 11_400 };
export const REQUESTS_PER_SECOND = Object.values(PER_SECOND).reduce((sum, one) => sum + one);

const TABLES = 124;
const LISTED = ['blocks', 'parts-1', 'parts-2'];
const CHILDREN = 1_000;
/** Requests in flight may create or delete so many children at each end of a list. */
const UNSETTLED_CHILDREN = 100;
const VALUE_BYTES = 100;

const partOf = (parent, n) => `${parent.path}/20270104_${100_000 + n}_${100_000 + n}_0`;

export class LargeClickHouse {
  #tables;
  /** Each has the children from `oldest` to `oldest + CHILDREN - 1`. */
  #parents;
  #seed = 1;

  /** `scale` multiplies the number of tables. */
  constructor(scale) {
    this.#tables = times(Math.ceil(TABLES * scale), (t) => `/tables/table-${t}`);
    this.#parents = this.#tables.flatMap((table) =>
      LISTED.map((name) => ({ path: `${table}/${name}`, oldest: 0 })),
    );
  }

  /** The multis that build the tree. The tables get their parts in turns, as in production. */
  *tree() {
    const folders = this.#tables.flatMap((table) => [table, `${table}/log`, `${table}/locks`]);
    const paths = ['/tables', ...folders, ...this.#parents.map(({ path }) => path)];
    yield multi(paths.map((path) => create(path)));
    for (const n of times(CHILDREN))
      yield multi(this.#parents.map((parent) => create(partOf(parent, n), VALUE_BYTES)));
  }

  /** Reads that fail unless the latest multi of each parent has succeeded. */
  checks() {
    return this.#parents.map((parent) => exists(partOf(parent, parent.oldest + CHILDREN - 1)));
  }

  next() {
    let lot = this.#below(REQUESTS_PER_SECOND);
    const kind = Object.keys(PER_SECOND).find((name) => {
      lot -= PER_SECOND[name];
      return lot < 0;
    });
    if (kind === 'get') return get(this.#anyPart());
    if (kind === 'list') return list(this.#any(this.#parents).path);
    if (kind === 'exists') return exists(this.#anyPart());
    const table = this.#any(this.#tables);
    if (kind === 'create') return create(`${table}/log/log-`, VALUE_BYTES, Flag.sequential);
    const parent = this.#any(this.#parents);
    const oldest = parent.oldest++;
    return multi([
      create(`${table}/locks/lock`, VALUE_BYTES),
      create(partOf(parent, oldest + CHILDREN), VALUE_BYTES),
      set(this.#anyPart(), VALUE_BYTES),
      remove(`${table}/locks/lock`),
      remove(partOf(parent, oldest)),
    ]);
  }

  #anyPart() {
    const parent = this.#any(this.#parents);
    const age = UNSETTLED_CHILDREN + this.#below(CHILDREN - 2 * UNSETTLED_CHILDREN);
    return partOf(parent, parent.oldest + age);
  }

  #any(items) {
    return items[this.#below(items.length)];
  }

  /** Every system gets the same requests. */
  #below(limit) {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed % limit;
  }
}
