import { sameBytes } from '../../../common/base/bytes.ts';
import { type As, type Codec, decodeBytes, encodeData, type Frozen, isJson } from '../../data.ts';
import { checkValue, hasMethod, Option } from '../../options.ts';
import { copyOf } from './copies.ts';
import { ExactJsonNumbers, type JsonPath, pathOf } from './json-numbers.ts';

export type Data = Uint8Array | string;

/** A stored value that is about to be changed. */
export interface Edit<T> {
  readonly value: T;
  /** Encodes its replacement, keeping the exact text of JSON numbers that parsing has rounded. */
  encode(next: T | Frozen<T>): Data;
}

export interface RecipeCodec<T> extends Codec<T> {
  encode(value: T | Frozen<T>): Data;
  /** The value shares no memory with `stored`. */
  edit(stored: Uint8Array): Edit<T>;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The codec for any `as`. It encodes with {@link encodeValue}. */
export function codecOf<T>(subject: string, format: As): RecipeCodec<T> {
  const as = checkValue(subject, 'the codec', format, Option.as);
  const encode = (value: unknown): Data => encodeValue(value, as) ?? '';
  const decode = (bytes: Uint8Array): T => decodeBytes(bytes, as) as T;
  const edit = (stored: Uint8Array): Edit<T> => {
    if (!isJson(as)) return { value: decode(bytesOf(stored)), encode };
    const value = decode(stored);
    const numbers = new ExactJsonNumbers(decoder.decode(stored), value);
    return { value, encode: (next) => encodeJson(next, numbers) };
  };
  return { encode, decode, edit };
}

/**
 * Encodes a caller's value into data that the caller cannot change, so it can be sent again later.
 * Throws for a value that could not be read back.
 */
export function encodeValue(value: unknown, as: As | undefined): Data | null {
  if (isJson(as)) return encodeJson(value);
  const data = encodeData(value, as);
  // A producer's codec need not have `decode`.
  if (data !== null && hasMethod(as, 'decode')) decodeBytes(bytesOf(data), as);
  return copyOf(data);
}

/** Throws for what JSON would silently store as `null` or `{}`, at any depth. */
export function encodeJson(value: unknown, numbers?: ExactJsonNumbers): string {
  const plain = encodeData(value, 'json') as string;
  if ((numbers?.isEmpty ?? true) && !/null|\{\}/.test(plain)) return plain;
  // JSON.stringify cannot emit raw text, so a literal travels as a string with a unique prefix.
  let mark = 'literal';
  while (plain.includes(mark)) mark += `_${mark.length}`;
  const paths = new Map<unknown, JsonPath>();
  const marked = JSON.stringify(value, function replace(this: object, key, part: unknown) {
    const path = pathOf(paths.get(this) ?? [], this, key);
    if (typeof part === 'object') paths.set(part, path);
    const literal = typeof part === 'number' ? numbers?.literalOf(part, this, path) : undefined;
    if (literal !== undefined) return mark + literal;
    refuseLoss(part, path);
    return part;
  });
  return marked.replace(new RegExp(`"${mark}([^"]+)"`, 'g'), '$1');
}

function refuseLoss(part: unknown, path: JsonPath): void {
  const isCollection = part instanceof Map || part instanceof Set;
  if (!isCollection && (typeof part !== 'number' || Number.isFinite(part))) return;
  const where = path.length > 1 ? ` at ${JSON.stringify(path.slice(1).join('.'))}` : '';
  throw new TypeError(
    isCollection
      ? `JSON cannot encode the Map or Set${where}; convert it to an object or an array`
      : `JSON cannot encode ${part}${where}; use null or a finite number`,
  );
}

/** Returns new bytes, which a codec may keep. */
export function bytesOf(data: Data): Uint8Array {
  return typeof data === 'string' ? encoder.encode(data) : new Uint8Array(data);
}

export function isSameData(a: Data, b: Data): boolean {
  return sameBytes(bytesOf(a), bytesOf(b));
}
