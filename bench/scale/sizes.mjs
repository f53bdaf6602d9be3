// The sizes of a row at a scale, and how its title shows them.

export const scaled = (full, scale) => Math.max(1, Math.round(full * scale));

export const count = (number) => number.toLocaleString('en-US');
