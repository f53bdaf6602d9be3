// The file in which an unfinished `quoll undo` keeps its source.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { runQuoll } from '../lib/commands.mjs';
import { Connection } from '../lib/wire.mjs';
import { populate, syncedTree } from './tree.mjs';

export const undoneRoot = '/undone';
const hashOf = (data) => data && createHash('sha256').update(data).digest('hex');

/** An undo restores no ephemeral znode, and gives the others new zxids and times. */
export async function undoneContents(port) {
  return Object.entries(await syncedTree(port, undoneRoot))
    .filter(([path]) => !path.endsWith('/ephemeral'))
    .map(([path, { data, acl }]) => ({ path, data: hashOf(data), acl }));
}

/** Deletes a subtree and undoes that. Returns the undo's file, and what the subtree held. */
export async function recordUndo({ binary }, port, dataDirectory) {
  const TMPDIR = `${dataDirectory}.tmp`;
  const saved = join(TMPDIR, `quoll-undo-${process.geteuid()}`);
  mkdirSync(saved, { recursive: true, mode: 0o700 });
  const connection = ['--server', `127.0.0.1:${port}`, '--auth', 'digest:super:admin'];
  async function run(...args) {
    const { code, stderr } = await runQuoll([...args, ...connection], { binary, env: { TMPDIR } });
    assert.equal(code, 0, stderr);
  }
  await populate(port, undoneRoot);
  // Only an undo that needs several writes saves its source.
  const client = await Connection.open(port);
  for (const name of 'abc')
    await client.create(`${undoneRoot}/${name}`, { data: name.repeat(500_000) });
  await client.closeSession();
  const contents = await undoneContents(port);
  const { czxid } = (await syncedTree(port))[`${undoneRoot}/c`];
  await run('rm', '-r', undoneRoot);

  const until = `0x${czxid.toString(16)}`;
  let hasEnded = false;
  const undo = run('undo', undoneRoot, '--from', dataDirectory, '--until', until, '--yes');
  const ended = undo.finally(() => (hasEnded = true));
  // The command removes the file when it has finished.
  for (; !hasEnded; await setImmediate()) {
    const name = readdirSync(saved).find((one) => one.endsWith('.undo'));
    if (name === undefined) continue;
    const file = readFileSync(join(saved, name));
    await ended;
    assert.deepEqual(await undoneContents(port), contents);
    return { file, contents };
  }
  await ended;
  throw new Error('the undo ended before its file was read; record again');
}
