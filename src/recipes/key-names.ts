/** Control characters, surrogates and what stands behind them; `%` marks what stands for one. */
const REFUSED = /[%/\p{Cc}\p{Cs}\p{Co}\ufff0-\uffff]|[\u{10000}-\u{10ffff}]/gu;

/**
 * The name of the znode that has the value of a key: the key itself, but for what can't be in a
 * name, which is written as in an address of the web. Throws for the empty key and broken text.
 */
export function nameOfKey(key: string): string {
  if (typeof key !== 'string' || key === '')
    throw new TypeError('a key must be a non-empty string');
  if (key === '.' || key === '..') return key.replaceAll('.', '%2E');
  return key.replaceAll(REFUSED, encodeURIComponent);
}

/** Null: no key has this name, so somebody else has put the znode there. */
export function keyOfName(name: string): string | null {
  try {
    const key = decodeURIComponent(name);
    return nameOfKey(key) === name ? key : null;
  } catch {
    return null;
  }
}
