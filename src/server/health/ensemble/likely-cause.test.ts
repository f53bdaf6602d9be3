import { expect, it } from 'vitest';
import { HEALTHY, serviceState } from '../service-state.ts';
import { assess } from './assess.ts';

const DAY_MS = 86_400_000;
const UNSTEADY = { conditions: [{ code: 'unsteady-follower', servers: [2] }] };
const STARVED = { conditions: [{ code: 'starved-cpu' }] };

/** Server 1 leads. Each argument has the facts of one server, and `more` its other figures. */
function findings(...servers: object[]) {
  const members = [1, 2, 3].map((id) => {
    const { more, ...facts } = servers[id - 1] ?? {};
    const service = serviceState({ ...HEALTHY, lagMs: 0, ...facts });
    return { id, mode: id === 1 ? 'leader' : 'follower', uptimeMs: DAY_MS, service, ...more };
  });
  const voters = members.map(({ id }) => ({ id, weight: 1, group: 0 }));
  const quorum = { voters, hierarchical: false, electionSize: 0, writeSize: 0 };
  return assess({ members, quorum }).findings;
}

const up = (uptimeMs: number | undefined) => ({ more: { uptimeMs } });

it('names a recent restart of a follower that keeps falling silent first', () => {
  expect(findings(UNSTEADY, up(3_000), up(4_000))[0].advice).toMatch(
    /^Server 2 restarted 3 s ago. If .* memory limit/,
  );
  const general = /^Check the named servers/;
  expect(findings(UNSTEADY, up(60_000))[0].advice).toMatch(general);
  expect(findings(UNSTEADY, up(undefined))[0].advice).toMatch(general);
  expect(findings({ ...UNSTEADY, ...up(20_500) }, up(20_000))[0].advice).toMatch(general);
});

it('names the restarts that may have caused frequent elections', () => {
  const elections = { conditions: [{ code: 'frequent-elections' }] };
  expect(findings(elections, up(600_000), up(5_000))[0].advice).toMatch(
    /^Server 2 restarted 600 s ago. Server 3 restarted 5 s ago./,
  );
});

it('makes no finding of a restart alone', () => {
  expect(findings({}, up(1_000))).toEqual([]);
});

it('blames a lack of CPU time before the network', () => {
  const starved = /^Server 2 gets too little CPU time/;
  expect(findings(UNSTEADY, STARVED)[0].advice).toMatch(starved);
  expect(findings(UNSTEADY, {}, STARVED)[0].advice).toMatch(/^Check the named servers/);
  expect(findings({}, { ...STARVED, hasLeadersLog: false })[0].advice).toMatch(starved);
  const connectedTo = (...ids: number[]) => ({ more: { health: { connectedTo: ids } } });
  const codes = (second: object) =>
    findings(connectedTo(3), { ...second, ...connectedTo(1) }).map(({ code }) => code);
  expect(codes({})).toEqual(['one-way-connection']);
  expect(codes(STARVED)).toEqual(['starved-cpu']);
});

it('does not advise a larger volume while the volume has free space', () => {
  const full = (freeBytes: number) =>
    findings(
      {},
      { conditions: [{ code: 'disk-full' }], more: { health: { volume: { freeBytes } } } },
    )[0];
  expect(full(2e9).message).toContain('inodes or a disk quota');
  expect(full(2e9).advice).toContain('df -i');
  expect(full(4_096).advice).toContain('enlarge the volume');
});

it('explains delayed writes by the disk of the same server', () => {
  const delayed = { conditions: [{ code: 'writes-delayed' }] };
  const adviceOf = (facts: object) =>
    findings({}, facts).find(({ reason }) => reason === 'writes-delayed').advice;
  expect(adviceOf({ conditions: [...delayed.conditions, { code: 'disk-stalled' }] })).toContain(
    'about its disk',
  );
  const lost = { conditions: [...delayed.conditions, { code: 'data-directory-lost' }] };
  expect(adviceOf(lost)).toContain('about its disk');
  expect(adviceOf(delayed)).toContain('slow link');
});

it('does not call a follower behind whose lag is 0, when only its disk is', () => {
  const followers = [2, 3].map((id) => ({ id, isConnected: true, isSynced: true, lagSlots: 0 }));
  followers[0].lagSlots = 1_500;
  expect(findings({ more: { followers } })).toMatchObject([
    {
      code: 'lagging',
      message: expect.stringMatching(/^server 2 .* 1500 log entries .* its disk$/),
    },
  ]);
});
