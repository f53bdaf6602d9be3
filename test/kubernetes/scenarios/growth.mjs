// Scale-ups without a cluster key, of a tree with a protected znode. The old pods refuse the new
// ones until the rollout has given them the new server lines, and the rollout waits for the new pods.
import assert from 'node:assert/strict';
import { digestAcl } from '../../../dist/client.js';
import { imageCommand } from '../../deploy/container.mjs';
import { labels } from '../lib/site.mjs';
import { withClient } from '../lib/writers.mjs';

const RUOK = 'exec 3<>/dev/tcp/127.0.0.1/2181 && printf ruok >&3 && grep imok <&3';
const ORDINAL = `$((\${HOSTNAME##*-} + 1))`;

/** `scaleTo` applies a number of replicas. */
async function grow(site, scaleTo) {
  await scaleTo(3);
  await site.verify('three voters');
  const acl = digestAcl({ user: 'alice', password: 'secret' });
  await withClient(site.voter(0), (zk) => zk.create('/protected', 'value', { acl }));
  await scaleTo(5);
  await site.verify('five voters');
  await assert.rejects(
    withClient(site.voter(4), (zk) => zk.getData('/protected')),
    /auth/i,
  );
}

async function growChartOf(site, { podManagementPolicy, mountPath, variablesOf, start, probe }) {
  await site.applyHeadlessService();
  site.startNodes();
  // These charts have no stop guard.
  site.kubelet.beforeSignal = async () => {};
  await grow(site, (replicas) => {
    const hosts = Array.from({ length: replicas }, (_, n) => `quoll-${n}.quoll-headless`);
    const container = {
      name: 'zookeeper',
      image: 'quoll:current',
      command: ['bash', '-ec', `${start} exec "$@"`, 'start', ...imageCommand],
      env: Object.entries(variablesOf(hosts)).map(([name, value]) => ({ name, value })),
      readinessProbe: { exec: { command: ['bash', '-c', probe] } },
      volumeMounts: [{ name: 'data', mountPath }],
    };
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    const spec = {
      podManagementPolicy,
      replicas,
      serviceName: 'quoll-headless',
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
    };
    return site.apply({ apiVersion: 'apps/v1', kind: 'StatefulSet', spec }, 'quoll');
  });
  assert.match(site.voter(4).log, /the caller is not listed/);
}

export const bitnamiGrowth = (site) =>
  growChartOf(site, {
    podManagementPolicy: 'Parallel',
    mountPath: '/bitnami/zookeeper',
    variablesOf: (hosts) => ({
      ZOO_SERVERS: hosts.map((host, n) => `${host}:2888:3888::${n + 1}`).join(' '),
      ZOO_4LW_COMMANDS_WHITELIST: '*',
      ALLOW_ANONYMOUS_LOGIN: 'yes',
    }),
    start: `ZOO_SERVER_ID=${ORDINAL}`,
    probe: RUOK,
  });

export const confluentGrowth = (site) =>
  growChartOf(site, {
    podManagementPolicy: 'OrderedReady',
    mountPath: '/var/lib/zookeeper',
    variablesOf: (hosts) => ({
      ZOOKEEPER_SERVERS: hosts.map((host) => `${host}:2888:3888`).join(';'),
      ZOOKEEPER_CLIENT_PORT: '2181',
      KAFKA_OPTS: '-Dzookeeper.4lw.commands.whitelist=*',
    }),
    start: `ZOOKEEPER_SERVER_ID=${ORDINAL} ZOOKEEPER_SERVERS=\${ZOOKEEPER_SERVERS/$HOSTNAME.quoll-headless/0.0.0.0}`,
    // The chart has no probe, but this suite's kubelet needs one.
    probe: 'echo ready',
  });

/** A pod of this chart is ready only when it serves, so it must not be refused. */
export async function keylessGrowth(site) {
  site.startNodes();
  await grow(site, (replicaCount) =>
    replicaCount === 3
      ? site.install({ peerEncryption: { enabled: false } })
      : site.upgrade({ replicaCount }),
  );
}
