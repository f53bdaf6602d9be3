/** The call of a user's function in every `update`. */

import { attempt } from '../../../common/base/attempt.ts';
import { bytesOf, type Data, type Edit, isSameData, type RecipeCodec } from './codecs.ts';

/**
 * Calls `change` with a new copy of the value from `open`, and returns the result and its encoder.
 * Undefined is a result only if it deletes a key or the codec reads it back, and the function has
 * left its argument alone. Otherwise the function has forgotten its `return`. Taking that result
 * would delete the value or store an empty one, so this throws a TypeError.
 */
export async function applyChange<T, R>(
  codec: RecipeCodec<T>,
  open: () => Edit<T>,
  change: (value: T) => R | PromiseLike<R>,
  { canDelete = false }: { readonly canDelete?: boolean } = {},
): Promise<{ readonly value: R; readonly encode: Edit<T>['encode'] }> {
  const edit = open();
  const value = await change(edit.value);
  if (value === undefined && isEdited(edit, open)) {
    const deletion = canDelete ? ', or edit a copy if you mean to delete the key' : '';
    throw new TypeError(
      `update: the function changed its argument and returned nothing, so nothing was written; return the new value${deletion}`,
    );
  }
  if (value === undefined && !canDelete && !storesUndefined(codec)) {
    throw new TypeError(
      'update: the function returned nothing, so nothing was written; return the new value',
    );
  }
  return { value, encode: edit.encode };
}

function storesUndefined<T>({ encode, decode }: RecipeCodec<T>): boolean {
  return attempt(() => decode(bytesOf(encode(undefined as T)))) === undefined;
}

/**
 * Compares encodings, because only the codec sees the private state of an instance. If the stored
 * value has no encoding, or a new one each time, as with encryption, it compares the fields.
 */
function isEdited<T>(edit: Edit<T>, open: () => Edit<T>): boolean {
  if (typeof edit.value !== 'object' || edit.value === null) return false;
  const stored = open();
  const before = encodingOf(stored);
  const edited = encodingOf(edit);
  if (before && edited && isSameData(before.data, edited.data)) return false;
  const after = encodingOf(stored);
  if (before && after && isSameData(before.data, after.data)) return true;
  return !hasSameFields(edit.value, stored.value, new Set());
}

function encodingOf<T>({ value, encode }: Edit<T>): { readonly data: Data } | null {
  return attempt(() => ({ data: encode(value) }));
}

function hasSameFields(a: unknown, b: unknown, seen: Set<unknown>): boolean {
  if (typeof a === 'function' && typeof b === 'function') return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null)
    return Object.is(a, b);
  if (seen.has(a)) return true;
  seen.add(a);
  const mine = fieldsOf(a);
  const theirs = fieldsOf(b);
  return (
    mine.length === theirs.length && mine.every((part, i) => hasSameFields(part, theirs[i], seen))
  );
}

function fieldsOf(value: object): unknown[] {
  if (value instanceof Date) return [value.getTime()];
  return Symbol.iterator in value
    ? [...(value as Iterable<unknown>)]
    : Object.entries(value).flat();
}
