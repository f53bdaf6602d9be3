import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { DecodeError } from '../../../common/base/reader.ts';
import { silentLogger } from '../../../common/io/logger.ts';
import { SimClock } from '../../../common/io/memory/clock.ts';
import { SimDisk } from '../../../common/io/memory/disk.ts';
import { NodeChecksums } from '../../../common/io/node/checksums.ts';
import { NodeSecrets } from '../../../common/io/node/crypto/secrets.ts';
import type { State } from '../../../core/state/state.ts';
import { nextInPreorder } from '../../../core/state/tree/preorder.ts';
import type { StagedState } from '../../datadir/seed.ts';
import { SnapshotLoader } from '../../datadir/snapshot-loader.ts';
import { writeFiles } from '../../datadir/zookeeper/history.test-helper.ts';
import {
  contents,
  DIRECTORY,
  type Files,
  read,
  readerOf,
  sample,
} from '../../datadir/zookeeper/reader.test-helper.ts';
import type { TransactionReplayer } from '../../datadir/zookeeper/replay.ts';
import { isTrailerMarker } from '../../datadir/zookeeper/trailer.ts';
import { readSnapshotInfo } from '../../storage/snapshots/snapshot-file.ts';
import { readSlices } from '../../storage/snapshots/snapshot-reader.ts';
import { TakeOverSnapshotStager } from './stage.ts';

const [checksums, secrets] = [new NodeChecksums(), new NodeSecrets()];
const STORED = new URL('testdata/trailer-1.qsnap.gz', import.meta.url);

const history = sample();
const owner = history.openSession();
history.createAll(['/a/z', '/y', '/a/c/x', '/a/w'], { owner });
history.create('/a/b', '', { owner });
const zxids = history.entries.map(({ zxid }) => zxid);

async function preload(files: Files) {
  const { disk, reader } = await readerOf(files);
  await disk.makeDirectory('/zk/quoll');
  const io = { disk, checksums, secrets, clock: new SimClock(), logger: silentLogger };
  const stage = new TakeOverSnapshotStager(io, '/zk');
  await reader.follow();
  const replay = reader.replay as TransactionReplayer;
  await stage.write(replay);
  return {
    stage,
    replay,
    follow: async (later: Files) => {
      await writeFiles(disk, DIRECTORY, later);
      await reader.follow();
    },
    create: () => stage.create({ lastZxid: replay.zxid, firstZxid: replay.zxid, genesis: null }, 0),
    seal: async ({ file, hash }: StagedState) =>
      disk.contentOf(await file.seal(new Uint8Array(16), { slot: 1, zxid: 0, hash })),
  };
}

async function slicesOf(snapshot: Uint8Array): Promise<Uint8Array[]> {
  const disk = new SimDisk();
  await writeFiles(disk, '/d', { snapshot });
  const file = await disk.open('/d/snapshot', 'read');
  const { bytes, footer } = await readSnapshotInfo(file, checksums, null);
  const slices = [];
  for await (const slice of readSlices(file, checksums, bytes, footer, true)) slices.push(slice);
  return slices;
}

function loaderOf(slices: Uint8Array[]): SnapshotLoader {
  const loader = new SnapshotLoader({ seed: [5, 6] }, secrets);
  for (const slice of slices) loader.accept(slice);
  return loader;
}

async function load(snapshot: Uint8Array): Promise<State> {
  return loaderOf(await slicesOf(snapshot)).finish();
}

function withOrder(state: State) {
  const { tree, sessions } = state;
  const rows = [];
  for (let row = tree.root; row !== 0; row = nextInPreorder(tree, row, tree.root)) rows.push(row);
  const list = sessions.get(owner.high, owner.low)?.list ?? 0;
  for (let row = tree.listFirst(list); row !== 0; row = tree.listNext(row)) rows.push(row);
  return { ...contents(state), order: rows.map((row) => tree.pathString(row)) };
}

describe('a staged snapshot', () => {
  it('has one content and order, whichever files it starts from', async () => {
    const winner = await preload(history.files({ upTo: 2 ** 32 + 4 }));
    await winner.follow(history.files());
    const created = await winner.create();
    expect(contents(created.state)).toEqual(contents((await read(history.files())).state));
    const expected = withOrder(created.state);
    // Written by the first version of the format; never regenerate it.
    expect(withOrder(await load(gunzipSync(readFileSync(STORED))))).toEqual(expected);
    for (const upTo of zxids.slice(3)) {
      for (const snapshotAt of [0, upTo]) {
        const peer = await preload(history.files({ snapshotAt, upTo }));
        const adopted = (await peer.stage.adopt(created.handoff)) as StagedState;
        expect(withOrder(adopted.state)).toEqual(expected);
        expect(withOrder(await load(await peer.seal(adopted)))).toEqual(expected);
      }
    }
  });

  it('keeps the transactions for its peers when it is rewritten', async () => {
    const early = history.files({ upTo: 2 ** 32 + 4 });
    const winner = await preload(early);
    await winner.follow(history.files({ upTo: history.zxid - 3 }));
    await winner.stage.flush();
    expect(winner.stage.trailerShare).toBeGreaterThan(0);
    await winner.follow(history.files({ upTo: history.zxid - 2 }));
    await winner.stage.write(winner.replay);
    expect(winner.stage.trailerShare).toBe(0);
    await winner.follow(history.files());
    const created = await winner.create();
    expect(withOrder(await load(await winner.seal(created)))).toEqual(withOrder(created.state));
    expect(await (await preload(early)).stage.adopt(created.handoff)).toHaveProperty('state');
  });

  it('refuses a handoff after a gap, a truncated one, and another quota', async () => {
    const [ours, theirs] = [sample(), sample()];
    ours.setData('/zookeeper/quota/a/zookeeper_limits', 'count=1,bytes=-1');
    theirs.setData('/zookeeper/quota/a/zookeeper_limits', 'count=2,bytes=-1');
    const winner = await preload(ours.files({ upTo: ours.zxid - 1 }));
    await winner.follow(ours.files());
    const { handoff } = await winner.create();
    const adopt = async (files: Files, bytes = handoff) =>
      (await preload(files)).stage.adopt(bytes);
    expect(await adopt(ours.files({ upTo: ours.zxid - 2 }))).toContain('gap in the log');
    expect(await adopt(theirs.files())).toBe('state fingerprint mismatch');
    for (let length = 0; length < handoff.length; length += 19)
      expect(await adopt(ours.files(), handoff.subarray(0, length))).toBeTypeOf('string');
  });
});

describe('a trailer', async () => {
  const slices = await slicesOf(gunzipSync(readFileSync(STORED)));
  const base = slices.slice(0, slices.findIndex(isTrailerMarker) + 1);
  const trailer = Buffer.concat(slices.slice(base.length));

  it.each([1, 7, 100])('loads from slices of %i bytes', (size) => {
    const loader = loaderOf(base);
    for (let at = 0; at < trailer.length; at += size)
      loader.accept(trailer.subarray(at, at + size));
    expect(withOrder(loader.finish())).toEqual(withOrder(loaderOf(slices).finish()));
  });

  it('is decoded as its slices arrive', () => {
    const loader = loaderOf(slices.slice(0, -1));
    expect(() => loader.accept(Uint8Array.of(0, 0, 0, 1, 0))).toThrow(DecodeError);
  });

  it('is refused if it is newer, truncated or followed by more bytes', () => {
    const finish = (bytes: Uint8Array) => () => loaderOf([...base, bytes]).finish();
    expect(finish(trailer.with(3, 2))).toThrow('unsupported snapshot trailer format 2');
    expect(finish(Uint8Array.of(...trailer, 0))).toThrow(DecodeError);
    for (let length = 0; length < trailer.length; length += 23)
      expect(finish(trailer.subarray(0, length))).toThrow(DecodeError);
  });
});
