import { expect, it } from 'vitest';
import { silentLogger } from '../../common/io/logger.ts';
import { SimClock } from '../../common/io/memory/clock.ts';
import { LIMITS } from '../health/limits.ts';
import { ServiceStateLogger } from '../health/service-log.ts';
import { HEALTHY, serviceState } from '../health/service-state.ts';
import { TestServer } from '../port/test-server.test-helper.ts';
import { ConcurrencyLimit } from './http/concurrency-limit.ts';
import { oldestOfBusiestAddress } from './http/ports.ts';
import { clientPortUsage, type LimitUsage, LimitUsageMonitor } from './limit-usage.ts';

it('a limit is reported and logged before it is reached, and for a minute after a refusal', () => {
  const clock = new SimClock();
  const logged: string[] = [];
  const record = (level: string) => (fields) => void logged.push(`${level} ${fields.reason}`);
  const log = new ServiceStateLogger({
    ...silentLogger,
    warn: record('warn'),
    info: record('info'),
  });
  let usage: LimitUsage;
  const limits = new LimitUsageMonitor(clock, () => [usage]);
  const after = (ms: number, used: number, refused: number): string => {
    usage = { name: 'watches', used, max: 100, refused };
    clock.advance(ms);
    const conditions = limits.current();
    log.update(serviceState({ ...HEALTHY, conditions }));
    return conditions.map(({ code, detail }) => `${code}: ${detail}`).join();
  };
  expect(after(1_000, 50, 0)).toBe('');
  expect(after(1_000, 70, 0)).toBe('watches-nearly-full: 70 % in use');
  expect(after(1_000, 75, 3)).toBe('watches-full: 75 % in use');
  // As after `srst`.
  expect(after(59_000, 1, 0)).toBe('watches-full: 1 % in use');
  expect(after(1_000, 1, 0)).toBe('');
  expect(logged).toEqual([
    'warn watches-nearly-full',
    'warn watches-full',
    'info watches-nearly-full',
    'info watches-full',
  ]);
});

it('speaks of a refusal in the past once the use has fallen, and of the log only after one', () => {
  let usage: LimitUsage;
  const limits = new LimitUsageMonitor(new TestServer({}).clock, () => [usage]);
  const reasonAt = (used: number, refused: number) => {
    usage = { name: 'connections', used, max: 100, refused };
    return serviceState({ ...HEALTHY, conditions: limits.current() }).reasons[0];
  };
  expect(reasonAt(90, 0)?.advice).toMatch(/"quoll top --by address" [^.]*\.$/);
  expect(reasonAt(100, 1)).toMatchObject({
    message: expect.stringContaining('new connections are closed'),
    advice: expect.stringContaining('The server log has the address'),
  });
  expect(reasonAt(0, 1)).toMatchObject({
    code: 'connections-full',
    message: 'reached the limit of client connections in the last minute, and is below it now',
  });
});

it('measures every limit of the client port', () => {
  const server = new TestServer({ connectionsMax: 3, connectionsPerAddressMax: 2 });
  for (const address of '111234') server.network.dial(`10.0.0.${address}`);
  const usages = clientPortUsage(server.context, 0);
  expect(usages).toContainEqual({
    name: 'connections',
    used: 3,
    max: 3,
    refused: 2,
    setting: 'ulimit -n',
  });
  expect(new LimitUsageMonitor(server.clock, () => usages).current()).toContainEqual({
    code: 'connections-full',
    detail: '100 % in use; ulimit -n allows 3',
  });
  expect(usages).toContainEqual({ name: 'address-connections', used: 2, max: 2, refused: 1 });
  const others = Object.keys(LIMITS).filter((name) => !usages.some((one) => one.name === name));
  expect(others).toEqual(['tls-handshakes', 'http-requests', 'http-sessions', 'http-streams']);
});

it('a login or an address that takes all HTTP slots leaves some to the others', () => {
  let measure: () => LimitUsage[];
  const status = {
    refusalLog: { note: () => {} },
    measure: (source) => {
      measure = source;
    },
  };
  const slots = new ConcurrencyLimit<object>(status, 'http-requests', 64);
  const take = (address: string, login: string): object[] =>
    Array.from({ length: 70 }, () => ({})).filter((item) => slots.add(item, { address, login }));
  const hog = take('10.0.0.1', 'hog');
  expect([hog.length, take('10.0.0.2', 'hog').length]).toEqual([64, 0]);
  expect([...'abc'].map((login) => take('10.0.0.1', login).length)).toEqual([8, 8, 0]);
  expect([...'23456'].map((n) => take(`10.0.0.${n}`, n).length)).toEqual([4, 4, 4, 4, 0]);
  for (const item of [...hog, ...hog]) slots.delete(item);
  expect(measure()).toEqual([{ name: 'http-requests', used: 32, max: 64, refused: 604 }]);
});

it('at the limit of HTTP connections, the address with the most loses its oldest', () => {
  const streams = [...'12232'].map((remoteAddress, id) => ({ remoteAddress, id }));
  expect(oldestOfBusiestAddress(streams)?.id).toBe(1);
});
