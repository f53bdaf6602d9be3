import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { ALERT_THRESHOLDS as T } from './alert-thresholds.ts';

const file = new URL('../../../deploy/helm/quoll/monitoring/alerts.yaml', import.meta.url);
const [{ rules }] = parse(readFileSync(file, 'utf8')).groups;

it.each([
  ['QuollFrequentElections', `[${T.electionsWindowMinutes}m]) > ${T.elections}`],
  ['QuollFileDescriptorsLow', `(max_file_descriptor_count > 0) > ${T.descriptorsShare}`],
  [
    'QuollCertificateExpiring',
    `client_tls_expiry_timestamp_seconds - time() > 0 < ${T.certificateDays} * 86400`,
  ],
  [
    'QuollCertificateExpiring',
    `quorum_tls_expiry_timestamp_seconds - time() > 0 < ${T.certificateDays} * 86400`,
  ],
  ['QuollSlowFsync', `rate(fsynctime_count[5m]) > ${T.fsyncMeanMs}`],
  ['QuollDiskSpaceLow', `< 2 * quoll_tree_bytes + ${T.snapshotMarginMiB} * 2^20`],
  ['QuollTreeNearLimit', `quoll_tree_limit_bytes > ${T.treeShare}`],
  ['QuollTenantNearLimit', `> 0) >= ${T.tenantShare}`],
])('the alert %s has "%s"', (name, threshold) => {
  const { expr } = rules.find(({ alert }) => alert === name);
  expect(`${expr} `).toContain(`${threshold} `);
});
