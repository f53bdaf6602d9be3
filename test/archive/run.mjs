// Continuous backup to SeaweedFS and to a directory. Under writes the leader is killed, the store
// stops for a while, and every volume is lost. The restored tree must be a prefix of the history.
// Usage: node test/archive/run.mjs [s3|directory]...
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { connect } from '../../dist/client.js';
import { scratchDirectory } from '../lib/builds.mjs';
import { quoll, runQuoll } from '../lib/commands.mjs';
import { Ensemble, newKey } from '../lib/ensemble.mjs';
import { BUCKET, SECRET_KEY, Seaweed } from '../lib/seaweed.mjs';
import { fourLetterWord } from '../lib/servers.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { eventually, pauseMs } from '../lib/waiting.mjs';

const PATIENCE_MS = 90_000;
/** Together more than two parts of a snapshot. */
const LARGE = Array.from({ length: 10 }, (_, i) => Buffer.alloc(900_000, `large ${i} `));
const root = scratchDirectory('archive');
const until = (what, condition) => eventually(what, condition, PATIENCE_MS, 100);

async function s3Store() {
  const seaweed = await Seaweed.start(`${root}/seaweed`);
  const { endpoint } = seaweed;
  const keyFile = `${root}/archive.keys`;
  const key = newKey();
  writeFileSync(keyFile, `${key}\n`);
  const url = `s3://${BUCKET}/site a/quoll`;
  return {
    source: [url, '--endpoint', endpoint, '--key-file', keyFile],
    settings: {
      'quoll.archive.url': url,
      'quoll.archive.endpoint': endpoint,
      'quoll.archive.region': 'us-east-1',
      'quoll.archive.pathStyle': true,
      'quoll.archive.keyFile': keyFile,
    },
    secrets: [SECRET_KEY, key],
    stop: () => seaweed.stop(),
    resume: () => seaweed.resume(),
    checkMore: (clusterId) => checkS3(seaweed, url, keyFile, clusterId),
  };
}

function directoryStore() {
  const path = `${root}/directory`;
  mkdirSync(path);
  return {
    source: [path],
    settings: { 'quoll.archive.url': path },
    secrets: [],
    stop: () => renameSync(path, `${path}.unmounted`),
    resume: () => renameSync(`${path}.unmounted`, path),
    checkMore: () => {},
  };
}

/** Paging, and the errors of a real store. */
async function checkS3(seaweed, url, keyFile, clusterId) {
  const options = ['--json', '--endpoint', seaweed.endpoint, '--key-file', keyFile];
  const list = (target, env = {}) =>
    runQuoll(['archive', 'list', target, ...options], {
      env: { ...process.env, ...env },
    });
  const before = await list(url);
  // These names sort before all others, and fill the first page of 1,000.
  for (let page = 0; page < 21; page++) {
    const names = Array.from(
      { length: 50 },
      (_, i) => `site a/quoll/v1/${clusterId}/index/0-${page}-${i}`,
    );
    await Promise.all(names.map((name) => seaweed.put(name, 'x')));
  }
  const rangesOf = ({ stdout }) => JSON.parse(stdout).map(({ ranges }) => ranges);
  assert.deepEqual(rangesOf(await list(url)), rangesOf(before));
  assert.equal((await list(`s3://${BUCKET}/unused`)).stdout, '[]\n');
  const wrongKey = await list(url, { AWS_SECRET_ACCESS_KEY: 'wrong-secret' });
  assert.match(
    JSON.parse(wrongKey.stderr).error,
    /^cannot list .*SignatureDoesNotMatch \(HTTP 403\): .*signature/,
  );
  const noBucket = await list('s3://absent/quoll');
  assert.match(noBucket.stderr, /NoSuchBucket/);
  const noKeys = await list(url, { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' });
  assert.match(noKeys.stderr, /no AWS credentials/);
  assert.deepEqual([wrongKey.code, noBucket.code, noKeys.code], [1, 1, 1]);
  const file = `${root}/credentials`;
  writeFileSync(file, `[default]\naws_access_key_id=quoll\naws_secret_access_key=${SECRET_KEY}\n`);
  const variables = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' };
  assert.equal((await list(url, { ...variables, AWS_SHARED_CREDENTIALS_FILE: file })).code, 0);
  const noKeyFile = await runQuoll(['restore', url, '--dry-run', '--endpoint', seaweed.endpoint]);
  assert.match(noKeyFile.stderr, /is encrypted with key/);
}

/**
 * Creates /w/0, /w/1 and so on, each after the previous one, until it is stopped. It writes at full
 * speed during `more` and for a few writes afterwards, so that a fault at that point meets writes.
 */
function startWriter(client) {
  const writer = { count: 0, isStopped: false };
  const dataOf = (i) => `value ${i}`.padEnd(2_000, '.');
  let goal = 0;
  const run = async () => {
    while (!writer.isStopped) {
      try {
        await client.create(`/w/${writer.count}`, dataOf(writer.count));
        writer.count++;
      } catch (error) {
        if (error.name === 'NodeExistsError') writer.count++;
      }
      await pauseMs(writer.count < goal + 50 ? 2 : 200);
    }
  };
  const more = async (count) => {
    goal = writer.count + count;
    await until(`${count} more writes`, () => writer.count >= goal);
  };
  return Object.assign(writer, { done: run(), more, dataOf });
}

async function figures(ensemble, name) {
  const texts = await Promise.all(
    ensemble.ids.map((id) => fourLetterWord(ensemble.port(id), 'mntr')),
  );
  return texts.map((text) => Number(new RegExp(`^zk_${name}\t(.*)$`, 'm').exec(text)?.[1]));
}

/** Waits until every server reports that the writes so far are archived. */
async function archived(ensemble) {
  const sinceMs = performance.now();
  await until('the archive catches up', async () => {
    const passedS = (performance.now() - sinceMs) / 1_000;
    return (await figures(ensemble, 'quoll_archive_lag_seconds')).every(
      (lag) => lag < passedS - 0.5,
    );
  });
}

async function assertNoSecrets(ensemble, secrets) {
  for (const { port, log, configPath } of ensemble.members.values()) {
    const words = ['conf', 'mntr', 'envi', 'hlth'].map((word) => fourLetterWord(port, word));
    const text = [log, await quoll(['config', configPath]), ...(await Promise.all(words))].join('');
    for (const secret of secrets) assert(!text.includes(secret), 'a secret was shown');
  }
}

async function loseEverything(ensemble, store) {
  await ensemble.startAll();
  const client = await connect(ensemble.connectString, { sessionTimeoutMs: 30_000 });
  for (const [i, data] of LARGE.entries()) await client.create(`/large-${i}`, data);
  // These writes may trim the log before it is uploaded, and the gap must not include later ones.
  await archived(ensemble);
  await client.create('/w');
  const writer = startWriter(client);
  await writer.more(200);
  const leader = await ensemble.leader();
  await ensemble.kill(leader);
  await writer.more(200);
  await ensemble.start(leader);
  await archived(ensemble);

  await store.stop();
  // Enough to trim the log, so that the archive has to continue from a snapshot.
  for (let i = 0; i < 4; i++) {
    for (const [j, data] of LARGE.entries()) await client.setData(`/large-${j}`, data);
    await writer.more(100);
  }
  await until('every server reports the failure', async () =>
    (await figures(ensemble, 'quoll_archive_failures')).every((count) => count > 0),
  );
  assert.match(
    (await runQuoll(['status', '--server', ensemble.connectString])).stdout,
    /^archive: .*failing/m,
  );
  await store.resume();
  const safe = writer.count;
  await archived(ensemble);
  const { czxid } = await client.exists(`/w/${safe - 1}`);
  await assertNoSecrets(ensemble, store.secrets);

  await writer.more(50);
  await Promise.all(ensemble.ids.map((id) => ensemble.kill(id)));
  writer.isStopped = true;
  await client.close().catch(() => {});
  await writer.done;
  for (const id of ensemble.ids) ensemble.wipe(id);
  return { writer, safe, czxid };
}

/** Loses every volume again. The clocks then jump ahead, which saves the wait for silence. */
async function restoresByItself(ensemble, count, removal) {
  const zxidNow = async () => {
    const client = await connect(ensemble.connectString);
    assert.equal((await client.getChildren('/w')).length, count);
    const { czxid, mzxid } = await client.setData('/after', '');
    await client.close();
    return { czxid, mzxid };
  };
  const before = await zxidNow();
  await Promise.all(ensemble.ids.map((id) => ensemble.kill(id)));
  for (const id of ensemble.ids) ensemble.wipe(id);
  const preload = `${root}/later.cjs`;
  writeFileSync(preload, 'const { now } = Date; Date.now = () => now() + 600_000;');
  const { NODE_OPTIONS = '' } = process.env;
  process.env.NODE_OPTIONS = `--require ${preload}`;
  await quoll(removal);
  await ensemble.startAll();
  process.env.NODE_OPTIONS = NODE_OPTIONS;
  const after = await zxidNow();
  assert.equal(after.czxid, before.czxid);
  assert(BigInt(after.mzxid) >> 32n >= (BigInt(before.mzxid) >> 32n) + 1_000n);
}

async function check(t, name, store) {
  const restores = { 'quoll.archive.restoreAtBootstrap': true };
  const settings = {
    ...store.settings,
    ...restores,
    snapSizeLimitInKb: 4_096,
    'quoll.undoBytes': 0,
  };
  const ensemble = await Ensemble.create(`archive-${name}`, { size: 3, settings });
  const { writer, safe, czxid } = await loseEverything(ensemble, store);
  const list = async () => JSON.parse(await quoll(['archive', 'list', ...store.source, '--json']));
  const [lost, ...others] = await list();
  assert.deepEqual(others, []);
  assert.match(await quoll(['archive', 'verify', ...store.source]), /Verified/);
  assert.match(await quoll(['log', ...store.source, '--path', '/w/0']), /create \/w\/0 /);
  await store.checkMore(lost.clusterId);

  await quoll(['restore', ...store.source, '--into', ensemble.member(1).dataDirectory]);
  await ensemble.startAll();
  const client = await connect(ensemble.connectString);
  const numbers = (await client.getChildren('/w')).map(Number).sort((a, b) => a - b);
  assert(numbers.length >= safe && numbers.length <= writer.count + 1);
  assert.deepEqual(numbers, [...numbers.keys()]);
  const values = await Promise.all(numbers.map((i) => client.getData(`/w/${i}`)));
  for (const [i, { data }] of values.entries())
    assert.equal(String(Buffer.from(data)), writer.dataOf(i));
  assert.equal(values[safe - 1].stat.czxid, czxid);
  for (const [i, data] of LARGE.entries())
    assert(data.equals((await client.getData(`/large-${i}`)).data));

  // The new ensemble archives to the same place, so a restore must now name its history.
  await client.create('/after');
  await client.close();
  await archived(ensemble);
  await until(
    'the new history replaces the old',
    async () => (await list())[0].replacedBy !== null,
  );
  assert.deepEqual((await list())[0].ranges, lost.ranges);
  const dryRun = ['restore', ...store.source, '--dry-run'];
  assert.equal((await runQuoll(dryRun)).code, 3);
  assert.match(await quoll([...dryRun, '--history', (await list())[0].replacedBy]), /Dry run/);
  // An automatic restore does not choose among histories either.
  const removal = ['archive', 'remove', ...store.source, '--history', lost.id];
  await restoresByItself(ensemble, numbers.length, removal);
  await ensemble.stopAll();
  await store.stop();
  ensemble.removeFiles();
  const counts = `${numbers.length} of ${writer.count} writes restored`;
  t.diagnostic(`${counts}, from ${lost.ranges.length} ranges`);
}

const STORES = { s3: s3Store, directory: directoryStore };
for (const name of chosenByArguments(Object.keys(STORES))) {
  test(`${name}: a restore after every volume is lost`, { timeout: 900_000 }, async (t) =>
    check(t, name, await STORES[name]()),
  );
}
removeOnSuccess(root);
