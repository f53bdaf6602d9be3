import { describe, expect, it } from 'vitest';
import type { LogFields } from '../../common/io/logger.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { serverSources } from '../problems/logged.test-helper.ts';
import { ADDRESSES_MAX, LOG_EVERY_MS, RATES_MAX, RefusalLog } from './log.ts';
import { REFUSAL_WARNINGS, type RefusalCode, ROUTINE_REFUSALS } from './reasons.ts';

const rowsOf = (table: object, level: string) =>
  Object.entries(table).map(([code, message]) => ({ code: code as RefusalCode, message, level }));
const ROWS = [...rowsOf(REFUSAL_WARNINGS, 'warn'), ...rowsOf(ROUTINE_REFUSALS, 'info')];
const sources = serverSources().filter(({ file }) => /^server\/(?!refusals)/.test(file));

function recorded() {
  const clock = new SimClock();
  const lines: LogFields[] = [];
  const at = (level: string) => (fields: LogFields, message: string) =>
    void lines.push({ level, message, ...fields });
  const logger = { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  return { clock, lines, log: new RefusalLog(clock, logger) };
}

/** A different word for each number, because digits make no new cause. */
const wordOf = (n: number) => `${n}`.replace(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));

describe.each(ROWS)('the reason $code', ({ code, message, level }) => {
  it('is logged once a minute for each address, amid all other reasons', () => {
    const { clock, lines, log } = recorded();
    for (const other of ROWS) if (other.code !== code) log.note(other.code, '10.0.0.1');
    lines.length = 0;
    for (let i = 0; i < 3; i++) log.note(code, '10.0.0.2');
    clock.advance(LOG_EVERY_MS);
    for (const from of ['10.0.0.2', '10.0.0.3']) log.note(code, from);
    expect(lines).toEqual([
      { level, message, from: '10.0.0.2', unsaid: 0 },
      { level, message, from: '10.0.0.2', unsaid: 2 },
      { level, message, from: '10.0.0.3', unsaid: 0 },
    ]);
  });

  it('has one row, and is given by the server', () => {
    expect(ROWS.filter((row) => row.code === code)).toHaveLength(1);
    const users = sources.filter(({ text }) => new RegExp(`'${code}'(?!:)`).test(text));
    expect(users).not.toEqual([]);
  });
});

it('no other file has the message of a refusal', () => {
  const refusal = /['"`]((HTTP |peer )?connection (closed|rejected|refused): |rejected connection)/;
  expect(sources.filter(({ text }) => refusal.test(text)).map(({ file }) => file)).toEqual([]);
});

it('a frequent cause does not hide a rare one of the same reason', () => {
  const { lines, log } = recorded();
  for (let ms = 0; ms < 1_000; ms++) log.note('tls-failed', 'a', { reason: `gave up after ${ms}` });
  log.note('tls-failed', 'b', { reason: 'certificate has expired' });
  expect(lines.map(({ from }) => from)).toEqual(['a', 'b']);
});

it('a crowd of addresses makes a bounded number of lines, which count the others', () => {
  const { clock, lines, log } = recorded();
  for (const _ of [1, 2]) {
    for (let i = 0; i < 5_000; i++) log.note('address-full', `${i}`);
    clock.advance(LOG_EVERY_MS);
  }
  expect(lines.length).toBeLessThanOrEqual(3 * ADDRESSES_MAX + 2);
  expect(lines.at(-1)?.unsaid).toBe(5_000 - ADDRESSES_MAX - 1);
});

it('more callers than have a rate of their own hide no cause', () => {
  const { lines, log } = recorded();
  for (let id = 0; id < 5_000; id++) log.note('peer-refused', 'a', {}, 'usual', `${id}`);
  expect(lines).toHaveLength(RATES_MAX + 1);
  log.note('peer-refused', 'b', {}, 'rare', '1');
  expect(lines.at(-1)).toMatchObject({ from: 'b' });
});

it('invented causes make a bounded number of lines, and hide nothing for over a minute', () => {
  const { clock, lines, log } = recorded();
  for (let i = 0; i < 5_000; i++) log.note('refused-by-peer', 'a', { reason: wordOf(i) });
  expect(lines.splice(0)).toHaveLength(ADDRESSES_MAX + RATES_MAX + 1);
  log.note('peer-refused', 'b', { reason: 'rare' });
  clock.advance(LOG_EVERY_MS);
  for (const reason of ['one', 'another']) log.note('refused-by-peer', 'c', { reason });
  expect(lines.map(({ from }) => from)).toEqual(['b', 'c', 'c']);
});
