import type { Reader } from '../../../common/base/reader.ts';
import { Writer } from '../../../common/base/writer.ts';
import { Err, Op } from '../../../common/protocol/constants.ts';
import { MultiScanner } from '../../../common/protocol/multi-scanner.ts';
import { writeErrorResult, writeMultiEnd } from '../../../core/state/multi.ts';
import type { Caller } from '../caller.ts';
import { handleRequest } from '../dispatch/dispatch.ts';
import { noteRefusedFrame } from '../monitoring/large-message-hooks.ts';
import { summarizeFrame } from '../monitoring/request-summary.ts';

/** The results of a refused multi take 13 bytes each. */
const RESULTS_MAX = 1_000_000;
/** How much of the frame is kept: enough for the first paths of a request. */
const START_BYTES = 4_096;

/**
 * A frame above `jute.maxbuffer` from a client that uses Keeper's extensions. A multiRead is
 * collected, because it stands for reads that ZooKeeper would get one by one. Any other request is
 * skipped and refused, so that the client keeps its session.
 */
export class LargeFrame {
  /** The xid and the opcode. */
  readonly header: Uint8Array;
  private readonly body: Uint8Array | null;
  private readonly multi: MultiScanner | null;
  private readonly length: number;
  /** The first bytes from the opcode on, for the log. */
  private readonly start = new Writer();
  private missing: number;

  private constructor(header: Uint8Array, length: number, isKept: boolean) {
    this.header = header;
    this.length = length;
    this.start.i32(opcodeOf(header));
    this.missing = length - header.length;
    this.body = isKept ? new Uint8Array(this.missing) : null;
    this.multi = opcodeOf(header) === Op.multi ? new MultiScanner() : null;
  }

  /** Null if the frame must wait for memory. The connection must have no pending request. */
  static begin(caller: Caller, header: Uint8Array, length: number): LargeFrame | null {
    const { largeReads, limits } = caller.context;
    const isKept = opcodeOf(header) === Op.multiRead && length <= limits.memory.keeperRequestBytes;
    if (isKept && !largeReads.reserve(caller, length)) return null;
    return new LargeFrame(header, length, isKept);
  }

  get isComplete(): boolean {
    return this.missing === 0;
  }

  /** Takes the frame's part of `bytes[from, to)`, and returns where the rest begins. */
  take(bytes: Uint8Array, from: number, to: number): number {
    const end = Math.min(to, from + this.missing);
    this.body?.set(bytes.subarray(from, end), this.body.length - this.missing);
    this.multi?.take(bytes, from, end);
    this.start.raw(bytes, from, Math.min(end, from + START_BYTES - this.start.at));
    this.missing -= end - from;
    return end;
  }

  /** The reader spans `header`, and is at the xid. */
  handle(caller: Caller, reader: Reader): void {
    const { largeReads, limits, counters, refusalLog } = caller.context;
    if (this.body !== null) {
      largeReads.received(caller, this.body);
      handleRequest(caller, reader);
      // It was refused before it could run.
      if (caller.pending.count === 0) largeReads.drop(caller);
      return;
    }
    const start = this.start.written();
    const [code, limit, request] =
      opcodeOf(this.header) === Op.multiRead
        ? [
            'read-too-long' as const,
            limits.memory.keeperRequestBytes,
            summarizeFrame(start, this.length),
          ]
        : [
            'write-too-long' as const,
            limits.frameBytesMax,
            noteRefusedFrame(caller, start, this.length),
          ];
    counters.framesRefused++;
    refusalLog.note(code, caller.remoteAddress, { ...request, bytes: this.length, limit });
    this.refuse(caller, reader.i32());
  }

  /** ClickHouse reports a logical error if a multi fails without a result for each operation. */
  private refuse({ replies, context }: Caller, xid: number): void {
    const count = this.multi?.count ?? 0;
    if (count === 0 || count > RESULTS_MAX) {
      const code = this.multi === null ? Err.badArguments : Err.marshallingError;
      replies.header(xid, context.state.zxid, code);
      return;
    }
    const out = replies.begin();
    writeErrorResult(out, Err.badArguments);
    for (let i = 1; i < count; i++) writeErrorResult(out, Err.runtimeInconsistency);
    writeMultiEnd(out);
    replies.end(xid, context.state.zxid, Err.ok);
  }
}

function opcodeOf({ buffer, byteOffset, length }: Uint8Array): number {
  return new DataView(buffer, byteOffset).getInt32(length - 4);
}
