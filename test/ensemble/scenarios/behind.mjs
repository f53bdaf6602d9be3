// A follower that was away so long that the others have cut their logs: it comes back by a snapshot
// of theirs, and goes on.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fourLetterWord } from '../../lib/servers.mjs';
import { Connection } from '../../lib/wire.mjs';
import { withCrowd } from '../lib/scenario.mjs';

const bulkBytes = 500_000;
/** The leader also keeps the last 16 MB in memory, and serves from there what its log has lost. */
const writesMin = Math.ceil(20_000_000 / bulkBytes);
const writesMax = 400;

/** Small, so that snapshots are written and logs are cut while the follower is away. */
const settings = { snapCount: 1000, snapSizeLimitInKb: 512, preAllocSize: 256 };

export async function run(context) {
  const options = {
    settings: { ...settings, 'autopurge.snapRetainCount': 3, 'quoll.undoBytes': 0 },
  };
  await withCrowd(context, 'behind', options, async (scenario) => {
    const { ensemble, random, crowd, report } = scenario;
    const [victim] = [random.pick(await ensemble.followers())];
    await scenario.fault(`follower ${victim} is away while logs are cut`, {
      strike: async () => {
        await ensemble.kill(victim);
        const others = ensemble.ids.filter((id) => id !== victim);
        // Servers number their files each for itself: only its own tell what a server has cut.
        const last = new Map(others.map((id) => [id, Math.max(...segmentsOf(ensemble, id))]));
        const isCut = () =>
          others.every((id) => Math.min(...segmentsOf(ensemble, id)) > last.get(id));
        await writeUntil(isCut, ensemble.port(others[0]));
      },
      mend: () => ensemble.start(victim),
      untouched: ensemble.ids.filter((id) => id !== victim),
    });
    const trees = await Promise.all(ensemble.ids.map((id) => crowd.tree('/load', id)));
    const texts = trees.map((tree) => textOf(tree));
    report.check('all servers show the same tree', [
      texts.every((text) => text === texts[0]) ? null : 'they do not',
    ]);
    // Its first start, its second from its own disk, and a life that begins with the snapshot.
    const lives = ensemble.member(victim).log.split('"msg":"recovered"').length - 1;
    report.check('it took a snapshot over', [
      lives >= 3 ? null : `it has recovered ${lives} times, should be 3`,
    ]);
    const answers = await Promise.all(
      ensemble.ids.map((id) => fourLetterWord(ensemble.port(id), 'mntr')),
    );
    const isCounted = answers.some((text) => /^zk_snap_count\t[1-9]/m.test(text));
    report.check('mntr counts the transfer', [isCounted ? null : 'zk_snap_count is 0']);
  });
}

/** Numbers of the files of a server's log. */
function segmentsOf(ensemble, id) {
  const names = readdirSync(join(ensemble.member(id).dataDirectory, 'quoll/log'));
  return names.filter((name) => name.endsWith('.qlog')).map((name) => Number.parseInt(name, 16));
}

/** Long writes, because a file of the log is cut off as a whole. */
async function writeUntil(isEnough, port) {
  const connection = await Connection.open(port);
  const path = '/bulk';
  await connection.create(path);
  const write = { kind: 'set', path, data: 'bulk '.repeat(bulkBytes / 5), version: -1 };
  for (let count = 0; count < writesMin || !isEnough(); count += 1) {
    if (count === writesMax) throw new Error(`no log is cut after ${count} writes of 500 kB`);
    await connection.write(write);
  }
  await connection.closeSession();
}

function textOf(tree) {
  const rows = [...tree].map(([path, { data, stat }]) => `${path} ${data} ${stat.mzxid}`);
  return rows.toSorted().join('\n');
}
