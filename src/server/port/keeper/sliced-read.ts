import {
  CONNECTION_BYTES_PER_TURN,
  KEEPER_ATOMIC_READ_BYTES_MAX,
} from '../../../common/base/limits.ts';
import { DecodeError, Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { writeMultiEnd } from '../../../core/state/multi.ts';
import type { ReadCaller } from '../../../core/state/state-reader.ts';
import type { Caller } from '../caller.ts';
import { sampleKeeperRead } from '../monitoring/read-sampling.ts';
import type { SlicedRead } from './large-reads.ts';
import { ReadBatchExecutor } from './read-batch-executor.ts';
import { decodeReads, type Read } from './read-request.ts';

/**
 * A read that `LargeReadScheduler` runs. Its parts see successive states of the tree, as they would
 * if the client had pipelined them to ZooKeeper.
 *
 * Two kinds run in one slice instead. The event of a watch must not precede the reply that set it.
 * And ClickHouse sends the listings that ZooKeeper lacks where it relies on one consistent state.
 */
export class KeeperSlicedRead implements SlicedRead {
  replyBytes = 0;
  private readonly caller: Caller;
  /** An auth packet that arrived after the request must not change what it may read. */
  private readonly readCaller: ReadCaller;
  private readonly xid: number;
  private readonly opcode: number;
  private readonly body: Uint8Array;
  private reads: Iterator<Read, void>;
  private chunks: Uint8Array[] = [];
  private isAtomic = false;
  private largest: ReadBatchExecutor['largest'] = null;

  constructor(caller: Caller, xid: number, opcode: number, body: Uint8Array) {
    this.caller = caller;
    const { identities, flags, context } = caller;
    const use = caller.openUse();
    this.readCaller = {
      identities,
      flags,
      readTraffic: caller.readTraffic,
      openUse: () => use,
      // The policy may change between two slices.
      get tenant() {
        return context.state.policy?.tenantOf(identities) ?? null;
      },
      refused: (refusal) => caller.refused(refusal),
    };
    this.xid = xid;
    this.opcode = opcode;
    this.body = body;
    this.reads = decodeReads(new Reader(body), opcode);
  }

  get sliceBytes(): number {
    return this.isAtomic ? this.sliceBytesMax : CONNECTION_BYTES_PER_TURN;
  }

  private get sliceBytesMax(): number {
    const { keeperReplyBytes } = this.caller.context.limits.memory;
    return Math.min(KEEPER_ATOMIC_READ_BYTES_MAX, keeperReplyBytes - this.replyBytes);
  }

  step(onSent: () => void): boolean {
    const { caller } = this;
    const code = this.runSlice();
    if (code === null) return false;
    // Setting a watch may send earlier events, which close a slow client.
    if (caller.phase !== 'closed') caller.pending.pop();
    caller.replies.begin();
    if (code === Err.ok) caller.replies.output.shareReserved(this.chunks, onSent);
    else onSent();
    const bodyBytes = code === Err.ok ? this.replyBytes : 0;
    caller.replies.endShared(this.xid, caller.context.state.zxid, code, bodyBytes);
    sampleKeeperRead(caller, this.largest?.path ?? null, this.body.length);
    return true;
  }

  /** Returns the error code of the reply, or null if more slices follow. */
  private runSlice(): number | null {
    const out = new Writer(CONNECTION_BYTES_PER_TURN);
    const batch = new ReadBatchExecutor(this.caller, this.readCaller, out, this.sliceBytesMax);
    batch.largest = this.largest;
    try {
      for (let next = this.reads.next(); !next.done; next = this.reads.next()) {
        if (!this.isAtomic && needsOneState(next.value)) return this.restartAtomically();
        const code = batch.add(next.value, this.opcode);
        this.largest = batch.largest;
        if (batch.listings.isOverLimit) this.logTooLarge();
        if (code !== Err.ok) return code;
        if (this.isAtomic || batch.listings.spentBytes < CONNECTION_BYTES_PER_TURN) continue;
        this.keep(out);
        return null;
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return Err.marshallingError;
    }
    if (this.opcode === Op.multiRead) writeMultiEnd(out);
    this.keep(out);
    return batch.setWatches();
  }

  private restartAtomically(): null {
    this.isAtomic = true;
    this.chunks = [];
    this.replyBytes = 0;
    this.reads = decodeReads(new Reader(this.body), this.opcode);
    return null;
  }

  /** A small slice is copied, to free the unused part of its buffer. */
  private keep(out: Writer): void {
    const isSmall = out.at <= 4 * CONNECTION_BYTES_PER_TURN;
    this.chunks.push(isSmall ? out.bytes.slice(0, out.at) : out.written());
    this.replyBytes += out.at;
  }

  private logTooLarge(): void {
    const { context, remoteAddress } = this.caller;
    const limit = this.isAtomic ? this.sliceBytesMax : context.limits.memory.keeperReplyBytes;
    context.refusalLog.note('read-too-large', remoteAddress, { limit });
  }
}

function needsOneState({ watch, opcode }: Read): boolean {
  return watch || opcode === Op.listWithData || opcode === Op.listRecursive;
}
