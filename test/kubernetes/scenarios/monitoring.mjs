// Prometheus scrapes the chart's pods, and evaluates the dashboard's queries and the alert rules.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { causes, rules, rulesFile } from '../../deploy/monitoring.mjs';
import { chart, start, writeJson } from '../../deploy/programs.mjs';
import { until } from '../lib/control-plane.mjs';
import { withClient } from '../lib/writers.mjs';

const dashboard = JSON.parse(readFileSync(`${chart}/monitoring/dashboard.json`, 'utf8'));

/** Resolves with a function that runs an instant query. */
async function startPrometheus(targets) {
  const address = '127.0.0.1:9090';
  const config = writeJson('prometheus.json', {
    global: { scrape_interval: '1s' },
    rule_files: [rulesFile],
    scrape_configs: [{ job_name: 'zk', static_configs: [{ targets }] }],
  });
  start('prometheus', [
    'prometheus',
    `--config.file=${config}`,
    `--storage.tsdb.path=/run/tsdb`,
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

/** The panels for requests need traffic. A request that times out is sent again on the next try. */
const sendTraffic = (pod) =>
  withClient(pod, (zk) => zk.setData('/', 'traffic').then(() => zk.getData('/'))).catch(() => {});

async function checkDashboard(query, pod) {
  const variables = { $job: 'zk', $instance: '.*', $__rate_interval: '1m' };
  const expressions = [
    ...dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)),
    ...dashboard.templating.list.flatMap((one) => /\((.*),/.exec(one.query)?.[1] ?? []),
  ];
  for (const expression of expressions) {
    await until(`${expression} has data`, async () => {
      await sendTraffic(pod);
      const series = await query(expression.replace(/\$\w+/g, (name) => variables[name]));
      // These servers have no problem, archive or TLS, so such a query only has to be valid.
      if (/_reason|_archive_|_tls_/.test(expression)) return true;
      return series.some(({ value }) => Number(value[1]) >= 0);
    });
  }
}

export async function prometheus(site) {
  site.startNodes();
  await site.install({ observers: { replicaCount: 1 } });
  await site.verify('installation');
  const { pods } = site.kubelet;
  const query = await startPrometheus(pods.map(({ ip }) => `${ip}:8080`));
  const [first, , third] = [0, 1, 2].map((ordinal) => site.voter(ordinal));
  await checkDashboard(query, first);
  // The settings scenario covers the certificate metric, and test/archive the archive's. A healthy
  // server has no reason, and one without a tenant policy has no usage.
  for (const name of Object.values(causes).flatMap(Object.keys)) {
    if (!/_tls_|_archive_|_reason|_policy_/.test(name))
      await until(`${name} is exported`, async () => (await query(name)).length > 0);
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
  const status = () => first.exec(['quoll', 'status']).catch(() => '');
  assert.match(await until('quoll status reports a healthy ensemble', status), /leader/);
  await third.killAndHold();
  await expectAlerts(['QuollServerDown', 'QuollVoterOutOfSync']);

  // A pod that starts without a quorum must get no clients, and must not be restarted.
  await Promise.all(pods.map((pod) => pod.killAndHold()));
  first.isHeld = false;
  await until('the startup probe passes', () => first.probe('startupProbe'));
  await expectAlerts(['QuollUnavailable', 'QuollServerDown', 'QuollNotServing'], ['QuollNoLeader']);
  await until('the liveness probe passes', () => first.probe('livenessProbe'));
  assert.equal(await first.probe('readinessProbe'), false);
}
