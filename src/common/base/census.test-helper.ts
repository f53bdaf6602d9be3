/**
 * Finds the tables of a program by following the fields of its objects, so a new table needs no
 * new test. A table that only a closure or a WeakMap holds is not found.
 */
import { ChurnMap } from './churn-map.ts';
import { Writer } from './writer.ts';

/** Their tables are named after the field that holds them. */
const WRAPPERS = /^(Object|PairMap|ChurnMap|BucketQueue)$/;

/** The sizes of tables, by `Class.field`, and the numbers of objects, by `instances of Class`. */
export type Census = ReadonlyMap<string, number>;

/**
 * Each object that `root` leads to, with the `Class.field` that holds it. The search stops at an
 * object whose class or holder matches `skipped`.
 */
export function reachable(root: object, skipped: RegExp): Map<object, string> {
  const names = new Map<object, string>([[root, 'root']]);
  const visit = (child: unknown, name: string): void => {
    if (!isObject(child) || names.has(child)) return;
    if (!skipped.test(classOf(child)) && !skipped.test(name)) names.set(child, name);
  };
  for (const [value, name] of names) {
    if (ArrayBuffer.isView(value)) continue;
    const items = itemsOf(value);
    const owner = WRAPPERS.test(classOf(value)) ? name : classOf(value);
    if (items !== null) for (const item of items) visit(item, `${name}[]`);
    else for (const [field, child] of Object.entries(value)) visit(child, `${owner}.${field}`);
  }
  return names;
}

/** The elements of an array or set, or the keys and values of a map. Null for any other object. */
export function itemsOf(value: object): readonly unknown[] | null {
  if (Array.isArray(value)) return value;
  if (value instanceof Map) return [...value.keys(), ...value.values()];
  return value instanceof Set ? [...value] : null;
}

/** Measures binary data in bytes, and other tables in entries. */
export function censusOf(root: object, skipped: RegExp): Census {
  // These are measured by what is in use. Their spare room has a limit that a test does not reach.
  const withSpareRoom = new Set<unknown>();
  const sizes = new Map<string, number>();
  const add = (name: string, size: number): void => {
    sizes.set(name, (sizes.get(name) ?? 0) + size);
  };
  for (const [value, name] of reachable(root, skipped)) {
    if (withSpareRoom.has(value)) continue;
    if (value instanceof ChurnMap) {
      withSpareRoom.add(Reflect.get(value, 'entries'));
      add(name, value.size);
    } else if (value instanceof Writer) {
      withSpareRoom.add(value.bytes).add(value.view);
      add(name + IN_BYTES, value.at);
    } else if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer)
      add(name + IN_BYTES, value.byteLength);
    else if (Array.isArray(value)) add(name, value.length);
    else if (value instanceof Map || value instanceof Set) add(name, value.size);
    else if (classOf(value) === 'Object') add(name, Object.keys(value).length);
    // A linked list has no table.
    else add(`instances of ${classOf(value)}`, 1);
  }
  return sizes;
}

const IN_BYTES = ' (bytes)';

/** What a table may gain besides doubling. Its size varies with the moment of the sample. */
export interface Slack {
  readonly entries: number;
  readonly bytes: number;
}

/**
 * The tables that grow with work: their least size in the last quarter of the samples is above
 * twice their peak in the first quarter. Steady growth makes it three times that peak. A
 * single step, as of a buffer that is allocated on first use, is no growth.
 */
export function growingTables(samples: readonly Census[], slack: Slack): string[] {
  const quarter = Math.floor(samples.length / 4);
  const names = new Set(samples.flatMap((sample) => [...sample.keys()]));
  return [...names].flatMap((name) => {
    const sizes = samples.map((sample) => sample.get(name) ?? 0);
    const early = Math.max(...sizes.slice(0, quarter));
    const late = Math.min(...sizes.slice(-quarter));
    const allowed = 2 * early + (name.endsWith(IN_BYTES) ? slack.bytes : slack.entries);
    const peaks = new Set(sizes.map((_, i) => Math.max(early, ...sizes.slice(0, i + 1))));
    return late > allowed && peaks.size > 2 ? [`${name} grew from ${early} to ${late}`] : [];
  });
}

/** The bundler numbers classes that share a name. */
export function classOf(value: object): string {
  return value.constructor?.name?.replace(/\$\d+$/, '') ?? 'Object';
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
