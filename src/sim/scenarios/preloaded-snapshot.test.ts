import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { beforeAll, describe, expect, it } from 'vitest';
import { Op, Perm } from '../../common/protocol/constants.ts';
import { encodeAcl } from '../../core/state/acl.ts';
import type { State } from '../../core/state/state.ts';
import { loadStopped, rescue } from '../../server/datadir/rescue.ts';
import { restore } from '../../server/datadir/restore.ts';
import { exportZooKeeper } from '../../server/datadir/zookeeper/export.ts';
import { writeFiles } from '../../server/datadir/zookeeper/history.test-helper.ts';
import { contents, read, sample } from '../../server/datadir/zookeeper/reader.test-helper.ts';
import { TRAILER_MARKER } from '../../server/datadir/zookeeper/trailer.ts';
import { Migration } from './migration.test-helper.ts';

/** Written by the first version of the format; never regenerate it. */
const STORED = new URL('testdata/trailer-1-ensemble.qsnap.gz', import.meta.url);
const ACL = encodeAcl([{ perms: Perm.read, scheme: 'world', id: 'anyone' }]);

const history = sample();
for (const [type, path] of [
  [Op.createContainer, '/a/container'],
  [Op.createTTL, '/a/ttl'],
] as const) {
  history.add(type, (record) => {
    record.ustring(path);
    record.ustring('');
    record.raw(ACL);
    record.i32(-1);
    if (type === Op.createTTL) record.i64(2 ** 39);
  });
}
history.add(Op.setACL, (record) => {
  record.ustring('/a/c');
  record.raw(ACL);
  record.i32(1);
});
history.add(Op.error, (record) => record.i32(-101));
history.create('/a/orphan', '', { owner: { high: 1, low: 1 } });

const PERSISTENT = ['/a/c=abc', '/a/container=', '/a/ttl=', '/a=third'];
const ALL = [...PERSISTENT, '/a/lock='].sort();
const znodesOf = ({ state }: { state: State }) =>
  contents(state).znodes.filter((znode) => znode.startsWith('/a'));

describe('the first snapshot of a preloaded ensemble', () => {
  const migration = new Migration({ lines: ['quoll.takeOver=preload'] });
  const [server] = migration.servers;
  const from = { dataDir: '/data' };
  const io = () => migration.io(server);
  const newest = (part: string) =>
    server.disk.paths().findLast((path) => path.includes(part)) ?? '';

  beforeAll(async () => {
    const early = history.files({ upTo: 2 ** 32 + 4 });
    await migration.install(early, early, early);
    await migration.preload();
    await migration.install(null, history.files(), history.files());
    await migration.cutOver();
    await migration.children('/a');
    server.powerOff();
    const snapshot = Buffer.from(server.disk.contentOf(newest('.qsnap')));
    expect(snapshot.includes(Buffer.from(TRAILER_MARKER))).toBe(true);
  });

  it('is restored from the directory, as a backup, and in format 1', async () => {
    await writeFiles(io().disk, '/backups', { old: gunzipSync(readFileSync(STORED)) });
    for (const source of [from, { file: newest('.qsnap') }, { file: '/backups/old' }])
      expect(znodesOf(await restore({ ...io(), from: source, into: null }))).toEqual(PERSISTENT);
  });

  it('is rescued', async () => {
    await rescue({ ...io(), from, into: '/rescued' });
    expect(znodesOf(await loadStopped(io(), { dataDir: '/rescued' }))).toEqual(ALL);
  });

  it('is exported', async () => {
    const { zxid } = await exportZooKeeper({ ...io(), from, into: '/out', fence: false });
    const name = `snapshot.${zxid.toString(16)}`;
    const files = { [name]: server.disk.contentOf(`/out/version-2/${name}`) };
    expect(znodesOf(await read(files))).toEqual(ALL);
  });
});
