// Shows a size limit in the unit in which it was written. Only its bytes are stored, so that is
// taken to be the unit that gives them exactly with the fewest digits.

const BINARY = ['KiB', 'MiB', 'GiB', 'TiB'].map((name, i) => ({ name, size: 1_024 ** (i + 1) }));
const DECIMAL = ['kB', 'MB', 'GB', 'TB'].map((name, i) => ({ name, size: 1_000 ** (i + 1) }));
const BYTES = { name: 'bytes', size: 1 };

type Unit = typeof BYTES;

function digitsIn(bytes: number, { size }: Unit): string {
  return String(Number((bytes / size).toFixed(2)));
}

function unitOf(limit: number): Unit {
  const isExact = (unit: Unit): boolean => {
    const bytes = Number(digitsIn(limit, unit)) * unit.size;
    // A file's 1.1GiB is rounded to whole bytes, but 1229 bytes were hardly written as 1.2KiB.
    return limit >= unit.size && (unit.size > 1_024 ? Math.round(bytes) : bytes) === limit;
  };
  const isShorter = (a: Unit, b: Unit): boolean =>
    digitsIn(limit, a).length < digitsIn(limit, b).length;
  return [...BINARY, ...DECIMAL]
    .filter(isExact)
    .reduce((best, unit) => (isShorter(unit, best) ? unit : best), BYTES);
}

/** Such as `500 MB`. It is exact, so different limits never look the same. */
export function sizeLimitText(limit: number): string {
  const unit = unitOf(limit);
  return `${digitsIn(limit, unit)} ${unit.name}`;
}

/** In the limit's unit, or in a smaller one of the same kind. */
export function sizeUsedText(used: number, limit: number): string {
  const top = unitOf(limit);
  const units = DECIMAL.includes(top) ? DECIMAL : BINARY;
  const unit = units.findLast(({ size }) => size <= Math.min(used, top.size)) ?? BYTES;
  return `${digitsIn(used, unit)} ${unit.name}`;
}
