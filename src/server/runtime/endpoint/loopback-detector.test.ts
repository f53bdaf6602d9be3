import { expect, it } from 'vitest';
import type { Datagrams } from '../../../common/io/datagrams.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { serverLinesIn } from '../../config/server-lines.ts';
import { DEFAULT_TIMEOUTS } from '../../config/timeouts.ts';
import { LoopbackBindDetector } from './loopback-detector.ts';

const SOURCES: Record<string, string> = { remote: '10.0.0.1', local: '127.0.0.1' };

it.each([
  ['127.0.1.1', ['remote', 'remote'], false, true],
  ['127.0.1.1', ['unresolved', 'remote'], false, true],
  ['::1', ['remote'], false, true],
  ['127.0.1.1', ['remote'], true, false],
  ['127.0.0.1', ['local', 'local'], false, false],
  ['127.0.1.1', ['unresolved'], false, false],
  ['127.0.1.1', [], false, false],
  ['10.0.0.1', ['remote'], false, false],
  ['::', ['remote'], false, false],
])(
  'on %s with the peers %j, called: %s, warns: %s',
  async (address, peers, hasBeenCalled, warns) => {
    const lines = ['own', ...peers].map((host, i) => `server.${i + 1}=${host}:288${i}:388${i}`);
    const config = {
      serverId: 1,
      servers: serverLinesIn(lines.join('\n')),
      timeouts: DEFAULT_TIMEOUTS,
    };
    const clock = new SimClock();
    const datagrams = {
      addressTowards: async ({ host }) => SOURCES[host] ?? Promise.reject(new Error('ENOTFOUND')),
    } as Datagrams;
    const detector = new LoopbackBindDetector(
      config,
      { address, hasBeenCalled },
      { clock, datagrams },
    );
    expect(detector.conditions).toEqual([]);
    clock.advance(2 * DEFAULT_TIMEOUTS.contactMs);
    await new Promise(setImmediate);
    expect(detector.conditions).toEqual(
      warns ? [{ code: 'loopback-address', detail: address }] : [],
    );
  },
);
