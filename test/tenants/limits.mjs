// Kafka, Dubbo, ClickHouse and Curator get their first policy from `quoll tenants suggest`, and then
// meet each limit as docs/reference/tenant-policy.md describes. First run `.ci/run install`.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { connect, NoAuthError, QuotaExceededError } from 'quoll';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { removeOnSuccess, step, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { credentialsOf, startClickHouse, startCurator, startDubbo, startKafka } from './peers.mjs';
import { applyPolicy } from './policy.mjs';

const NAMES = ['clickhouse', 'curator', 'dubbo', 'kafka'];
const LIMITED = NAMES.filter((name) => name !== 'dubbo');
const WAIT_MS = 90_000;
const directory = scratchDirectory('tenants-limits');
removeOnSuccess(directory);

test('applications survive their first policy and its limits', { timeout: 900_000 }, async (t) => {
  const ensemble = await Ensemble.create('tenants-limits', { size: 1 });
  await ensemble.startAll();
  const id = 1;
  const servers = [`127.0.0.1:${ensemble.port(id)}`];
  const { dataDirectory } = ensemble.member(id);
  const tenants = (args, options) =>
    quoll(['tenants', ...args, '--data-dir', dataDirectory], options);
  const clients = [];
  t.after(async () => {
    await Promise.all(clients.map((zk) => zk.close()));
    await ensemble.stopAll();
    ensemble.removeFiles();
  });
  /** Kafka has no credentials, and is known by its address. */
  const as = async (name) => {
    const auth = name === 'kafka' ? [] : credentialsOf(name);
    clients.push(await connect(servers[0], { auth, requestTimeoutMs: Number.POSITIVE_INFINITY }));
    return clients.at(-1);
  };
  const [kafka, dubbo, clickhouse, curator] = await Promise.all(
    [startKafka, startDubbo, startClickHouse, startCurator].map((start) =>
      start(directory, servers),
    ),
  );
  const useAll = (round) =>
    Promise.all([
      ...[kafka, dubbo, clickhouse].map(({ use }) => use(round)),
      curator('lock', '/curator/lock'),
    ]);
  await (await as('curator')).create('/curator');
  await useAll(0);

  const draft = await step(
    t,
    'the draft isolates them, and refuses none of their requests',
    async () => {
      await tenants(['apply', '-'], { input: await tenants(['suggest']) });
      await useAll(1);
      match(await tenants(['show']), /It has no refusal or delay/);
      const document = JSON.parse(await tenants(['show', '--json']));
      deepEqual(
        Object.entries(document.paths).map(([path, { access }]) => [path, access]),
        [['/', {}], ...NAMES.map((name) => [`/${name}`, { [name]: 'cdrwa' }])],
      );
      ok(Object.values(document.paths).every(({ slowFrom }) => slowFrom === undefined));
      await rejects((await as('dubbo')).getChildren('/kafka'), NoAuthError);
      return document;
    },
  );
  const own = Object.fromEntries(
    await Promise.all(LIMITED.map(async (name) => [name, await as(name)])),
  );
  /** Changes the entries of the three applications; `change` gets the number of their znodes. */
  const limit = async (change, tenantsOf = draft.tenants) => {
    const paths = { ...draft.paths };
    for (const name of LIMITED) {
      const znodes = 1 + (await own[name].getAllChildrenNumber(`/${name}`));
      paths[`/${name}`] = { ...paths[`/${name}`], ...change(znodes) };
    }
    await applyPolicy(dataDirectory, tenantsOf, paths);
  };
  const prepare = async (name) => {
    await kafka.run('create', name);
    await clickhouse.query(
      `CREATE TABLE d.${name} (k UInt64) ENGINE = ReplicatedMergeTree('/${name}', 'r') ORDER BY k`,
    );
    await own.curator.create(`/curator/${name}`);
  };
  const isGone = async (name) => {
    const paths = { kafka: `/brokers/topics/${name}`, clickhouse: `/${name}`, curator: `/${name}` };
    const found = LIMITED.map(async (one) => [
      one,
      !(await own[one].exists(`/${one}${paths[one]}`)),
    ]);
    return Object.fromEntries(await Promise.all(found));
  };
  const allGone = async (name) => {
    const isDone = async () =>
      Object.values(await isGone(name)).every(Boolean) &&
      // Kafka deletes its marker last.
      !(await own.kafka.exists(`/kafka/admin/delete_topics/${name}`));
    await eventually(`${name} is deleted`, isDone, WAIT_MS);
  };
  const isRefused = (name, rule) =>
    eventually(
      `${rule} refuses ${name}`,
      async () => new RegExp(`^/${name} +${rule} +refuses`, 'm').test(await tenants(['show'])),
      WAIT_MS,
    );
  const electController = () => own.kafka.delete('/kafka/controller');

  await step(t, 'at 80 % of its drafted limit, Kafka creates and serves a topic', async () => {
    const count = 0.8 * draft.paths['/kafka'].znodes;
    const paths = Array.from({ length: count }, (_, i) => `/kafka/old/${i}`);
    await own.kafka.create('/kafka/old');
    await Promise.all(paths.map((path) => own.kafka.create(path)));
    await kafka.use(3);
    ok(!/^\/kafka +\w+ +(delays|refuses) /m.test(await tenants(['show'])));
    await own.kafka.deleteRecursive('/kafka/old');
  });

  await step(t, 'beside a runaway writer that slowFrom holds, they lock and delete', async () => {
    await prepare('slow');
    await limit((znodes) => ({ znodes: 2 * znodes + 400, slowFrom: 0.5 }));
    for (const name of LIMITED) {
      const zk = await as(name);
      await zk.create(`/${name}/junk`);
      for (let i = 0; i < 700; i++) zk.create(`/${name}/junk/${i}`).catch(() => {});
    }
    await eventually(
      'all three writers wait',
      async () => {
        return (await tenants(['show'])).match(/ slowFrom +delays /g)?.length === LIMITED.length;
      },
      WAIT_MS,
    );
    await curator('lock', '/curator/lock');
    await kafka.run('delete', 'slow');
    await clickhouse.query('DROP TABLE d.slow SYNC');
    await curator('delete', '/curator/slow');
    await allGone('slow');
    ok(!/ znodes +refuses /.test(await tenants(['show'])));
    await limit(() => ({}));
  });

  await step(t, 'in a full subtree, each has a way out', async () => {
    await prepare('full');
    await limit(() => ({ znodes: 1 }));
    await rejects(kafka.run('delete', 'full'), /UnknownServerException/);
    await rejects(curator('lock', '/curator/lock'), /QuotaExceeded/);
    await curator('delete', '/curator/full');
    await clickhouse.query('DROP TABLE d.full SYNC');
    deepEqual(await isGone('full'), { clickhouse: false, curator: true, kafka: false });
    await quoll([
      'rm',
      '-r',
      '/clickhouse/full',
      '--server',
      servers[0],
      '--auth',
      'digest:clickhouse:secret',
    ]);
    await limit(() => ({}));
    await kafka.run('delete', 'full');
    await curator('lock', '/curator/lock');
    await allGone('full');
  });

  await step(
    t,
    'a topic that was created across the limit works under a new controller',
    async () => {
      // There is room for the topic and its settings, but not for its partition.
      await limit((znodes) => ({ znodes: znodes + 2 }));
      await rejects(kafka.run('create', 'topic-2', { timeoutMs: 3_000 }));
      await eventually(
        'the topic exists',
        () => own.kafka.exists('/kafka/brokers/topics/topic-2'),
        WAIT_MS,
      );
      await limit(() => ({}));
      await electController();
      await kafka.use(2);
    },
  );

  await step(t, 'under protect, each has a way out', async () => {
    await prepare('kept');
    await limit(() => ({ protect: true }));
    const deleted = kafka.run('delete', 'kept');
    const dropped = clickhouse.query('DROP TABLE d.kept SYNC');
    await curator('lock', '/curator/lock');
    await rejects(curator('delete', '/curator/kept'), /NoAuth/);
    await deleted;
    for (const name of LIMITED) await isRefused(name, 'protect');
    deepEqual(await isGone('kept'), { clickhouse: false, curator: false, kafka: false });
    await limit(() => ({}));
    await curator('delete', '/curator/kept');
    await dropped;
    await electController();
    await allGone('kept');
  });

  await step(t, 'a standby that joins at the watch limit becomes the leader', async () => {
    const limited = draft.tenants.map((one) =>
      one.name === 'curator' ? { ...one, watches: 10 } : one,
    );
    await limit(() => ({}), limited);
    const neighbour = await as('curator');
    await rejects(async () => {
      for (let i = 0; i <= 10; i++)
        await neighbour.exists(`/curator/job-${i}`, { watch: () => {} });
    }, QuotaExceededError);
    await curator('join', '/curator/leader');
    // It watches the ensemble's configuration and the leader's znode.
    await eventually(
      'the standby watches',
      async () => /^curator .* 1[2-9] of 10 /m.test(await tenants(['show'])),
      WAIT_MS,
    );
    await neighbour.close();
    equal(await curator('leave', ''), 'true');
  });
});
