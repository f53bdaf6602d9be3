// ClickHouse. A step is an insert into a table with three replicas: the writer takes a block number
// and commits the part, and each replica copies the log entry to its queue and fetches the part.
// Every tenth insert into a table also removes its ten oldest parts.
import { Flag } from '../../test/lib/wire.mjs';
import {
  check,
  create,
  get,
  list,
  multi,
  multiRead,
  numbered,
  remove,
  set,
  times,
} from './requests.mjs';

const SHARDS = 4;
const REPLICAS = 3;
const TABLES = 24;
const CLEANED_PARTS = 10;
const ENTRY_BYTES = 220;

class Table {
  /** `hosts` has a session for each replica. The table begins with `parts` parts. */
  constructor(index, hosts, parts) {
    this.path = `/clickhouse/table-${index}`;
    this.hosts = hosts;
    this.parts = parts;
  }

  replica = (r) => `${this.path}/replicas/replica-${r}`;
  part = (r, n) => `${this.replica(r)}/parts/all_${n}_${n}_0`;
  block = (n) => `${this.path}/blocks/${numbered('all_1234567890123456789_987654321', n)}`;
  createPart = (r, n) => create(this.part(r, n), 110);
  createEntry = () => create(`${this.path}/log/log-`, ENTRY_BYTES, Flag.sequential);

  *tree() {
    for (const name of ['', '/log', '/blocks', '/block_numbers', '/replicas'])
      yield create(this.path + name);
    for (const r of times(REPLICAS)) {
      for (const name of ['', '/parts', '/queue', '/log_pointer'])
        yield create(this.replica(r) + name);
      yield* times(this.parts, (n) => this.createPart(r, n));
    }
    for (const n of times(this.parts)) yield* [this.createEntry(), create(this.block(n), 20)];
  }

  /** Inserts are numbered from 0. */
  async insert(number) {
    const n = this.parts + number;
    const writer = n % REPLICAS;
    const host = this.hosts[writer];
    const lock = create(`${this.path}/block_numbers/block-`, 60, Flag.ephemeral | Flag.sequential);
    const locked = await host.ask(multi([lock, check(this.path)]));
    const commit = [this.createEntry(), create(this.block(n), 20), this.createPart(writer, n)];
    const { parts } = await host.ask(multi([...commit, remove(locked.parts[0].path)]));
    await Promise.all(
      times(REPLICAS, (r) => this.#pull(r, parts[0].path, r === writer ? null : n)),
    );
    if ((number + 1) % CLEANED_PARTS === 0) await this.#clean(host, number + 1 - CLEANED_PARTS);
  }

  async #pull(r, entry, missingPart) {
    const host = this.hosts[r];
    const pointer = `${this.replica(r)}/log_pointer`;
    await host.ask(get(pointer));
    await host.ask(list(`${this.path}/log`, { watch: true }));
    await host.ask(multiRead([get(entry), get(pointer)]));
    const task = create(`${this.replica(r)}/queue/queue-`, ENTRY_BYTES, Flag.sequential);
    const queued = await host.ask(multi([task, set(pointer, 6)]));
    if (missingPart !== null)
      await host.ask(multi([check(this.replica(r)), this.createPart(r, missingPart)]));
    await host.ask(remove(queued.parts[0].path));
  }

  async #clean(host, first) {
    const old = times(CLEANED_PARTS, (k) => first + k);
    const entryOf = (n) => numbered(`${this.path}/log/log-`, n);
    await host.ask(list(`${this.path}/blocks`));
    await host.ask(multiRead(times(100, (k) => get(this.block(first + k)))));
    await host.ask(multi(old.flatMap((n) => [remove(this.block(n)), remove(entryOf(n))])));
    for (const [r, owner] of this.hosts.entries()) {
      await owner.ask(list(`${this.replica(r)}/parts`));
      await owner.ask(multi(old.map((n) => remove(this.part(r, n)))));
    }
  }
}

function* tree(tables) {
  yield create('/clickhouse');
  for (const table of tables) yield* table.tree();
}

async function prepare(sessions, scaled) {
  const shards = [];
  while (shards.length < SHARDS) shards.push(await sessions.open(REPLICAS));
  const tables = times(TABLES, (t) => new Table(t, shards[t % SHARDS], scaled(1_000)));
  await sessions.fill(tree(tables));
  return (i) => tables[i % TABLES].insert(Math.floor(i / TABLES));
}

export const clickhouse = { stepsPerSecond: 50, prepare };
