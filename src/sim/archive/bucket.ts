import type { Prng } from '../../common/base/prng.ts';
import type { SimProcess } from '../../common/io/memory/process.ts';
import { EPOCH_MS } from '../../common/io/memory/process-clock.ts';
import type { SimWorld } from '../../common/io/memory/world.ts';
import {
  type FirstVersions,
  type NamePage,
  type ObjectStore,
  ObjectStoreError,
} from '../../common/io/object-store.ts';

const TIMEOUT_US = 6_000_000;

export type StoreFault =
  /** Every request fails at once. */
  | 'down'
  /** Every request times out. */
  | 'hung'
  /** Writes fail, and the rest works. */
  | 'full'
  /** Requests take seconds. */
  | 'slow'
  /** Some requests fail, before or after they have taken effect. */
  | 'flaky';

type Verb = 'put' | 'get' | 'remove' | 'list';

/** A simulated S3 bucket. A request takes effect even if its process has died meanwhile. */
export class Bucket {
  readonly objects: Map<string, Uint8Array> = new Map();
  fault: StoreFault | null = null;
  /** The time that each request takes. Null for a random, short one. */
  requestUs: number | null = null;
  /** The extra time that the content of a log object takes to send. Closing aborts that. */
  logSeconds = 0;
  /** That time passes in the store instead, so the object appears even if its writer is gone. */
  commitsLate = false;
  /** Short pages make every reader follow them. S3's have 1,000 names. */
  pageNames = 20;
  /** For so long after its upload, an object can be neither deleted nor overwritten. */
  lockSeconds = 0;
  forbidsReads = false;
  /** Without a clock, its listings have no dates, like those of a directory. */
  hasClock = true;
  /** The first version of every object, in a versioned bucket. */
  versions: Map<string, Uint8Array> | null = null;
  forbidsVersions = false;
  /** Machines that cannot reach it. */
  readonly blocked: Set<string> = new Set();
  readonly requests: { machine: string; verb: Verb; key: string }[] = [];
  /** Every key of a versioned bucket. A delete marker stays when its versions have expired. */
  private readonly versionedKeys = new Set<string>();
  private readonly storedUs = new Map<string, number>();
  private readonly world: SimWorld;
  private readonly prng: Prng;

  constructor(world: SimWorld) {
    this.world = world;
    this.prng = world.prng.fork();
  }

  /** Without delays and faults, for checkers. */
  direct(): ObjectStore {
    return this.storeOver(async (_verb, _key, effect) => effect());
  }

  connect(process: SimProcess, machine: string): ObjectStore {
    const { world, prng } = this;
    let isClosed = false;
    const store = this.storeOver(
      (verb, key, effect) =>
        new Promise((resolve, reject) => {
          const fail = (): void => reject(new ObjectStoreError(`cannot ${verb} ${key}`));
          const fault = isClosed || this.blocked.has(machine) ? 'down' : this.fault;
          const delayUs =
            this.requestUs ??
            (fault === 'slow' ? prng.between(300_000, 3_000_000) : prng.between(2_000, 40_000));
          const isFlaky = fault === 'flaky' && prng.chance(0.3);
          this.requests.push({ machine, verb, key });
          if (fault === 'hung') return void process.schedule(TIMEOUT_US, fail);
          if (
            fault === 'down' ||
            (fault === 'full' && verb === 'put') ||
            (isFlaky && prng.chance(0.5))
          )
            return void process.schedule(delayUs, fail);
          const sendUs = verb === 'put' && key.endsWith('.log') ? this.logSeconds * 1_000_000 : 0;
          let isSent = sendUs === 0 || this.commitsLate;
          if (!isSent) process.schedule(sendUs, () => (isSent = !isClosed));
          world.schedule(sendUs + delayUs / 2, () => {
            if (!isSent) return void process.schedule(0, fail);
            const ageUs = world.nowUs - (this.storedUs.get(key) ?? Number.NEGATIVE_INFINITY);
            if (verb === 'get' ? this.forbidsReads : ageUs < this.lockSeconds * 1_000_000) {
              const error = new ObjectStoreError(`cannot ${verb} ${key}: forbidden`, true);
              return void process.schedule(delayUs / 2, () => reject(error));
            }
            if (verb === 'put') this.storedUs.set(key, world.nowUs);
            const result = effect();
            process.schedule(delayUs / 2, isFlaky ? fail : () => resolve(result));
          });
        }),
    );
    return { ...store, close: () => (isClosed = true) };
  }

  private storeOver(
    send: <T>(verb: Verb, key: string, effect: () => T) => Promise<T>,
  ): ObjectStore {
    const { objects } = this;
    const page = (directory: string, after: string): string[] => {
      const below = [...objects.keys()].filter((key) => key.startsWith(`${directory}/`));
      const names = new Set(
        below.map((key) => key.slice(directory.length + 1).split('/')[0] ?? ''),
      );
      return [...names]
        .filter((name) => name > after)
        .sort()
        .slice(0, this.pageNames);
    };
    const dateOf = (atUs: number | undefined): number | undefined =>
      this.hasClock && atUs !== undefined ? EPOCH_MS + atUs / 1_000 : undefined;
    const datedPage = (directory: string, after: string): NamePage => {
      const names = page(directory, after);
      const storedMs = names.map((name) => dateOf(this.storedUs.get(`${directory}/${name}`)));
      return { names, storedMs, nowMs: dateOf(this.world.nowUs) };
    };
    const isLast = (names: readonly string[]): boolean => names.length < this.pageNames;
    const versionsOver = (versions: Map<string, Uint8Array>): FirstVersions => ({
      get: (key) => send('get', key, () => versions.get(key)?.slice() ?? null),
      list: (directory, from) => {
        if (this.forbidsVersions) return Promise.reject(new ObjectStoreError('forbidden', true));
        return send('list', directory, () => {
          const later = [...new Set([...versions.keys(), ...this.versionedKeys])].filter(
            (key) => key.startsWith(`${directory}/`) && key > (from?.key ?? ''),
          );
          const keys = later.sort().slice(0, this.pageNames);
          return {
            versions: keys.filter((key) => versions.has(key)).map((key) => ({ key, id: '1' })),
            hasMarkers: keys.some((key) => !objects.has(key)),
            next: isLast(keys) ? null : { key: keys.at(-1) as string, id: '1' },
          };
        });
      },
    });
    return {
      name: 's3://bucket',
      firstVersions: this.versions === null ? undefined : versionsOver(this.versions),
      put: (key, bytes) =>
        send('put', key, () => {
          objects.set(key, bytes);
          if (this.versions === null || this.versions.has(key)) return;
          this.versions.set(key, bytes);
          this.versionedKeys.add(key);
        }),
      get: (key) => send('get', key, () => objects.get(key)?.slice() ?? null),
      remove: (key) => send('remove', key, () => void objects.delete(key)),
      async *list(directory, from = '') {
        for (let after = from; ; ) {
          const listed = await send('list', directory, () => datedPage(directory, after));
          yield listed;
          if (isLast(listed.names)) return;
          after = listed.names.at(-1) as string;
        }
      },
      close: () => {},
    };
  }
}
