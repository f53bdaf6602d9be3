// Evaluates the shipped alerts on the servers' real metrics, with Prometheus's own engine.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { projectRoot } from '../lib/builds.mjs';
import { execute } from '../lib/commands.mjs';

const PROMTOOL = join(projectRoot, '.tmp/deploy-tools/debian/usr/bin/promtool');
const RULES_FILE = join(projectRoot, 'deploy/helm/quoll/monitoring/alerts.yaml');

export const [{ rules }] = parse(readFileSync(RULES_FILE, 'utf8')).groups;

/** The value of each series, with the labels and the series `up` that Prometheus adds. */
export async function scrape(machines) {
  const series = new Map();
  for (const { name, address } of machines) {
    const text = await fetch(`http://${address}:7000/metrics`, {
      signal: AbortSignal.timeout(5_000),
    })
      .then((response) => response.text())
      .catch(() => '');
    const lines = `${text}\nup ${Number(text !== '')}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm);
    for (const [, metric, labels = '', value] of lines) {
      // The clock of a promtool test starts at 0.
      const shifted = metric.endsWith('_timestamp_seconds') ? value - Date.now() / 1_000 : value;
      series.set(`${metric}{job="quoll",instance="${name}",${labels}}`, shifted);
    }
  }
  return series;
}

/** Whether an alert fires within an hour, if the series change from `before` to `after` and stay. */
export async function fires(alert, before, after, directory) {
  const rule = rules.find((one) => one.alert === alert);
  const names = [...new Set([...before.keys(), ...after.keys()])];
  const valuesOf = (name) =>
    `${before.get(name) ?? '_'} ${after.has(name) ? `${after.get(name)}x60` : 'stale'}`;
  const test = {
    interval: '1m',
    input_series: names
      .filter((name) => rule.expr.includes(name.split('{')[0]))
      .map((name) => ({ series: name, values: valuesOf(name) })),
    promql_expr_test: [
      {
        expr: 'max(max_over_time(ALERTS{alertstate="firing"}[1h]))',
        eval_time: '60m',
        exp_samples: [{ labels: '{}', value: 1 }],
      },
    ],
  };
  const [ruleFile, testFile] = ['rule.json', 'alert.json'].map((name) => join(directory, name));
  writeFileSync(ruleFile, JSON.stringify({ groups: [{ name: 'drill', rules: [rule] }] }));
  writeFileSync(testFile, JSON.stringify({ rule_files: [ruleFile], tests: [test] }));
  const { code, stdout, stderr } = await execute(PROMTOOL, ['test', 'rules', testFile]);
  if (code === 0 || /got:/.test(stdout + stderr)) return code === 0;
  throw new Error(`promtool ended with ${code}; run test/deploy/install.sh\n${stdout}${stderr}`);
}
