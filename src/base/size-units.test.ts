import { expect, it } from 'vitest';
import { sizeLimitText, sizeUsedText } from './size-units.ts';

it.each([
  [500e6, '500 MB'],
  [512e6, '512 MB'],
  [256 * 2 ** 20, '256 MiB'],
  [1_000 * 2 ** 20, '1000 MiB'],
  [Math.round(1.1 * 2 ** 30), '1.1 GiB'],
  [2.5e9, '2.5 GB'],
  [4_096, '4 KiB'],
  [1_229, '1229 bytes'],
  [123_456_789, '123456789 bytes'],
  [0, '0 bytes'],
])('shows a limit of %d bytes as %s', (limit, text) => {
  expect(sizeLimitText(limit)).toBe(text);
});

it.each([
  [400e6, 500e6, '400 MB'],
  [1_500, 500e6, '1.5 kB'],
  [1_536, 2 ** 30, '1.5 KiB'],
  [2e9, 500e6, '2000 MB'],
  [19, 2 ** 30, '19 bytes'],
])('shows %d of %d bytes as %s', (used, limit, text) => {
  expect(sizeUsedText(used, limit)).toBe(text);
});
