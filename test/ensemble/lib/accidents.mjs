// Steps for the scenarios about copied and rolled-back data directories.
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { runQuoll } from '../../lib/commands.mjs';
import { eventually, waitFor, within } from '../../lib/waiting.mjs';
import { Connection } from '../../lib/wire.mjs';
import { dialOne } from './dial.mjs';

/** Several election timeouts: long enough for a quorum to form, if there is one. */
const electionsMs = 4000;
const answerMs = 1000;

/** Copies the data directory of a stopped server. Lock files are sockets, which `cp` skips. */
export function copyDirectory(from, to) {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true, filter: (path) => !basename(path).startsWith('lock-') });
}

/** Saves the data directory of a stopped server. The result rolls it back to that state. */
export function snapshot(member) {
  const saved = join(member.directory, 'snapshot');
  copyDirectory(member.dataDirectory, saved);
  return () => copyDirectory(saved, member.dataDirectory);
}

async function tryCreate(port, path) {
  const connection = await Connection.open(port, null, 0, 4000, answerMs).catch(() => null);
  if (connection === null) return false;
  const write = connection.create(path);
  const reply = await within('a reply', write, answerMs).catch(() => null);
  connection.drop();
  // NodeExists: an earlier attempt was decided, and its reply was lost.
  return reply?.err === 0 || reply?.err === -110;
}

/** Creates a znode through this server, and tries again until that is acknowledged. */
export function create(ensemble, id, path) {
  return eventually(
    `server ${id} creates ${path}`,
    () => tryCreate(ensemble.port(id), path),
    60_000,
    100,
  );
}

/** Once the servers listen, tries for a while to write through each. Returns a problem, or null. */
export async function expectNoWrite(ensemble, ids, extraMs = 0) {
  for (const id of ids) await ensemble.listening(id);
  const findWriter = async () => {
    for (const id of ids) {
      if (await tryCreate(ensemble.port(id), '/unexpected')) return `server ${id} accepted a write`;
    }
  };
  return (await waitFor(findWriter, electionsMs + extraMs, 100)) || null;
}

/** Runs `read` in a new session at this server, after a sync. */
function readAt(ensemble, id, read) {
  return eventually(`server ${id} answers a read`, async () => {
    const connection = await dialOne(ensemble, id);
    const result = connection.sync().then(() => read(connection));
    return result.catch(() => null).finally(() => connection.drop());
  });
}

export async function configAt(ensemble, id) {
  return (await readAt(ensemble, id, (reader) => reader.getData('/zookeeper/config'))).data;
}

/** Problems, unless every running server has the znodes in `present` and none in `absent`. */
export async function expectZnodes(ensemble, present, absent = []) {
  const problems = [];
  for (const id of ensemble.runningIds) {
    const { names } = await readAt(ensemble, id, (reader) => reader.getChildren('/'));
    const has = (path) => names.includes(path.slice(1));
    problems.push(...present.filter((path) => !has(path)).map((path) => `${id} lacks ${path}`));
    problems.push(...absent.filter(has).map((path) => `${id} has ${path}`));
  }
  return problems;
}

/** Kills another voter, so that a write needs this server's vote. */
export async function expectVote(ensemble, id) {
  const other = ensemble.ids.find((each) => each !== id);
  await ensemble.kill(other);
  const problem = await create(ensemble, id, `/vote-of-${id}`).then(() => null, String);
  await ensemble.start(other);
  return problem;
}

/** A server under repair serves clients a moment before its vote counts, so this waits for that. */
export async function expectVoteAfterRepair(ensemble, id) {
  const { address } = ensemble.member(ensemble.ids.find((each) => each !== id));
  const check = await runQuoll(['safe-to-stop', '--timeout', '60', '--server', address]);
  return check.code === 0 ? expectVote(ensemble, id) : check.stdout + check.stderr;
}
