import { expect, it } from 'vitest';
import { healthText } from '../../server/admin/four-letter/health.ts';
import { ENSEMBLE, STATUS, statusWith } from '../../server/admin/four-letter/words.test-helper.ts';
import { REASONS } from '../../server/health/reasons.ts';
import { pollEnsemble } from './poll.ts';
import { reportOf } from './report.ts';

const LINES = [1, 2, 3].map((id) => `server.${id}=zk${id}:2888:3888:participant`).join('\n');

function conditionOf(text: string) {
  const [code, ids] = text.split(':');
  return { code, ...(ids && { servers: ids.split(',').map(Number) }) };
}

/** Each server is down, serves, or is leaderless with reasons (`code:ids`). A fourth observes. */
async function findingsOf(servers: string[], ids = [1, 2, 3, 4]) {
  const ask = async ({ host }: { host: string }, word: string) => {
    const at = Number(host.at(-1)) - 1;
    const state = servers[at] as string;
    if (state === 'down') throw new Error('refused');
    const hasLeader = state === 'leader' || state === 'follower';
    if (word === 'srvr') return `Zookeeper version: ${STATUS.version}\n`;
    if (word !== 'hlth') return '';
    const conditions = hasLeader ? [] : state.split(' ').map(conditionOf);
    return healthText({
      ...STATUS,
      serverId: ids[at],
      ...statusWith({ hasLeader, conditions }),
      mode: () => state,
      ensemble: {
        ...ENSEMBLE,
        membershipText: () =>
          LINES + (servers.length > 3 ? '\nserver.4=zk4:2888:3888:observer' : ''),
      },
    });
  };
  const readConfig = () => Promise.reject(new Error('not needed'));
  return reportOf(await pollEnsemble({ ask, readConfig }, [{ host: 'zk1', port: 2181 }])).findings;
}

const CONDITIONAL =
  /Only if a majority of the voters has permanently lost its data, run "quoll rec/;
const ESTABLISHED = /report lost or corrupt data\. Unless .* run "quoll recover"/;

it.each([
  [['no-quorum', 'down', 'down'], CONDITIONAL],
  [['no-quorum', 'corrupt-log', 'down'], CONDITIONAL],
  [['no-election', 'corrupt-log', 'rolled-back'], ESTABLISHED],
  [['no-quorum disk-full', 'awaiting-admission', 'awaiting-admission'], ESTABLISHED],
])('with %j, status suggests a recovery after its condition', async (servers, expected) => {
  const [general, ...others] = await findingsOf(servers);
  const first = others.find(({ code }) => code === 'not-serving');
  expect([general.advice, first.advice]).toEqual(Array(2).fill(expect.stringMatching(expected)));
});

it.each([
  [['no-election', 'no-election', 'no-election']],
  [['no-election', 'down', 'down']],
  [['no-quorum', 'no-quorum', 'down']],
  [['no-quorum disk-full', 'down', 'down']],
  [['no-quorum', 'leader', 'follower']],
  [['corrupt-log', 'leader', 'down']],
])('with %j, status does not suggest a recovery', async (servers) => {
  const findings = await findingsOf(servers);
  expect(findings).not.toEqual([]);
  expect(JSON.stringify(findings)).not.toMatch(/quoll recover|for the next step/);
});

it.each([
  [['rolled-back', 'no-quorum', 'down'], true],
  [['rolled-back', 'rolled-back', 'down'], true],
  [['rolled-back', 'rolled-back', 'no-quorum', 'down'], false],
  [['corrupt-log', 'no-quorum', 'down'], false],
])('with %j, status puts a stopped voter before a recovery: %s', async (servers, expected) => {
  const [{ advice }] = await findingsOf(servers);
  expect(/before a recovery, start server 3 .*"quoll recover"/.test(advice)).toBe(expected);
});

it.each([
  [['no-quorum', 'bootstrapping', 'bootstrapping'], /^All voters are running\. If some have just/],
  [['no-quorum', 'awaiting-admission', 'awaiting-admission'], /^All voters are running\. Too many/],
  [['no-quorum', 'bootstrapping', 'down'], /^Start .*the missing voters/],
])('with %j, status advises starting voters only if one is down', async (servers, expected) => {
  expect((await findingsOf(servers))[0].advice).toMatch(expected);
});

it('says that the data from which an ensemble was recovered needs no repeated writes', () => {
  expect(REASONS['data-set-aside'].advice).toMatch(
    /recovered from this data, it has all .* Otherwise/,
  );
});

it('does not advise starting voters that run but fail the handshake', async () => {
  const findings = await findingsOf(['no-quorum peer-handshake-unanswered:2,3', 'down', 'down']);
  expect(findings[0].advice).toContain('sslQuorum');
  expect(JSON.stringify(findings)).not.toMatch(/Start |quoll recover/);
});

it('advises starting the missing voters although an observer has a wrong key', async () => {
  const [voter, observer] = [4, 1].map((id) => `no-quorum cluster-key-mismatch:${id}`);
  const [general, ...others] = await findingsOf([voter, 'down', 'down', observer]);
  for (const { advice } of [general, others.find(({ reason }) => reason === 'no-quorum')]) {
    expect(advice).toMatch(/^Start .*the missing voters/);
    expect(advice).toMatch(CONDITIONAL);
  }
});

it('no server suggests a recovery by itself', () => {
  expect(JSON.stringify(REASONS)).not.toMatch(/quoll (recover|rescue)/);
});

it("names the member whose volume runs at another member's address", async () => {
  expect(await findingsOf(['leader', 'no-quorum', 'follower'], [1, 3, 3])).toMatchObject([
    { code: 'other-member', message: 'server 2: server 3 answers at its client address' },
  ]);
});
