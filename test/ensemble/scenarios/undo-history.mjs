// A subtree is deleted while Pinot keeps rewriting large values beside many small znodes. Then each
// server misses more than 45 MiB in a rolling restart. Any of them must still undo the delete.
import { connect } from '../../../dist/client.js';
import { runQuoll } from '../../lib/commands.mjs';
import { withEnsemble } from '../lib/scenario.mjs';

const SEGMENTS = 3_000;
const TABLES = 9;
/** About 54 MB. */
const STEPS_PER_ROUND = 54;
/** Frequent snapshots stand in for a longer run. The default history needs a fifth of the disk. */
const settings = { snapSizeLimitInKb: 16_384, 'quoll.undoBytes': '8g' };

export async function run(context) {
  const { report, binary } = context;
  await withEnsemble(context, 'undo-history', { size: 3, settings }, async (ensemble) => {
    const withClient = async (work) => {
      const servers = ensemble.runningIds.map((id) => ensemble.member(id).address).join(',');
      const client = await connect(servers, { sessionTimeoutMs: 30_000, requestTimeoutMs: 60_000 });
      return work(client).finally(() => client.close());
    };
    const quoll = (...args) => runQuoll([...args, '--server', ensemble.connectString], { binary });
    const zxid = await withClient(prepare);
    for (const [round, id] of ensemble.ids.entries()) {
      await ensemble.kill(id, 'SIGTERM');
      await ensemble.leader();
      await withClient((client) => commitSegments(client, round * STEPS_PER_ROUND));
      await ensemble.start(id);
      const client = await connect(ensemble.member(id).address, { requestTimeoutMs: 60_000 });
      await client.sync('/').finally(() => client.close());
    }

    const { members } = JSON.parse((await quoll('status', '--json')).stdout);
    report.check(
      'quoll status reports the history of each server',
      members.map(({ id, historyMs }) => (historyMs > 0 ? null : `server ${id}: ${historyMs}`)),
    );
    for (const id of ensemble.ids) {
      const from = ensemble.member(id).dataDirectory;
      const { stderr } = await quoll('undo', '/app', '--from', from, '--until', zxid, '--yes');
      const isBack = await withClient(async (client) => {
        await client.sync('/');
        if ((await client.exists('/app/config')) === null) return false;
        await client.deleteRecursive('/app');
        return true;
      });
      report.check(`server ${id} undoes a delete from before the restarts`, [
        isBack ? null : stderr,
      ]);
    }
  });
}

/** Builds the tree and deletes /app. Returns the last zxid before that. */
async function prepare(client) {
  for (const path of ['/segments', '/ideal', '/external']) await client.create(path);
  for (let table = 0; table < TABLES; table++) {
    for (const kind of ['ideal', 'external']) await client.create(`/${kind}/${table}`);
  }
  const create = (_, n) => client.create(`/segments/${n}`, Buffer.alloc(700));
  await Promise.all(Array.from({ length: SEGMENTS }, create));
  await client.createRecursive('/app/config', 'precious');
  const { mzxid } = await client.exists('/app/config');
  await client.deleteRecursive('/app');
  return `0x${mzxid.toString(16)}`;
}

/** Each step adds a segment, and rewrites its table's two values of 100 to 900 kB. */
async function commitSegments(client, firstStep) {
  for (let step = firstStep; step < firstStep + STEPS_PER_ROUND; step++) {
    const table = step % TABLES;
    const state = Buffer.alloc(100_000 * (table + 1), step);
    await client.create(`/segments/${SEGMENTS + step}`, Buffer.alloc(700));
    for (const kind of ['ideal', 'external']) await client.setData(`/${kind}/${table}`, state);
    await client.delete(`/segments/${step}`);
  }
}
