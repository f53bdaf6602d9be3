import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { healthOf } from '../../console/ensemble/health.ts';
import {
  ask,
  ENSEMBLE,
  STATUS,
  statusWith,
  WORDS,
  wordServer,
} from '../../server/admin/four-letter/words.test-helper.ts';
import { assessmentOf } from '../../server/admin/http/api/status.ts';
import { endpoints } from '../../server/admin/http/app.ts';
import { LatencyHistograms } from '../../server/admin/metrics/latency-histograms.ts';
import { load } from '../../server/config/load.test-helper.ts';
import { REASONS, type ReasonCode } from '../../server/health/reasons.ts';
import { connectRequest } from '../../server/port/server.test-helper.ts';
import { problemsNamed } from '../../server/problems/catalogue.ts';
import { pollEnsemble } from './poll.ts';
import { reportOf } from './report.ts';
import { stopVerdict } from './stop-verdict.ts';

const { config } = load({ file: 'dataDir=/d' });
const LINES = [1, 2, 3].map((id) => `server.${id}=zk${id}:2888:3888:participant`).join('\n');
const FOLLOWERS = [2, 3].map((id) => ({ id, isSynced: true, isConnected: true, lagSlots: 0 }));
const ALERTS = readFileSync(
  new URL('../../../deploy/helm/quoll/monitoring/alerts.yaml', import.meta.url),
  'utf8',
);

function statusOf(codes: ReasonCode[], more = {}) {
  const facts = { conditions: codes.map((code) => ({ code })) };
  const config = { ...STATUS.config, fourLetterWhitelist: [...WORDS, 'hlth'] };
  return { ...STATUS, config, ...statusWith(facts), latencies: new LatencyHistograms(), ...more };
}

/** Three voters, of which the leader, server 1, has the reason. */
function ensembleWith(code: ReasonCode) {
  const serverOf = (id: number) =>
    wordServer(
      statusOf(id === 1 ? [code] : [], {
        serverId: id,
        mode: () => (id > 1 ? 'follower' : code === 'read-only' ? code : 'leader'),
        ensemble: {
          ...ENSEMBLE,
          membershipText: () => LINES,
          followers: () => (id === 1 ? FOLLOWERS : null),
        },
      }),
    );
  const servers = [1, 2, 3].map(serverOf);
  return {
    ask: async ({ host }, word: string) => ask(servers[Number(host.at(-1)) - 1], word),
    readConfig: () => Promise.reject(new Error('not needed')),
  };
}

function httpGet(name: string, status: unknown): { code: number; body: string } {
  const reply = { code: 0, body: '' };
  const outgoing = {
    writeHead: (code: number) => Object.assign(reply, { code }) && outgoing,
    end: (body: unknown) => Object.assign(reply, { body: `${body}` }),
  };
  try {
    const endpoint = endpoints((file) => file).find((one) => one.name === `GET ${name}`);
    endpoint.handle({ port: { status, config }, outgoing }, '');
  } catch (error) {
    return { code: error.status, body: error.message };
  }
  return reply;
}

describe.each(Object.entries(REASONS))('the reason %s', (name, row) => {
  const code = name as ReasonCode;
  const status = statusOf([code]);
  const isServed = row.clients === 'served';
  const acceptsSessions = isServed && row.delaysSessions !== true;
  const servesReads = ['served', 'existing-only', 'read-only'].includes(row.clients);
  const isWarning = row.severity === 'warning';
  const isDegraded = isWarning && !row.message.startsWith('near the limit');

  it('decides the handshake and the four-letter words', () => {
    const server = wordServer(status);
    Object.assign(server.context, { service: status.service });
    const isClosed = (readOnly: boolean): boolean => {
      const peer = server.network.dial();
      server.exchange(peer, connectRequest({ readOnly }));
      return peer.closed;
    };
    // The test server has a leader, so a handshake that may wait succeeds.
    const mayWait = isServed || row.clients === 'waiting';
    expect([isClosed(false), isClosed(true)]).toEqual([
      !mayWait,
      !mayWait && row.clients !== 'read-only',
    ]);
    expect(ask(server, 'srvr').includes('Mode:')).toBe(isServed || row.clients === 'read-only');
    expect(ask(server, 'isro') === 'null').toBe(!servesReads);
    expect(ask(server, 'mntr').includes(`zk_quoll_warnings\t${Number(isWarning)}`)).toBe(
      servesReads,
    );
    expect(ask(server, 'ruok')).toBe('imok');
  });

  it('decides the probes, the metrics and the console', async () => {
    expect(httpGet('/livez', status).code).toBe(200);
    const { code: readiness, body } = httpGet('/readyz', status);
    expect(readiness).toBe(acceptsSessions ? 200 : 503);
    expect(body.includes(row.message)).toBe(!acceptsSessions);
    expect(httpGet('/metrics', status).body.split('\n')).toEqual(
      expect.arrayContaining([
        `quoll_serving ${Number(servesReads)}`,
        `quoll_accepts_sessions ${Number(acceptsSessions)}`,
        `quoll_accepts_writes ${Number(row.acceptsWrites)}`,
        `quoll_counts_for_quorum ${Number(row.countsForQuorum)}`,
        `quoll_reason{reason="${code}",severity="${row.severity}"} 1`,
      ]),
    );
    const assessment = await assessmentOf(status);
    expect(assessment.findings.map(({ reason }) => reason)).toContain(code);
    expect(healthOf(assessment).tone !== 'good').toBe(isDegraded);
  });

  it('decides status and safe-to-stop', async () => {
    const host = ensembleWith(code);
    const second = { host: 'zk2', port: 2181 };
    const report = reportOf(await pollEnsemble(host, [second]));
    const usual = isDegraded ? 'degraded' : 'healthy';
    expect(report.status).toBe(code === 'digest-mismatch' ? 'unavailable' : usual);
    expect(report.failuresTolerated).toBe(Number(row.countsForQuorum));
    const message = expect.stringContaining(row.message);
    // Status does not refer its reader to itself.
    const advice = row.advice.replace(/ If that does not help, run "quoll status".*/, '');
    expect(report.findings).toMatchObject([
      code === 'no-quorum' ? { reason: 'not-connected' } : { reason: code, message, advice },
    ]);
    expect((await stopVerdict(host, second)).safe).toBe(row.countsForQuorum);
  });
});

it('through one follower, safe-to-stop refuses without claiming a lost quorum', async () => {
  const host = ensembleWith('slow-disk');
  const forwarded = (peer, word: string) =>
    peer.host === 'zk2' ? host.ask(peer, word) : Promise.reject(new Error('no route'));
  const verdict = await stopVerdict({ ...host, ask: forwarded }, { host: 'zk2', port: 2181 });
  expect(verdict).toMatchObject({
    safe: false,
    message: 'voters that must remain cannot be checked from here: server 1, server 3',
  });
});

it('the alerts name only reasons that exist', () => {
  const named = [...ALERTS.matchAll(/reason(?:=|!~)"(.*?)"/g)].flatMap(([, names]) =>
    names.split('|'),
  );
  expect(named.length).toBeGreaterThan(5);
  expect(named.filter((code) => !Object.hasOwn(REASONS, code))).toEqual([]);
});

it('each warning that the general alert leaves out has an alert of its own', () => {
  const [, excluded] = /reason!~"(.*?)"/.exec(ALERTS);
  expect(excluded.split('|').filter((code) => problemsNamed(code)[0].alerts.length === 0)).toEqual(
    [],
  );
});
