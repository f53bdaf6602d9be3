// For some seconds, the address of a stopped production voter leads to a server of an ensemble
// that was restored from production's backup, as a stale DNS record does.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runQuoll } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { TcpProxy } from '../lib/tcp-proxy.mjs';
import { removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually } from '../lib/waiting.mjs';
import { configAt, create, expectZnodes } from './lib/accidents.mjs';

const WAIT_MS = 90_000;
const until = (what, condition) => eventually(what, condition, WAIT_MS, 200);
const LIMITS = { timeout: 900_000 };

async function quoll(ensemble, id, ...args) {
  const target = ['--data-dir', ensemble.member(id).dataDirectory];
  const { code, stdout, stderr } = await runQuoll([...args, ...target], { timeout: WAIT_MS });
  return { code, text: stdout + stderr };
}

/** Null without a conflict, and undefined without an answer. */
async function conflictAt(ensemble, id) {
  const health = JSON.parse((await fourLetterWord(ensemble.port(id), 'hlth')) || '{}');
  if (health.service === undefined) return undefined;
  return health.service.reasons.find(({ code }) => /-ensemble$|^old-server$/.test(code)) ?? null;
}

function untilReported(ensemble, id, code) {
  const find = async () => {
    const reason = await conflictAt(ensemble, id);
    return reason?.code === code && reason;
  };
  return until(`server ${id} reports ${code}`, find);
}

async function untilQuiet(ensemble) {
  for (const id of ensemble.ids) {
    const isQuiet = async () => (await conflictAt(ensemble, id)) === null;
    await until(`server ${id} reports no conflict`, isQuiet);
  }
}

async function productionAndStaging(t, name) {
  const [production, staging] = [
    await Ensemble.create(`${name}-production`, { size: 3 }),
    await Ensemble.create(`${name}-staging`, { size: 3 }),
  ];
  for (const ensemble of [production, staging]) {
    removeOnSuccess(ensemble.directory);
    t.after(() => ensemble.stopAll());
  }
  await production.startAll();
  await create(production, 1, '/before');
  const backup = join(production.directory, 'backup.qsnap');
  const saved = await quoll(production, 1, 'backup', backup);
  assert.equal(saved.code, 0, saved.text);
  const into = staging.member(1).dataDirectory;
  assert.equal((await runQuoll(['restore', backup, '--into', into])).code, 0);
  await staging.startAll();
  const hasGrown = async () => (await configAt(staging, 2)).match(/participant/g)?.length === 3;
  await until('staging has three voters', hasGrown);
  await create(staging, 2, '/staging-only');
  return { production, staging };
}

/** Restarts production's server 1. Until `during` ends, its address leads to staging's. */
async function withStaleRecord({ production, staging }, path, during = async () => {}) {
  await production.kill(1, 'SIGTERM');
  await create(production, 2, path);
  const stale = await TcpProxy.start({
    listen: production.member(1).quorumPort,
    target: staging.member(1).quorumPort,
  });
  try {
    const { detail } = await untilReported(staging, 2, 'contested-ensemble');
    const addresses = [2, 3].map((id) => `127.0.0.1:${production.member(id).quorumPort}`);
    assert.ok(addresses.includes(detail), detail);
    await untilReported(production, 2, 'replaced-ensemble');
    await during();
  } finally {
    await stale.close();
  }
  await production.start(1);
}

test('a restored ensemble serves again once a stale record is corrected', LIMITS, async (t) => {
  const both = await productionAndStaging(t, 'stale');
  await withStaleRecord(both, '/production-only');
  await untilQuiet(both.staging);
  await create(both.staging, 2, '/afterwards');
  const [present, absent] = [['/staging-only', '/afterwards'], ['/production-only']];
  assert.deepEqual(await expectZnodes(both.staging, present, absent), []);
});

test('resolve on staging never makes production set its data aside', LIMITS, async (t) => {
  const both = await productionAndStaging(t, 'resolve');
  const { production, staging } = both;
  const keepStaging = () => quoll(staging, 1, 'resolve', '--keep', 'new', '--yes');
  await withStaleRecord(both, '/first', async () => {
    const { code, text } = await keepStaging();
    assert.equal(code, 1, text);
    assert.match(text, /so it keeps its data; correct DNS/);
  });
  // Without production in sight the command may release staging, but it must leave no choice behind.
  for (const id of production.ids) await production.kill(id, 'SIGTERM');
  await keepStaging();
  await untilQuiet(staging);
  await create(staging, 2, '/resolved');
  await production.startAll();
  await withStaleRecord(both, '/second');
  await untilQuiet(production);
  await create(production, 2, '/third');
  assert.deepEqual(await expectZnodes(production, ['/first', '/second'], ['/staging-only']), []);
  for (const id of production.ids)
    assert.doesNotMatch(production.member(id).log, /data has been set aside/);
});
