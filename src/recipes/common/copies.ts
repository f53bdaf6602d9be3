import { sameBytes } from '../../base/bytes.ts';

/** Keeps recursion within the stack. Values nested deeper than this are shared. */
const DEPTH_MAX = 200;

type Fields = Record<string, unknown>;

/**
 * A deep copy of plain objects, arrays, bytes, Dates, Maps and Sets. Instances of other classes are
 * shared, because they may have private state. `structuredClone` would drop their methods.
 */
export function copyOf<T>(value: T, ancestors: unknown[] = []): T {
  if (!isCopyable(value) || ancestors.length === DEPTH_MAX || ancestors.includes(value))
    return value;
  // A Buffer's own `slice` shares its memory.
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value) as T;
  if (value instanceof Date) return new Date(value) as T;
  ancestors.push(value);
  const copy = copyContainer(value, (part) => copyOf(part, ancestors));
  ancestors.pop();
  return copy as T;
}

export function isCopyable(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(value) || value instanceof Uint8Array) return true;
  const prototype = Object.getPrototypeOf(value);
  // Not compared with Object.prototype, of which Jest's sandbox has its own.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return true;
  return [Date.prototype, Map.prototype, Set.prototype].includes(prototype);
}

function copyContainer(value: object, copy: (part: unknown) => unknown): object {
  if (Array.isArray(value)) return value.map(copy);
  if (value instanceof Set) return new Set([...value].map(copy));
  if (value instanceof Map) return new Map([...value].map(([key, part]) => [key, copy(part)]));
  const fields: Fields = { ...value };
  for (const key of Object.keys(fields)) fields[key] = copy(fields[key]);
  // A stat has a hidden `toJSON`.
  const toJSON = Object.getOwnPropertyDescriptor(value, 'toJSON');
  if (toJSON?.enumerable === false) Object.defineProperty(fields, 'toJSON', toJSON);
  return Object.setPrototypeOf(fields, Object.getPrototypeOf(value));
}

/** Whether a result of `copyOf` still equals its original. */
function isUnchanged(original: unknown, copy: unknown): boolean {
  if (Object.is(original, copy)) return true;
  if (typeof original !== 'object' || typeof copy !== 'object' || !original || !copy) return false;
  if (Object.getPrototypeOf(original) !== Object.getPrototypeOf(copy)) return false;
  if (!isCopyable(original)) return false;
  if (original instanceof Uint8Array) return sameBytes(original, copy as Uint8Array);
  if (original instanceof Date) return Object.is(original.getTime(), (copy as Date).getTime());
  if (original instanceof Map || original instanceof Set) {
    return isUnchanged([...original], [...(copy as Set<unknown>)]);
  }
  if (Array.isArray(original)) {
    const items = copy as unknown[];
    return original.length === items.length && original.every((x, i) => isUnchanged(x, items[i]));
  }
  const keys = Object.keys(original);
  if (keys.length !== Object.keys(copy).length) return false;
  return keys.every((key) => isUnchanged((original as Fields)[key], (copy as Fields)[key]));
}

/**
 * A value that callers can read but not change. They get a copy, which is reused until one of them
 * modifies it. Freezing would break programs that edit a value and write it back, and a new copy
 * per read would break those that detect changes with `===`.
 */
export class ReadOnlyValue<V> {
  /** Must not be handed to a caller. */
  readonly original: V;
  private copy: V | undefined = undefined;

  constructor(original: V) {
    this.original = original;
  }

  read(): V {
    if (!isUnchanged(this.original, this.copy)) this.copy = copyOf(this.original);
    return this.copy as V;
  }
}
