import type { Reader } from '../../base/reader.ts';
import { utf8Decode } from '../../base/utf8.ts';
import { sleep } from '../../io/clock.ts';
import { Op } from '../../protocol/constants.ts';
import { traitsOf } from '../../protocol/traits.ts';
import type { Connection } from '../../server/connection.ts';
import type { ServerContext } from '../../server/context.ts';
import { type LoadFigures, noLoad } from './report.ts';

const WINDOW_MS = 1_000;
/** The sampling rate halves after this many samples, so cost grows with the log of the load. */
const SAMPLES_PER_RATE = 256;
const PATH_BYTES_MAX = 1_024;
const MULTI_HEADER_BYTES = 9;
/** The length, xid and opcode before a request's body. */
const HEADER_BYTES = 12;

/** A request that stands for `weight` of its kind. */
export interface RequestSample {
  readonly caller: Connection;
  readonly path: string;
  readonly isRead: boolean;
  readonly weight: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

/** One second of a server's requests: exact totals by connection, and samples of their paths. */
export interface SampleWindow {
  readonly totals: Map<Connection, LoadFigures>;
  readonly samples: RequestSample[];
}

/** Requests cost nothing extra outside a window. */
export async function sampleRequests(context: ServerContext): Promise<SampleWindow> {
  const { clock } = context.replica;
  const totals = new Map<Connection, LoadFigures>();
  const samples: RequestSample[] = [];
  for (const one of context.connections) totals.set(one, { ...noLoad(), bytesOut: -one.sentBytes });
  let count = 0;
  let weight = 1;
  let skip = 0;
  context.onRequest = (opcode, reader, from) => {
    // Every caller is a connection.
    const caller = from as Connection;
    const traits = traitsOf(opcode);
    let total = totals.get(caller);
    if (total === undefined) {
      total = noLoad();
      totals.set(caller, total);
    }
    const bytesIn = HEADER_BYTES + reader.remaining;
    total.bytesIn += bytesIn;
    if (traits?.kind === 'write') total.writes++;
    else if (traits?.kind !== 'auth' && opcode !== Op.ping) total.reads++;
    if (skip-- > 0) return;
    const path = traits?.access === 'acl' && opcode !== Op.reconfig && peekPath(opcode, reader);
    if (path) {
      const row = opcode === Op.getData ? context.state.find(path, 0, path.length) : 0;
      const bytesOut = row === 0 ? 0 : Math.max(context.state.tree.dataLength(row), 0);
      const text = utf8Decode(path, 0, path.length);
      const isRead = traits?.kind === 'read';
      samples.push({ caller, path: text, isRead, weight, bytesIn, bytesOut });
    }
    if (++count % SAMPLES_PER_RATE === 0) weight *= 2;
    // A fixed stride could fall in step with a client's loop.
    skip = Math.floor(Math.random() * (2 * weight - 1));
  };
  await sleep(clock, WINDOW_MS);
  context.onRequest = null;
  for (const [caller, total] of totals) total.bytesOut += caller.sentBytes;
  return { totals, samples };
}

/** A multi counts for its first path. The request has not been validated yet. */
function peekPath(opcode: number, { bytes, view, at, end }: Reader): Uint8Array | null {
  const from = at + 4 + (opcode === Op.multi || opcode === Op.multiRead ? MULTI_HEADER_BYTES : 0);
  const length = from > end ? 0 : view.getInt32(from - 4);
  if (length <= 0 || length > PATH_BYTES_MAX || from + length > end) return null;
  return bytes.subarray(from, from + length);
}
