import { expect, it } from 'vitest';
import { encodeText } from './data.ts';
import { differenceOf } from './difference.ts';

const changed = (before: string, after: string) =>
  differenceOf(encodeText(before), encodeText(after)).lines.filter((line) => /^[-+\\]/.test(line));

it('compares JSON by field, without rounding numbers or hiding white space', () => {
  expect(changed('{"a":1,"id":9007199254740992}', '{"a":1,"id":9007199254740993}')).toEqual([
    '-  "id": 9007199254740992',
    '+  "id": 9007199254740993',
  ]);
  expect(changed('[1]', '[ 1]')).toEqual(['-[1]', '+[ 1]']);
});

it('shows invisible changes', () => {
  expect(changed('a\n', 'a\u202e\r\n')).toEqual(['-a', '+a\\u{202e}\\u{d}']);
  expect(changed('a', 'a\n')).toContain('\\ No newline at end of file');
});

it('compares binary data as hex, and bounds the result', () => {
  expect(changed('a', '\0')).toEqual([
    expect.stringMatching(/^-00000000 {2}61 /),
    expect.stringMatching(/^\+00000000 {2}00 /),
  ]);
  const { lines, isCut } = differenceOf(new Uint8Array(), new Uint8Array(20_000));
  expect([lines.length, isCut]).toEqual([1_000, true]);
});
