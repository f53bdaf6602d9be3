import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { FINDINGS } from '../health/ensemble/findings.ts';
import { REASONS } from '../health/reasons.ts';
import { REFUSAL_WARNINGS } from '../refusals/reasons.ts';
import { EXPLAINED, PROBLEMS, problemsNamed } from './catalogue.ts';
import { loggedIn, serverSources } from './logged.test-helper.ts';

/** Warnings that need no operator, each up to its first semicolon. */
const NEEDS_NO_ACTION = [
  // They record what an operator has asked for.
  'admitting a voter with a new data directory',
  'all voters are empty: restoring from the archive',
  'applying the edited server lines, which leave fewer voters',
  'beginning a new archive',
  'recovering from quorum loss with the data of this server',
  'second signal, exiting immediately',
  'the operator has chosen between two ensembles',
  'dry run: the tenant policy would refuse this request',
  "dry run: the tenant's rate limit would delay requests",
  'dry run: slowFrom would delay writes',
  // The server has dealt with the cause.
  'a majority agrees on the state digest again',
  'cannot use the preloaded data',
  // Records of the audit log.
  'audit',
  // The call chooses its level, which is `info` or `debug`.
  'uploading to the archive',
  'leaving the archive to another server',
];

/** Calls whose message is not a constant of their file. */
const INDIRECT = [
  // They pass on their caller's message, which is checked there.
  'cli/serve/logging.ts: message',
  'server/cluster/bootstrap/ensemble-bootstrap.ts: message',
  'server/archive/bootstrap-gate.ts: message',
  'server/runtime/seed/late-writes.ts: message',
  'server/runtime/seed/running-zookeeper-detector.ts: message',
  // It logs the rows of `REFUSAL_WARNINGS`, which are checked.
  'server/refusals/log.ts: MESSAGES[code]',
  // They log the message of a reason, which has an entry.
  'server/health/service-log.ts: message',
  'server/cluster/lineage/driver.ts: message',
  'server/runtime/roles/no-leader-reporter.ts: message',
  // See peers-unencrypted and archive-accepts-plain.
  'server/cluster/transport/key-file.ts: this.purpose.plain',
  // The server restarts itself, and another message explains why.
  'server/runtime/server-process.ts: RESTARTING',
  'server/runtime/roles/member.ts: RESTARTING',
];

const CHART = new URL('../../../deploy/helm/quoll/', import.meta.url);
const rules = ['monitoring/alerts.yaml', 'templates/monitoring.yaml']
  .flatMap((file) => readFileSync(new URL(file, CHART), 'utf8').split('- alert: ').slice(1))
  .map((rule) => ({ name: rule.split('\n')[0], description: /description: (.*)/.exec(rule)?.[1] }));

const sources = serverSources();
const calls = sources.flatMap(({ file, text }) => loggedIn(file, text));
const codes = PROBLEMS.map(({ code }) => code);
const quoted = PROBLEMS.flatMap(({ logs }) => logs);
const sorted = (texts: readonly unknown[]) => [...new Set(texts)].sort();

it('has one entry for each reason and finding', () => {
  const findings = Object.values(REASONS).flatMap(({ finding }) => finding ?? []);
  const needed = [...Object.keys(REASONS), ...findings, ...Object.keys(FINDINGS)];
  expect(needed.filter((code) => !codes.includes(code))).toEqual([]);
  expect(codes.filter((code, i) => codes.indexOf(code) !== i)).toEqual([]);
});

it('has an entry for each alert, and names no other alert', () => {
  const named = PROBLEMS.flatMap(({ alerts }) => alerts);
  expect(sorted(named)).toEqual(sorted(rules.map(({ name }) => name)));
});

it.each(rules)('the alert $name names quoll explain, and has no advice of its own', (rule) => {
  expect([
    `For the steps, run quoll explain ${rule.name}`,
    '"For the steps, run quoll explain {{ $labels.reason }}"',
  ]).toContain(rule.description);
});

it('has an entry for each warning and error, unless it is listed as needing no action', () => {
  const messages = [
    ...calls.flatMap(({ message }) => message ?? []),
    ...Object.values(REFUSAL_WARNINGS),
  ];
  const phrases = messages.map((message) => message.split('; ')[0] ?? '');
  expect(sorted(phrases.filter((one) => !quoted.includes(one)))).toEqual(sorted(NEEDS_NO_ACTION));
});

it('knows each call whose message cannot be read from the source', () => {
  const unread = calls.filter(({ message }) => message === null);
  expect(sorted(unread.map(({ file, expression }) => `${file}: ${expression}`))).toEqual(
    sorted(INDIRECT),
  );
});

it('finds a new message however the call is written', () => {
  const text = `
    const A = 'a';
    function run(passed: string): void {
      const message = isBad ? 'b' + 'c' : A;
      this.logger.warn({}, message);
      this.log('error', { x }, 'd');
      logger.error(fields, passed);
      logger.info({}, 'f');
      socket.on('error', 'g');
    }`;
  const messages = loggedIn('new.ts', text).map(({ message }) => message);
  expect(messages).toEqual(['bc', 'a', 'd', null]);
});

it('quotes only messages that the source has', () => {
  const code = sources
    .map(({ text }) => text)
    .join('\n')
    .replace(/^ *(\/\/|\/?\*).*$/gm, '')
    // Long messages are split into concatenated literals.
    .replace(/['"`] \+\s+['"`]/g, '');
  const ofReasons = Object.values(REASONS).map(({ message }) => message);
  expect(quoted.filter((one) => !code.includes(one) && !ofReasons.includes(one))).toEqual([]);
});

it('gives each entry a step, and refers only to entries that exist', () => {
  expect(PROBLEMS.filter(({ steps }) => steps.length === 0)).toEqual([]);
  const named = [...JSON.stringify(EXPLAINED).matchAll(/quoll explain ([\w-]+)/g)];
  expect(named.length).toBeGreaterThan(0);
  expect(named.filter(([, name = '']) => problemsNamed(name).length === 0)).toEqual([]);
});
