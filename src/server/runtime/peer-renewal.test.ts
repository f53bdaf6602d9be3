import { copyFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ensembleOf, type TestEnsemble } from '../../../test/kit/ensemble.test-helper.ts';
import type { TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { until } from '../../../test/kit/waiting.test-helper.ts';
import { escapePath } from '../../common/base/platform.test-helper.ts';
import { TestCa } from '../security/tls/certificates.test-helper.ts';

const PATIENT = { timeout: 120_000, interval: 200 };
const SLOW = { timeout: 600_000 };

async function failingPeers(run: TestRun): Promise<number[]> {
  const { reasons } = JSON.parse(await run.word('hlth')).service;
  return reasons.find(({ code }) => code === 'peer-handshake-failed')?.servers ?? [];
}

const expectFailing = (run: TestRun, ids: number[]) =>
  expect.poll(() => failingPeers(run), PATIENT).toEqual(ids);

async function reload(ensemble: TestEnsemble) {
  for (const id of ensemble.ids) await ensemble.run(id).server.reload();
}

/** With two voters, every write needs the connection between them. */
async function expectWrite(ensemble: TestEnsemble) {
  await until(async () => (await (await ensemble.run(2).client()).create('/n', '', 2)) === 0);
}

async function expectRejoin(ensemble: TestEnsemble) {
  await ensemble.stopServer(2);
  await ensemble.startServer(2);
  await ensemble.run(2).server.serving();
  await expectWrite(ensemble);
}

/** Gossip works once the servers have subscribed to each other's keys. */
async function gossiping(run: TestRun, count: number) {
  const alive = async () => (await run.word('mbrs')).match(/^alive/gm)?.length;
  await expect.poll(alive, PATIENT).toBe(count);
}

async function pairOf(lines: string[], linesOf?: (id: number) => string[]) {
  const ensemble = await ensembleOf(lines, { size: 2, linesOf });
  for (const id of ensemble.ids) await gossiping(ensemble.run(id), 2);
  return ensemble;
}

async function tlsPair({ hasCallerStore = false } = {}) {
  const [ca, next] = [await TestCa.create(), await TestCa.create()];
  const stores = await Promise.all([0, 1, 2].map(async (id) => (await ca.issue(`s${id}`)).path));
  const linesOf = (id: number) => [
    'sslQuorum=true',
    `ssl.quorum.trustStore.location=${escapePath(ca.path)}`,
    `ssl.quorum.keyStore.location=${escapePath(stores[id])}`,
    ...(hasCallerStore ? [`ssl.quorum.client.keyStore.location=${escapePath(stores[0])}`] : []),
  ];
  const renew = async (id: number, issuer: TestCa, request = {}) =>
    copyFileSync((await issuer.issue('renewed', request)).path, stores[id]);
  return { ca, next, renew, linesOf, ensemble: await pairOf([], linesOf) };
}

it(
  'reports a certificate from an untrusted CA until the change of CA is complete',
  SLOW,
  async () => {
    const { ca, next, renew, ensemble } = await tlsPair();
    // The server finds the file without a signal.
    await renew(2, next);
    await expectFailing(ensemble.run(2), [1]);
    await expectWrite(ensemble);
    writeFileSync(ca.path, ca.pem + next.pem);
    await reload(ensemble);
    await expectFailing(ensemble.run(2), []);
    await renew(1, next);
    await reload(ensemble);
    writeFileSync(ca.path, next.pem);
    await reload(ensemble);
    await expectRejoin(ensemble);
    await expectFailing(ensemble.run(1), []);
  },
);

it('reports a certificate that only callers see, until its server stops', SLOW, async () => {
  const { ca, renew, ensemble } = await tlsPair({ hasCallerStore: true });
  await renew(2, ca, { hosts: ['127.0.0.9'] });
  await reload(ensemble);
  await expectFailing(ensemble.run(1), [2]);
  expect(await failingPeers(ensemble.run(2))).toEqual([]);
  await ensemble.stopServer(2);
  await expectFailing(ensemble.run(1), []);
});

it("reports a dynamic observer's unusable certificate until it is replaced", SLOW, async () => {
  const { ca, next, renew, linesOf, ensemble } = await tlsPair();
  const observer = await ensemble.join(linesOf(0));
  await gossiping(observer, 3);
  await renew(0, next);
  await observer.server.reload();
  await expect.poll(() => failingPeers(observer), PATIENT).toHaveLength(1);
  await renew(0, ca);
  await observer.server.reload();
  await expectFailing(observer, []);
});

it("renews the peers' SASL password, and reports one that a peer does not know", SLOW, async () => {
  const path = `${(await TestCa.create()).directory}/jaas.conf`;
  const write = (accepted: string, sent: string) =>
    writeFileSync(
      path,
      `QuorumServer { M required user_peer="${accepted}"; };
       QuorumLearner { M required username="peer" password="${sent}"; };`,
    );
  write('old', 'old');
  const ensemble = await pairOf([
    `java.security.auth.login.config=${escapePath(path)}`,
    'quorum.auth.enableSasl=true',
    'quorum.auth.learnerRequireSasl=true',
    'quorum.auth.serverRequireSasl=true',
  ]);
  write('old', 'new');
  await reload(ensemble);
  await expectFailing(ensemble.run(1), [2]);
  write('new', 'new');
  await reload(ensemble);
  await expectFailing(ensemble.run(1), []);
  await expectRejoin(ensemble);
});
