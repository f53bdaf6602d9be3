import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { freePort } from '../lib/servers.mjs';
import { withClient } from './container.mjs';
import { makeDirectory, quoll, run, start, stop, until, writeJson } from './programs.mjs';
import { chart, Release } from './release.mjs';

const rulesFile = `${chart}/monitoring/alerts.yaml`;
const [{ rules }] = parse(readFileSync(rulesFile, 'utf8')).groups;
const dashboard = JSON.parse(readFileSync(`${chart}/monitoring/dashboard.json`, 'utf8'));

/** Series that cause each alert, as "value" or "start+increase per minute". */
const causes = {
  QuollUnavailable: { quoll_serving: 0 },
  QuollNoLeader: { quoll_is_leader: 0, quorum_size: 3 },
  QuollServerDown: { up: 0 },
  QuollNotServing: { quoll_serving: 0 },
  QuollVoterOutOfSync: { synced_followers: 1, quorum_size: 3 },
  QuollFrequentElections: { looking_count: '0+1' },
  QuollZooKeeperStillRunning: { quoll_zookeeper_log_grown: 1 },
  QuollMembershipMismatch: { quoll_membership_mismatch: 1 },
  QuollConflictingHistory: { quoll_conflicting_peers: 1 },
  QuollVoterNotCounted: {
    quoll_unlisted_voters: 1,
    quoll_duplicate_servers: 0,
    quoll_rolled_back: 0,
  },
  QuollReplacedEnsembleRunning: { quoll_ensemble_conflict: 1 },
  QuollDataSetAside: { quoll_set_aside_directories: 1 },
  QuollWritesRefused: { quoll_writes_refused: 1 },
  QuollDiskSpaceLow: { quoll_disk_free_bytes: 1e9, quoll_tree_bytes: 5e8 },
  QuollTreeNearLimit: { quoll_tree_bytes: 90, quoll_tree_limit_bytes: 100 },
  QuollSlowFsync: { fsynctime_sum: '0+200', fsynctime_count: '0+1' },
  QuollSnapshotsFailing: { snapshot_error_count: '0+1' },
  QuollFileDescriptorsLow: { open_file_descriptor_count: 90, max_file_descriptor_count: 100 },
  QuollCertificateExpiring: { quoll_client_tls_expiry_timestamp_seconds: 86400 },
};

export async function alerts() {
  const tests = rules.map(({ alert }) => ({
    interval: '1m',
    input_series: Object.entries({ quoll_serving: 1, ...causes[alert] }).map(([name, value]) => ({
      series: `${name}{job="zk",instance="a"}`,
      values: `${value}x40`,
    })),
    promql_expr_test: [
      {
        expr: `count(ALERTS{alertname="${alert}",alertstate="firing"})`,
        eval_time: '40m',
        exp_samples: [{ labels: '{}', value: 1 }],
      },
    ],
  }));
  await run([
    'promtool',
    'test',
    'rules',
    writeJson('alerts.json', { rule_files: [rulesFile], tests }),
  ]);
}

/** Resolves with a function that runs an instant query. */
async function startPrometheus(targets) {
  const address = `127.0.0.1:${await freePort()}`;
  const config = writeJson('prometheus.json', {
    global: { scrape_interval: '1s' },
    rule_files: [rulesFile],
    scrape_configs: [{ job_name: 'zk', static_configs: [{ targets }] }],
  });
  start('prometheus', [
    'prometheus',
    `--config.file=${config}`,
    `--storage.tsdb.path=${makeDirectory('tsdb')}`,
    `--web.listen-address=${address}`,
  ]);
  const isReady = async () => (await fetch(`http://${address}/-/ready`).catch(() => null))?.ok;
  await until('Prometheus is ready', isReady);
  return async (query) => {
    const response = await fetch(
      `http://${address}/api/v1/query?${new URLSearchParams({ query })}`,
    );
    const { data, error } = await response.json();
    assert.equal(error, undefined, query);
    return data.result;
  };
}

async function checkDashboard(query, zk) {
  const variables = { $job: 'zk', $instance: '.*', $__rate_interval: '1m' };
  const expressions = [
    ...dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)),
    ...dashboard.templating.list.flatMap((one) => /\((.*),/.exec(one.query)?.[1] ?? []),
  ];
  for (const expression of expressions) {
    await until(`${expression} has data`, async () => {
      await zk.setData('/', 'traffic');
      await zk.getData('/');
      const series = await query(expression.replace(/\$\w+/g, (name) => variables[name]));
      return series.some(({ value }) => Number(value[1]) >= 0);
    });
  }
}

export async function prometheus() {
  const release = await Release.create('monitored');
  const hosts = ['127.0.1.1', '127.0.1.2', '127.0.1.3', '127.0.2.1'];
  const query = await startPrometheus(hosts.map((host) => `${host}:${release.ports.http}`));
  await release.apply({ observers: { replicaCount: 1 } });
  const [first, second, third] = release.voters;
  await withClient(first.address, (zk) => checkDashboard(query, zk));
  // The TLS part covers the certificate metric.
  for (const name of Object.values(causes).flatMap(Object.keys)) {
    if (!name.includes('_tls_')) assert.notDeepEqual(await query(name), [], `${name} is exported`);
  }

  const dependsOnMachine = /SlowFsync|FrequentElections|DiskSpaceLow/;
  const expectAlerts = async (expected, optional = []) => {
    for (const { alert, expr } of rules) {
      const isExpected = expected.includes(alert);
      await until(`${alert} is ${isExpected ? 'active' : 'inactive'}`, async () => {
        const isActive = (await query(expr)).length > 0;
        return isActive === isExpected || dependsOnMachine.test(alert) || optional.includes(alert);
      });
    }
  };
  await expectAlerts([]);
  const status = () => run([quoll, 'status', '--server', first.address]).catch(() => '');
  assert.match(await until('quoll status reports a healthy ensemble', status), /leader/);
  await stop(third.process, 'SIGKILL');
  await expectAlerts(['QuollServerDown', 'QuollVoterOutOfSync']);

  // A pod that starts without a quorum must get no clients, and must not be restarted.
  await Promise.all(
    [first, second, ...release.observers].map((pod) => stop(pod.process, 'SIGKILL')),
  );
  release.start(first);
  await until('the startup probe passes', () => release.probe(first, 'startupProbe'));
  await expectAlerts(['QuollUnavailable', 'QuollServerDown', 'QuollNotServing'], ['QuollNoLeader']);
  assert.equal(await release.probe(first, 'livenessProbe'), true);
  assert.equal(await release.probe(first, 'readinessProbe'), false);
}
