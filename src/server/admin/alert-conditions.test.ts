import { expect, it } from 'vitest';
import { SimClock } from '../../common/io/memory/clock.ts';
import { HEALTHY, serviceState } from '../health/service-state.ts';
import {
  certificateExpiry,
  divergentData,
  frequentElections,
  lowDescriptors,
} from './alert-conditions.ts';

const DAY_MS = 86_400_000;

function server() {
  const clock = new SimClock();
  const status = {
    ensemble: { stats: { elections: 0 }, admission: () => ({ conflicts: [] }) },
    lineage: { setAside: [] },
    diagnosis: () => null,
    process: { openFileDescriptors: () => 850, maxFileDescriptors: () => 1_000 },
  };
  const sources = [
    frequentElections(status, clock),
    lowDescriptors(status),
    () => divergentData(status),
  ];
  const after = (minutes: number): string => {
    clock.advance(60_000 * minutes);
    const conditions = sources.flatMap((source) => source());
    const { reasons } = serviceState({ ...HEALTHY, conditions });
    return reasons.map(({ severity, code }) => `${severity} ${code}`).join();
  };
  return { status, after };
}

it('notes more than five elections in 15 minutes, also across a reset of the count', () => {
  const { status, after } = server();
  status.ensemble.stats.elections = 5;
  expect(after(0)).toBe('');
  status.ensemble.stats.elections = 1;
  expect(after(14)).toBe('note frequent-elections');
  expect(after(1)).toBe('');
});

it('notes a lack of file descriptors, also when none is left to read the limit', () => {
  const { status, after } = server();
  expect(after(0)).toBe('');
  Object.assign(status.process, { openFileDescriptors: () => 1_000, maxFileDescriptors: () => -1 });
  expect(after(1)).toBe('note file-descriptors-low');
  status.process.openFileDescriptors = () => 100;
  expect(after(1)).toBe('');
});

it('notes a conflicting peer unless the diagnosis does, and data that is set aside', () => {
  const { status, after } = server();
  status.ensemble.admission = () => ({ conflicts: [2] });
  expect(after(0)).toBe('note conflicting-peer');
  status.diagnosis = () => ({ cause: 'conflicting-history' });
  status.lineage.setAside = [{ dataDir: '/d', reason: 'recover' }];
  expect(after(0)).toBe('note data-set-aside');
});

it('notes a short-lived certificate seven days before it expires', () => {
  const clock = new SimClock();
  const expiresAtMs = clock.wallMs() + 8 * DAY_MS;
  const tls = { expiresAtMs, renewalDueAtMs: expiresAtMs - 2 * DAY_MS };
  const status = { tls: (name) => (name === 'client' ? tls : null) };
  const source = () => certificateExpiry(status, clock.wallMs());
  expect(source()).toEqual([]);
  clock.advance(DAY_MS);
  expect(source()).toMatchObject([{ code: 'certificate-expiring' }]);
});
