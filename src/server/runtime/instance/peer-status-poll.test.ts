import { expect, it } from 'vitest';
import { healthReportOf } from '../../admin/four-letter/health.ts';
import { ENSEMBLE, STATUS } from '../../admin/four-letter/words.test-helper.ts';
import { NOT_READY } from '../../cluster/transport/listener.ts';
import { assess } from '../../health/ensemble/assess.ts';
import { HEALTHY, serviceState } from '../../health/service-state.ts';
import { PeerStatusPoll } from './peer-status-poll.ts';

function quorumOf(ids: number[]) {
  const voters = ids.map((id) => ({ id, weight: 1, group: 0 }));
  return { voters, hierarchical: false, electionSize: 0, writeSize: 0 };
}

function link(id: number, isUp = true) {
  return { id, role: 'voter', lagSlots: 0, isSynced: isUp, isConnected: isUp };
}

function reply(id: number, fields = {}) {
  const report = { id, service: serviceState(HEALTHY), isServing: true, followers: null };
  const mode = 'followers' in fields ? 'leader' : 'follower';
  const health = { ...healthReportOf(STATUS), mode, ensemble: null };
  return { kind: 'reply', reply: { ...report, health, quorum: quorumOf([1, 2, 3]), ...fields } };
}

/** Server 1 of three, which takes itself for the leader of `followers`. */
function surveyOf(followers, answers) {
  const ensemble = {
    ...ENSEMBLE,
    followers: () => followers,
  };
  return new PeerStatusPoll({
    role: { serverId: 1 },
    questions: { ask: async (_, toServerId) => answers[toServerId] },
    clock: { after: () => () => {} },
    status: { ...STATUS, mode: () => 'leader', ensemble },
    quorum: () => quorumOf([1, 2, 3]),
    others: () => [2, 3].map((serverId) => ({ serverId, addresses: [{ host: 'zk', port: 2888 }] })),
  });
}

it.each([
  ['the same view', { followers: [link(3)] }, true],
  ['a fourth voter', { followers: [link(3)], quorum: quorumOf([1, 2, 3, 4]) }, false],
  ['a follower out of sync', { followers: [link(3, false)] }, false],
])('a deposed leader judges its stop as its successor with %s does', async (_, view, safe) => {
  const peers = surveyOf([link(2), link(3)], { 2: reply(2, view), 3: reply(3) });
  expect(await peers.verdict()).toMatchObject({ safe });
});

it.each([
  ['cluster id mismatch: the peer belongs to another ensemble', 'other-ensemble'],
  ['this is server 2, not 3: check the addresses of the server lines', 'other-member'],
  [NOT_READY, 'not-checked'],
])('reports the refusal "%s" as %s', async (reason, code) => {
  const answers = { 2: reply(2), 3: { kind: 'refused', reason } };
  const poll = await surveyOf([link(2), link(3, false)], answers).poll('members');
  expect(assess(poll).findings).toMatchObject([{ code }]);
});

it('shares a round of questions only among callers that ask about the same servers', async () => {
  const peers = surveyOf([link(2), link(3)], { 2: reply(2), 3: reply(3) });
  const scopes = ['voters', 'voters', 'members'] as const;
  const [first, same, other] = await Promise.all(scopes.map((scope) => peers.poll(scope)));
  expect(same).toBe(first);
  expect(other).not.toBe(first);
  expect(await peers.poll('voters')).not.toBe(first);
});
