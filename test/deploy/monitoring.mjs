import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { chart, ofKind, render, run, writeJson } from './programs.mjs';

export const rulesFile = `${chart}/monitoring/alerts.yaml`;
export const [{ rules }] = parse(readFileSync(rulesFile, 'utf8')).groups;

/** Series that cause each alert, as "value" or "start+increase per minute". */
export const causes = {
  QuollUnavailable: { quoll_serving: 0 },
  QuollNoLeader: { quoll_is_leader: 0, quorum_size: 3 },
  QuollWritesStalled: {
    quoll_accepts_sessions: 0,
    'quoll_reason{reason="writes-delayed",severity="warning"}': 1,
  },
  QuollServerDown: { up: 0 },
  QuollNotServing: { quoll_serving: 0 },
  QuollNeedsAttention: { 'quoll_reason{reason="watches-full",severity="warning"}': 1 },
  QuollDataDirectoryLost: { 'quoll_reason{reason="data-directory-lost",severity="warning"}': 1 },
  QuollTreeFull: { 'quoll_reason{reason="tree-full",severity="warning"}': 1 },
  QuollVoterOutOfSync: { synced_followers: 1, quorum_size: 3 },
  QuollFrequentElections: { looking_count: '0+1' },
  QuollFrequentRestarts: { process_start_time_seconds: '0+60' },
  QuollCorruptionFound: { 'quoll_reason{reason="corrupt-data",severity="note"}': 1 },
  QuollDigestMismatch: { 'quoll_reason{reason="digest-mismatch",severity="warning"}': 1 },
  QuollServerDiverged: { digest_mismatches_count: '0+1' },
  QuollZooKeeperStillRunning: { quoll_zookeeper_log_grown: 1 },
  QuollMembershipMismatch: { 'quoll_reason{reason="membership-mismatch",severity="warning"}': 1 },
  QuollConflictingHistory: { quoll_conflicting_peers: 1 },
  QuollVoterNotCounted: {
    quoll_unlisted_voters: 1,
    quoll_duplicate_servers: 0,
    quoll_rolled_back: 0,
  },
  QuollReplacedEnsembleRunning: { quoll_ensemble_conflict: 1 },
  QuollDataSetAside: { quoll_set_aside_directories: 1 },
  QuollWritesRefused: { quoll_writes_refused: 1 },
  QuollDiskSpaceLow: {
    quoll_disk_free_bytes: 1e9,
    quoll_tree_bytes: 5e8,
    quoll_undo_history_bytes: 0,
  },
  QuollSequenceNearEnd: { 'quoll_reason{reason="sequence-near-end",severity="warning"}': 1 },
  QuollTenantNearLimit: { quoll_policy_usage: 80, quoll_policy_limit: 100 },
  QuollTenantGrowthSlowed: { quoll_policy_usage: 81, quoll_policy_slow_from: 80 },
  QuollTenantRefused: { 'quoll_policy_refusing{entry="path#2",reason="znodes",tenant="a"}': 1 },
  QuollTenantDelayed: { 'quoll_policy_delaying{entry="path#2",reason="slowFrom",tenant="a"}': 1 },
  QuollTreeNearLimit: { quoll_tree_bytes: 90, quoll_tree_limit_bytes: 100 },
  QuollSlowFsync: { fsynctime_sum: '0+200', fsynctime_count: '0+1' },
  QuollSnapshotsFailing: { snapshot_error_count: '0+1' },
  QuollDiskStalled: { quoll_disk_stalled: 1 },
  QuollArchiveUndeletable: {
    'quoll_reason{reason="archive-objects-undeletable",severity="note"}': 1,
  },
  QuollArchiveMaintenanceSuspended: {
    'quoll_reason{reason="archive-maintenance-suspended",severity="note"}': 1,
  },
  QuollArchiveBehind: { 'quoll_reason{reason="archive-behind",severity="warning"}': 1 },
  QuollFileDescriptorsLow: { open_file_descriptor_count: 90, max_file_descriptor_count: 100 },
  QuollCertificateExpired: { quoll_quorum_tls_expiry_timestamp_seconds: 600 },
  QuollCertificateExpiring: { quoll_client_tls_expiry_timestamp_seconds: 86400 },
};

/** Adds the labels of the scraped server to a name, which may have labels already. */
function withTarget(name) {
  const target = 'job="zk",namespace="test",instance="a"}';
  return name.endsWith('}') ? `${name.slice(0, -1)},${target}` : `${name}{${target}`;
}

function leaderThatLeavesClientsToFollowers() {
  const series = { quoll_serving: 0, quoll_counts_for_quorum: 1 };
  return {
    interval: '1m',
    input_series: Object.entries(series).map(([name, value]) => ({
      series: withTarget(name),
      values: `${value}x40`,
    })),
    promql_expr_test: [
      { expr: 'ALERTS{alertname="QuollNotServing"}', eval_time: '40m', exp_samples: [] },
    ],
  };
}

/** Without its history, this server would have enough space. */
function spaceThatHistoryTakes() {
  const series = { ...causes.QuollDiskSpaceLow, quoll_undo_history_bytes: 1e9 };
  return {
    interval: '1m',
    input_series: Object.entries(series).map(([name, value]) => ({
      series: withTarget(name),
      values: `${value}x40`,
    })),
    promql_expr_test: [
      { expr: 'ALERTS{alertname="QuollDiskSpaceLow"}', eval_time: '40m', exp_samples: [] },
    ],
  };
}

/** The series of one job end, while another job stays healthy. */
function allPodsGone() {
  const expr =
    'count by (job) (ALERTS{alertstate="firing",severity="critical",job=~"gone|healthy"})';
  return {
    interval: '1m',
    input_series: ['up', 'quoll_serving'].flatMap((name) => [
      { series: `${name}{job="gone",instance="a"}`, values: '1x10 stale' },
      { series: `${name}{job="healthy",instance="b"}`, values: '1x40' },
    ]),
    promql_expr_test: [
      { expr, eval_time: '10m', exp_samples: [] },
      { expr, eval_time: '40m', exp_samples: [{ labels: '{job="gone"}', value: 1 }] },
    ],
  };
}

/**
 * Every rule that the chart installs fires, and has the labels by which alerts are routed. The
 * Prometheus Operator gives a team only the alerts that have the label of its namespace.
 */
export async function alerts() {
  const objects = await render({ monitoring: { podMonitor: true, prometheusRule: true } });
  const { spec } = ofKind(objects, 'PrometheusRule');
  const installed = spec.groups.flatMap((group) => group.rules);
  assert.deepEqual(installed.slice(0, rules.length), rules);
  const tests = installed.map(({ alert, labels: { severity } }) => ({
    interval: '1m',
    input_series: Object.entries({ quoll_serving: 1, ...causes[alert] }).map(([name, value]) => ({
      series: withTarget(name),
      values: `${value}x40`,
    })),
    promql_expr_test: [
      {
        expr: `count by (namespace, severity) (ALERTS{alertname="${alert}",alertstate="firing",job!=""})`,
        eval_time: '40m',
        exp_samples: [{ labels: `{namespace="test",severity="${severity}"}`, value: 1 }],
      },
    ],
  }));
  tests.push(allPodsGone(), leaderThatLeavesClientsToFollowers(), spaceThatHistoryTakes());
  const rule_files = [writeJson('installed-rules.json', spec)];
  await run(['promtool', 'test', 'rules', writeJson('alerts.json', { rule_files, tests })]);
}

/**
 * Prometheus scrapes once a minute by default. Grafana's `$__rate_interval` can be as short as four
 * times the query's `interval`, for which it assumes 15 s.
 */
export async function dashboard() {
  const { panels } = JSON.parse(readFileSync(`${chart}/monitoring/dashboard.json`, 'utf8'));
  const queries = panels.flatMap(({ targets = [] }) => targets);
  const ranges = queries.flatMap(({ expr, interval = '15s' }) => {
    const $__rate_interval = interval.replace(/\d+/, (count) => 4 * count);
    const variables = { $job: 'zk', $instance: '.*', $__rate_interval };
    const text = expr.replace(/\$\w+/g, (name) => variables[name]);
    return [...text.matchAll(/\w+\((\w+)\{[^}]*\}\[\w+\]\)/g)];
  });
  assert(ranges.length > 0);
  const exp_samples = [{ labels: '{}', value: 1 }];
  const tests = ranges.map(([call, name]) => ({
    interval: '1m',
    input_series: [{ series: withTarget(name), values: '0+1x20' }],
    promql_expr_test: [{ expr: `count(${call})`, eval_time: '10m30s', exp_samples }],
  }));
  tests.push(...outages(panels));
  await run(['promtool', 'test', 'rules', writeJson('dashboard.json', { tests })]);
}

/** A server that is down reports no reason, and a pod that is gone has not even the series `up`. */
function outages(panels) {
  const queryOf = (title) =>
    panels
      .find((panel) => panel.title === title)
      .targets[0].expr.replaceAll('$job', 'zk')
      .replaceAll('$instance', '.*');
  const running = (instance, more = {}) =>
    Object.entries({ up: 1, quoll_serving: 1, ...more }).map(([name, value]) => ({
      series: `${name}{job="zk",instance="${instance}"}`,
      values: `${value}x10`,
    }));
  const leader = (synced_followers) => running('a', { synced_followers, quorum_size: 3 });
  const lag = { series: 'quoll_lag_slots{job="zk",instance="a",key="2"}', values: '5000x10' };
  const down = (instance) => ({ series: `up{job="zk",instance="${instance}"}`, values: '0x10' });
  const warning = (instance, reason) =>
    `{instance="${instance}",reason="${reason}",severity="warning"}`;
  const noService = '{reason="no-service",severity="error"}';
  const cases = [
    [[leader(2), running('b'), running('c')], 3, []],
    // No row may name the healthy leader, whose restart would end the quorum.
    [[leader(1), running('b'), down('c')], 2, [warning('c', 'unreachable')]],
    [[leader(1), running('b')], 2, [warning('one of the followers', 'lagging')]],
    [[leader(2), lag, running('b'), running('c')], 3, [warning('server 2', 'lagging')]],
    [
      [down('a'), down('b')],
      0,
      [warning('a', 'unreachable'), warning('b', 'unreachable'), noService],
    ],
    [[], 0, [noService]],
  ];
  return cases.map(([series, serving, problems]) => ({
    interval: '1m',
    input_series: series.flat(),
    promql_expr_test: [
      {
        expr: queryOf('Servers serving'),
        eval_time: '5m',
        exp_samples: [{ labels: '{}', value: serving }],
      },
      {
        expr: `count without () (${queryOf('Current problems')})`,
        eval_time: '5m',
        exp_samples: problems.map((labels) => ({ labels, value: 1 })),
      },
    ],
  }));
}
