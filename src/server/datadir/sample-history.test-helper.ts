/** A short history and its files, for tests that put one fault into them. */
import { viewOf } from '../../common/base/bytes.ts';
import { Writer } from '../../common/base/writer.ts';
import { SimDisk } from '../../common/io/memory/disk.ts';
import { NodeSecrets } from '../../common/io/node/crypto/secrets.ts';
import { EntryKind } from '../../core/paxos/entry.ts';
import { Harness, type Result, stateAt } from '../../core/state/harness.test-helper.ts';
import { StorageError } from '../storage/errors.ts';
import { writeAll } from '../storage/files.ts';
import { GENESIS_HASH } from '../storage/log/record.ts';
import {
  CHUNK_HEADER_BYTES,
  encodeChunkHeader,
  encodeSnapshotHeader,
  SnapshotFooterTotals,
} from '../storage/snapshots/snapshot-file.ts';
import { checksums, entriesBehind, joined, ManualClock } from '../storage/storage.test-helper.ts';
import type { LogEntry } from '../storage/types.ts';
import type { OfflineIo } from './offline.ts';
import { type RestoreOptions, restore } from './restore.ts';

export const CLUSTER_ID: Uint8Array = new Uint8Array(16).fill(0xc1);
export const IO: Omit<OfflineIo, 'disk'> = {
  checksums,
  secrets: new NodeSecrets(),
  clock: new ManualClock(),
};

/** An entry with one transaction, and the state after it. Its zxid is its slot. */
export interface Step extends LogEntry {
  readonly previousHash: Uint8Array;
  readonly zxid: number;
  readonly timeMs: number;
  readonly digestHigh: number;
  readonly digestLow: number;
  readonly slices: readonly Uint8Array[];
}

export type SampleHistory = (slot: number) => Step;

class RecordingHarness extends Harness {
  readonly steps: Step[] = [];

  override apply(command: Uint8Array): Result {
    const result = super.apply(command);
    const previous = this.steps.at(-1) ?? { slot: 0, hash: GENESIS_HASH };
    const batch = new Writer();
    batch.buffer(command);
    const [entry] = entriesBehind(previous, [batch.written()], EntryKind.batch) as [LogEntry];
    this.state.applied(entry.slot);
    const image = this.state.beginSnapshot();
    const slices: Uint8Array[] = [];
    for (let slice = image.next(65_536); slice !== null; slice = image.next(65_536))
      slices.push(slice.slice());
    image.end();
    const { zxid, timeMs, digestHigh, digestLow } = this.state;
    const state = { zxid, timeMs, digestHigh, digestLow, slices };
    this.steps.push({ ...entry, ...state, previousHash: previous.hash });
    this.timeMs += 1_000;
    return result;
  }
}

/** Slot 1 opens a session, and slots 2 to 9 create `/2` to `/9`. Slot N has the time N seconds. */
function historyWith(value: string): SampleHistory {
  const harness = new RecordingHarness(stateAt(1));
  const client = harness.open();
  for (let slot = 2; slot <= 9; slot++) client.create(`/${slot}`, value);
  return (slot) => harness.steps[slot - 1] as Step;
}

export const original: SampleHistory = historyWith('original');
/** A copy of the server that has run separately since slot 1. It has the same ids and zxids. */
export const clone: SampleHistory = historyWith('diverged');

export function stepsOf(history: SampleHistory, first: number, last: number): Step[] {
  return Array.from({ length: last - first + 1 }, (_, i) => history(first + i));
}

/** All its checksums are valid, whatever the slices hold. */
export function snapshotFile(step: Step): Uint8Array {
  const totals = new SnapshotFooterTotals(checksums);
  const chunks = step.slices.flatMap((slice) => {
    const header = new Uint8Array(CHUNK_HEADER_BYTES);
    totals.add(encodeChunkHeader(checksums, header, slice), slice.length);
    return [header, slice];
  });
  return joined([encodeSnapshotHeader(checksums, CLUSTER_ID, step), ...chunks, totals.footer()]);
}

/** A copy with one bit changed. A negative offset counts from the end. */
export function flipped(bytes: Uint8Array, at: number): Uint8Array {
  return bytes.with(at, (bytes.at(at) as number) ^ 0x10);
}

/** Renews the CRC of a header or footer, which is in its first four bytes and covers the others. */
export function withValidCrc(bytes: Uint8Array, from: number, length: number): Uint8Array {
  const part = bytes.subarray(from);
  viewOf(part).setUint32(0, checksums.crc32(part, 4, length, 0));
  return bytes;
}

export async function diskWith(files: Iterable<[string, Uint8Array]>): Promise<SimDisk> {
  const disk = new SimDisk();
  for (const [path, bytes] of files) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    const file = await disk.open(path, 'create');
    await writeAll(file, [bytes], 0);
    await file.close();
  }
  return disk;
}

/** `refused: MESSAGE`, or `zxid N` and the warnings. It marks znodes that are not the original. */
export async function restoreOutcome(disk: SimDisk, from: RestoreOptions['from']): Promise<string> {
  try {
    const { state, zxid, warnings } = await restore({ ...IO, disk, from, into: null });
    const tree = new Harness(state);
    const isOriginal = stepsOf(original, 2, 9).every(
      ({ slot }) => tree.data(`/${slot}`) === (slot <= zxid ? 'original' : undefined),
    );
    return [`zxid ${zxid}${isOriginal ? '' : ' with other data'}`, ...warnings].join('; ');
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    return `refused: ${error.message}`;
  }
}
