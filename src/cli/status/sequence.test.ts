import { expect, it, onTestFinished } from 'vitest';
import { newDirectory, TestRun } from '../../../test/kit/running-server.test-helper.ts';
import { NodeDisk } from '../../common/io/node/disk.ts';
import { Op } from '../../common/protocol/constants.ts';
import { encodeAcl } from '../../core/state/acl.ts';
import { connect } from '../../entry/client.ts';
import {
  TransactionLogBuilder,
  writeFiles,
} from '../../server/datadir/zookeeper/history.test-helper.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const COUNTER = 2_000_000_000;

/** ZooKeeper's log records the parent's counter with each create. */
async function importBusyParent(): Promise<string> {
  const history = new TransactionLogBuilder();
  history.create('/queue');
  history.add(Op.create, (record) => {
    record.ustring('/queue/job');
    record.ustring('');
    record.raw(encodeAcl([{ perms: 31, scheme: 'world', id: 'anyone' }]));
    record.bool(false);
    record.i32(COUNTER);
  });
  const directory = newDirectory();
  await writeFiles(new NodeDisk(), `${directory}/zk/version-2`, history.files());
  const imported = await runWithStdio(['import', `${directory}/zk`, '--into', `${directory}/data`]);
  expect(imported).toMatchObject({ code: 0 });
  return directory;
}

it('warns of a sequence counter from a snapshot, until its znode is deleted', async () => {
  const directory = await importBusyParent();
  const run = await TestRun.start(['4lw.commands.whitelist=*'], { directory });
  onTestFinished(() => run.end());
  const server = `127.0.0.1:${run.server.port}`;
  const status = async () => (await runWithStdio(['status', '--server', server])).out;
  expect(await status()).toContain(
    'warning: a znode is running out of sequence numbers (147483647 left)',
  );
  expect(await status()).toContain('\n  More: quoll explain sequence-near-end\n');
  const zk = await connect(server);
  onTestFinished(() => zk.close());
  await zk.create('/queue/next', '');
  expect(await run.figure('quoll_sequence_counter_max')).toBe(COUNTER + 1);
  for (const path of ['/queue/job', '/queue/next', '/queue']) await zk.delete(path);
  expect(await status()).not.toContain('sequence');
});
