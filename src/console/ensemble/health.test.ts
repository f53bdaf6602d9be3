import { expect, it } from 'vitest';
import type { Ensemble } from '../../admin/http/api-types.ts';
import { healthOf } from './health.ts';

const members = [1, 2, 3].map((serverId) => ({ serverId, role: 'follower', health: 'alive' }));
const HEALTHY = { members, serving: true, leaderId: 1, acceptsWrites: true, quorum: 2 };

it.each([
  [{}, 'Degraded'],
  [{ serving: false }, 'Not serving'],
  [{ serving: false, leaderId: null }, 'No leader'],
])('shows the diagnosis with %j', (change, title) => {
  const ensemble = { ...HEALTHY, ...change, diagnosis: 'Cause and advice.' } as Ensemble;
  expect(healthOf(ensemble)).toMatchObject({
    title,
    detail: expect.stringContaining('Cause and advice.'),
  });
});
