// Stock clients keep their sessions while a rate limit holds them, on a follower.
//
// Each program in held/ takes SERVER NAME SIZE..., asks for a timeout of 6 s, and creates an
// ephemeral. For each size it writes that many bytes, which puts its tenant in debt, then sends five
// writes at once and prints "answered" or "disconnected". At the end it prints "kept" or "expired".
import { deepEqual, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { projectRoot, scratchDirectory } from '../lib/builds.mjs';
import { outputOf } from '../lib/commands.mjs';
import { Ensemble } from '../lib/ensemble.mjs';
import { zookeeperClassPath } from '../lib/jars.mjs';
import { compileJava, javaCommand } from '../lib/java-peer.mjs';
import { chosenByArguments, removeOnSuccess, test } from '../lib/testing.mjs';
import { applyPolicy, memberOf } from './policy.mjs';

const RATE = 10;
/** Above the 4 s after which clients leave a silent server; then above two session timeouts. */
const HOLDS_SECONDS = [4.3, 13];
/** The C client sends no ping while it waits for a reply, so it reconnects. */
const SILENT = ['c'];
const source = (name) => join(projectRoot, 'test/tenants/held', name);
const directory = scratchDirectory('tenants-held');
removeOnSuccess(directory);

/** Each builds its program, and returns the command. */
const CLIENTS = {
  kazoo: async () => ['/usr/bin/python3', source('held.py')],
  async java() {
    const jars = await zookeeperClassPath('3.10.0');
    await compileJava([source('Held.java')], directory, jars);
    return [...javaCommand(`${directory}:${jars}`, {}), 'Held'];
  },
  async c() {
    const program = join(directory, 'c');
    const libraries = ['-lzookeeper_mt', '-lpthread'];
    await outputOf('gcc', ['-DTHREADED', '-o', program, source('held.c'), ...libraries]);
    return [program];
  },
  async go() {
    const program = join(directory, 'go');
    const cwd = join(projectRoot, 'test/interop/go');
    await outputOf('go', ['build', '-mod=readonly', '-o', program, source('held.go')], { cwd });
    return [program];
  },
};
const names = chosenByArguments(Object.keys(CLIENTS));

test('held clients keep their sessions', { timeout: 900_000, concurrency: true }, async (t) => {
  const ensemble = await Ensemble.create('tenants-held', { size: 3 });
  t.after(async () => {
    await ensemble.stopAll();
    ensemble.removeFiles();
  });
  const [commands] = await Promise.all([
    Promise.all(names.map((name) => CLIENTS[name]())),
    ensemble.startAll(),
  ]);
  const [follower] = await ensemble.followers();
  const tenants = names.map((name) => ({ name, members: [memberOf(name)], writesPerSecond: RATE }));
  await applyPolicy(ensemble.member(follower).dataDirectory, tenants);
  // The first write also spends the burst of one second.
  const sizes = HOLDS_SECONDS.map((seconds, i) => Math.round((seconds + 1 - i) * RATE) * 4_096);
  const check = async (name, [program, ...args]) => {
    const startedMs = performance.now();
    const server = `127.0.0.1:${ensemble.port(follower)}`;
    const output = await outputOf(program, [...args, server, name, ...sizes.map(String)]);
    const lines = output.split('\n').filter((line) => /^[a-z]+$/.test(line));
    // The first hold ends at about the time at which a silent client reconnects.
    if (SILENT.includes(name)) deepEqual(lines.slice(1), ['disconnected', 'kept']);
    else deepEqual(lines, ['answered', 'answered', 'kept']);
    const leastMs = SILENT.includes(name) ? 4_000 : 10_000;
    ok(performance.now() - startedMs > leastMs, 'the client was not held');
  };
  await Promise.all(names.map((name, i) => t.test(name, () => check(name, commands[i]))));
});
