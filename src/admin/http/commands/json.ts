/** The fields of a command's response. */
export type Fields = Record<string, unknown>;

/** JSON in Jackson's layout, because health checks grep for `"error" : null`. Prints bigints. */
export function jacksonText(value: unknown, indent = ''): string {
  if (typeof value === 'bigint') return `${value}`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  if (Array.isArray(value)) {
    return value.length === 0
      ? '[ ]'
      : `[ ${value.map((one) => jacksonText(one, indent)).join(', ')} ]`;
  }
  const inner = `${indent}  `;
  const lines = Object.entries(value).map(
    ([key, one]) => `${inner}${JSON.stringify(key)} : ${jacksonText(one, inner)}`,
  );
  return lines.length === 0 ? '{ }' : `{\n${lines.join(',\n')}\n${indent}}`;
}

/** A signed 64-bit number, such as a session id. */
export function longOf({ high, low }: { readonly high: number; readonly low: number }): bigint {
  return (BigInt(high | 0) << 32n) | BigInt(low >>> 0);
}
