import { expect, it } from 'vitest';
import type { LoopLoad } from '../../common/io/loop-load.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { REASONS } from '../health/reasons.ts';
import { ioSaturation } from './io-saturation.ts';

const SATURATED = { busy: 0.99, kernel: 0.6, freeCores: 2.5, perSecond: 50_000 };

function server() {
  const clock = new SimClock();
  let load: LoopLoad = SATURATED;
  let requests = 0;
  const conditions = ioSaturation(
    clock,
    () => load,
    () => requests,
  );
  return (seconds: number, next: typeof SATURATED): string[] => {
    load = next;
    requests += seconds * next.perSecond;
    clock.advance(seconds * 1000);
    return conditions().map(({ code }) => code);
  };
}

it('suggests I/O threads as a note, until five minutes after the load', () => {
  const run = server();
  const idle = { ...SATURATED, busy: 0 };
  expect([run(5, SATURATED), run(295, idle), run(5, idle)]).toEqual([
    ['io-saturated'],
    ['io-saturated'],
    [],
  ]);
  expect(REASONS['io-saturated']).toMatchObject({ severity: 'note', clients: 'served' });
});

it.each([
  ['the loop has time left', { busy: 0.7 }],
  ['the loop is busy with other work than sockets', { kernel: 0.1 }],
  ['few clients send requests', { perSecond: 100 }],
  ['no core is free', { freeCores: 0.6 }],
])('suggests nothing if %s', (_name, change) => {
  expect(server()(5, { ...SATURATED, ...change })).toEqual([]);
});
