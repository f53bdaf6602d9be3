import { deflateSync, gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { viewOf } from '../../../common/base/bytes.ts';
import { Op } from '../../../common/protocol/constants.ts';
import { sessionPassword } from '../../../common/protocol/session-password.ts';
import { CommandKind } from '../../../core/state/command.ts';
import { openingBody } from '../../../core/state/commands.test-helper.ts';
import { Harness } from '../../../core/state/harness.test-helper.ts';
import { adler32 } from './adler32.ts';
import { TransactionLogBuilder, writeFiles } from './history.test-helper.ts';
import {
  contents,
  DIRECTORY,
  read,
  readerOf,
  rowOf,
  sample,
  snappy,
} from './reader.test-helper.ts';

const hex = (zxid: number) => zxid.toString(16);
const LOG = 'log.100000001';

describe('reading a stopped ZooKeeper', () => {
  const history = sample();
  const zxids = history.entries.map(({ zxid }) => zxid);

  it('computes the checksum and session password that Java does', () => {
    expect(adler32(viewOf(Buffer.from('Wikipedia')), 0, 9)).toBe(0x11e60398);
    for (const bytes of [Buffer.alloc(100_000, 255), Buffer.alloc(100_003, history.log())]) {
      expect(adler32(viewOf(bytes), 0, bytes.length)).toBe(
        deflateSync(bytes).subarray(-4).readUInt32BE(),
      );
    }
    expect(Buffer.from(sessionPassword(0x01000011, 0x94de0000 | 0)).toString('hex')).toBe(
      '409287d7cdf6b3b11e0f594c5eacca0e',
    );
  });

  it('reports the servers of a reconfig, and keeps them out of the tree', async () => {
    const config = 'server.4=d:2888:3888:participant\nversion=200000006';
    const changed = sample();
    const zxid = changed.add(Op.reconfig, (record) => {
      record.ustring('/zookeeper/config');
      record.ustring(config);
      record.i32(-1);
    });
    // ZooKeeper's digest omits this znode.
    const [before, after] = changed.entries.slice(-2).map(({ bytes }) => bytes.slice(-8));
    expect(after).toEqual(before);
    const { znodes } = contents((await read(history.files())).state);
    for (const snapshotAt of [0, zxid]) {
      const data = await read(changed.files({ snapshotAt }));
      expect(data).toMatchObject({ zxid, verifiedZxid: zxid, config });
      expect(contents(data.state).znodes).toEqual(znodes);
    }
  });

  it('reads a log without a snapshot, and recounts quotas', async () => {
    const data = await read({
      [LOG]: history.log(),
      'log.300000001': Buffer.alloc(0),
      acceptedEpoch: Buffer.from('\ufeff7\r\n'),
    });
    expect(data).toMatchObject({
      zxid: history.zxid,
      verifiedZxid: history.zxid,
      currentEpoch: 2,
      acceptedEpoch: 7,
      sessions: 1,
      shortestSessionTimeoutMs: 4000,
      aclSchemes: ['ip', 'world'],
      warnings: [],
    });
    expect(contents(data.state).znodes).toEqual(
      expect.arrayContaining([
        '/a=third',
        '/a/lock=',
        expect.stringMatching(/zookeeper_stats=count=3,bytes=8/),
      ]),
    );
  });

  it('reaches the same state from every fuzzy snapshot', async () => {
    const expected = contents((await read(history.files())).state);
    for (const begun of zxids) {
      for (const ended of zxids.filter((zxid) => zxid >= begun)) {
        const { state } = await read({
          [LOG]: history.log(),
          [`snapshot.${hex(begun)}`]: history.snapshot(ended),
        });
        expect(contents(state)).toEqual(expected);
      }
    }
  });

  it.each([
    ['', (bytes: Uint8Array) => bytes],
    ['.gz', gzipSync],
    ['.snappy', snappy],
  ])('reads snapshot%s, and skips an unfinished one', async (extension, encode) => {
    const name = `snapshot.${hex(history.zxid)}${extension}`;
    const bytes = encode(history.snapshot());
    const whole = await read({ [name]: bytes });
    expect(whole.verifiedZxid).toBe(history.zxid);
    for (const length of [0, 10, bytes.length >> 1]) {
      const cut = { [name]: bytes.subarray(0, length) };
      const older = await read({ ...history.files(), ...cut });
      expect(contents(older.state)).toEqual(contents(whole.state));
      expect(older.warnings).toEqual([expect.stringContaining(name)]);
      await expect(read({ ...history.files({ upTo: 0x1_0000_0004 }), ...cut })).rejects.toThrow(
        `${name}, byte `,
      );
    }
  });

  it('reads records that are larger than its buffer, within the memory limit', async () => {
    const large = new TransactionLogBuilder();
    const snapshotAt = large.create('/a', 'x'.repeat(3_000_000));
    large.create('/b', 'y'.repeat(3_000_000));
    const files = large.files({ snapshotAt });
    expect((await read(files)).verifiedZxid).toBe(large.zxid);
    await expect(read(files, { maxTreeBytes: 2_000_000 })).rejects.toThrow('quoll.maxTreeBytes');
  });

  it('stops a decompression bomb at its first record', async () => {
    const bomb = gzipSync(
      Buffer.concat([history.snapshot().subarray(0, 16), Buffer.alloc(8_000_000)]),
    );
    await expect(read({ 'snapshot.5.gz': bomb })).rejects.toThrow(
      /byte \d{3}: znode already exists/,
    );
  });

  it('ignores a last entry that is torn at any byte', async () => {
    const log = history.log();
    for (let end = history.log(0, zxids.at(-2)).length; end < log.length; end++) {
      const data = await read({
        [LOG]: Buffer.concat([log.subarray(0, end), Buffer.alloc((end % 2) * 500)]),
      });
      expect(data.zxid).toBe(zxids.at(-2));
    }
  });

  it('reports the offset of an entry that is corrupt at any byte, or zeroed', async () => {
    const [from = 0, to = 0] = [-3, -2].map((i) => history.log(0, zxids.at(i)).length);
    for (let at = from; at <= to; at++) {
      const log = history.log();
      if (at < to) log[at] = Number(log[at]) ^ 0x10;
      else log.fill(0, from, to);
      await expect(read({ [LOG]: log })).rejects.toThrow(`${LOG}, byte ${from}:`);
    }
  });

  it('refuses a gap, a short log and a missing snapshot', async () => {
    const start = { [LOG]: history.log(0, zxids[2]) };
    await expect(read({ ...start, 'log.100000005': history.log(zxids[4]) })).rejects.toThrow(
      'log.100000005, byte 16: gap in the log: zxid 0x100000005 follows 0x100000003',
    );
    await expect(
      read({ ...start, 'snapshot.100000002': history.snapshot(zxids[5]) }),
    ).rejects.toThrow('the log ends at 0x100000003');
    await expect(read({ 'log.200000001': history.log(2 ** 33) })).rejects.toThrow(
      'there is no snapshot',
    );
  });

  it('does not replace the snapshot that starts an epoch by older data without proof', async () => {
    const cut = { 'snapshot.200000000': history.snapshot(2 ** 33).subarray(0, 200) };
    await expect(read(cut)).rejects.toThrow('older files cannot replace it');
    expect((await read({ ...history.files(), ...cut })).verifiedZxid).toBe(history.zxid);
  });

  it.each(['snapshot.100000009', 'snapshot.200000000', 'snapshot.200000000.gz'])(
    'ignores %s if the server stopped while a new leader sent it',
    async (name) => {
      const files = {
        ...history.files({ upTo: 0x1_0000_0004 }),
        [name]: name.endsWith('.gz')
          ? gzipSync(history.snapshot()).subarray(0, 100)
          : history.snapshot().subarray(0, 200),
      };
      await expect(read(files)).rejects.toThrow(name);
      expect(await read({ ...files, acceptedEpoch: Buffer.from('2') })).toMatchObject({
        zxid: 0x1_0000_0004,
        currentEpoch: 1,
      });
    },
  );

  it('refuses a digest mismatch unless told to ignore it', async () => {
    const other = new TransactionLogBuilder();
    other.create('/other');
    const files = { [LOG]: history.log(), 'snapshot.100000001': other.snapshot() };
    await expect(read(files)).rejects.toThrow(
      `${LOG}, byte 77: digest mismatch at zxid 0x100000002`,
    );
    expect((await read(files, { ignoreDigest: true })).warnings[0]).toContain('digest mismatch');
  });

  it('takes an ACL that the snapshot lacks from the log, or fails', async () => {
    const guarded = new TransactionLogBuilder();
    guarded.create('/secret', '', { acl: [{ perms: 1, scheme: 'ip', id: '10.0.0.1' }] });
    const bytes = Buffer.from(guarded.snapshot().subarray(0, -33));
    bytes.writeInt32BE(99, bytes.indexOf('/secret') + 15);
    bytes.writeUInt32BE(adler32(viewOf(bytes), 0, bytes.length - 13), bytes.length - 9);
    await expect(read({ 'snapshot.100000001': bytes })).rejects.toThrow('the ACL of "/secret"');
    const { state } = await read({ 'snapshot.0': bytes, [LOG]: guarded.log() });
    expect(state.acls.get(state.tree.acl(rowOf(state, '/secret'))).entries[0]?.id).toBe('10.0.0.1');
  });

  it('deletes ephemerals without a session, but keeps the TTL znodes of 3.5.3', async () => {
    const old = new TransactionLogBuilder();
    old.create('/orphan', '', { owner: { high: 5, low: 5 } });
    old.create('/ttl', '', { owner: { high: 1 << 31, low: 60_000 } });
    const { state, warnings } = await read(old.files({ snapshotAt: old.zxid }));
    expect([rowOf(state, '/orphan'), state.tree.ownerHigh(rowOf(state, '/ttl'))]).toEqual([
      0,
      0xff << 24,
    ]);
    expect(warnings).toEqual(['ephemeral znodes deleted for lack of a session: 1']);
  });

  it('never gives a new session the id of an imported one', async () => {
    const source = new TransactionLogBuilder();
    const imported = source.openSession(5000, 0x0100_0002);
    const { state } = await read(source.files());
    state.zxid = 2 * 2 ** 32;
    const body = openingBody(6000, Uint8Array.of(1));
    new Harness(state).command({ kind: CommandKind.openSession, ...imported, body });
    expect([...state.sessions.values()]).toMatchObject([
      { ...imported, timeoutMs: 5000 },
      { high: imported.high, low: 2, timeoutMs: 6000 },
    ]);
  });

  it('refuses session ids and epochs that Quoll cannot represent', async () => {
    const wide = new TransactionLogBuilder();
    wide.create('/lock', '', { owner: wide.openSession(5000, 0xff001234 | 0) });
    await expect(read(wide.files())).rejects.toThrow('server 255');
    expect(await read(wide.files(), { dropSessions: true })).toMatchObject({
      sessions: 0,
      znodes: 4,
    });
    await expect(read(new TransactionLogBuilder(2_050_000).files())).rejects.toThrow(
      'epoch 2050000 exceeds',
    );
  });
});

describe('following a live ZooKeeper', () => {
  it('reads a growing log once, across half-written entries and a new epoch', async () => {
    const history = sample();
    const { disk, reader } = await readerOf({ 'snapshot.0': history.snapshot(0) });
    const logs = { [LOG]: history.log(0, 2 ** 33), 'log.200000001': history.log(2 ** 33) };
    for (const [name, log] of Object.entries(logs)) {
      for (let end = 16; end < log.length + 37; end += 37) {
        await writeFiles(disk, DIRECTORY, { [name]: Buffer.concat([log.subarray(0, end)], 4096) });
        await reader.follow();
      }
    }
    expect((await reader.status()).zxid).toBe(history.zxid);
    const { state } = await reader.finish();
    expect(contents(state)).toEqual(
      contents((await read(history.files({ snapshotAt: history.zxid }))).state),
    );
    expect(reader.loads).toBe(1);
  });

  it.each(['truncation', 'snapshot'])(
    'forgets a proposal that a new leader drops by %s',
    async (way) => {
      const [deposed, elected] = [new TransactionLogBuilder(), new TransactionLogBuilder()];
      for (const history of [deposed, elected]) {
        history.hasDigests = false;
        history.create('/kept');
      }
      deposed.create('/dropped');
      const { disk, reader } = await readerOf(deposed.files());
      expect(await reader.follow()).toBe(deposed.zxid);
      elected.newEpoch();
      const sync =
        way === 'snapshot'
          ? { 'snapshot.200000000': elected.snapshot() }
          : { [LOG]: elected.log() };
      await writeFiles(disk, DIRECTORY, {
        ...sync,
        'log.200000001': elected.log(elected.create('/new')),
      });
      expect(contents((await reader.finish()).state)).toEqual(
        contents((await read(elected.files())).state),
      );
    },
  );
});
