import { setTimeout } from 'node:timers/promises';
import * as z from 'zod';
import type { Reader } from '../../../base/reader.ts';
import { utf8Decode } from '../../../base/utf8.ts';
import { Op } from '../../../protocol/constants.ts';
import { traitsOf } from '../../../protocol/traits.ts';
import type { ServerContext } from '../../../server/context.ts';
import type { Busiest } from '../api-types.ts';
import { TreeView } from '../tree-view.ts';
import { type Route, route } from './route.ts';

const WINDOW_MS = 1_000;
const SHOWN = 20;
/** The sampling rate halves after this many samples, so cost grows with the log of the load. */
const SAMPLES_PER_RATE = 256;
const PATH_BYTES_MAX = 1_024;
const MULTI_HEADER_BYTES = 9;

type Rate = Busiest['items'][number];

/** Concurrent callers share a window. */
const windows = new WeakMap<ServerContext, Promise<Rate[]>>();
const rate = z.object({
  path: z.string(),
  readsPerSecond: z.number(),
  writesPerSecond: z.number(),
});

export const BUSIEST_ROUTE: Route = route(
  {
    method: 'GET',
    path: '/busiest',
    summary: 'Sample the requests to this server for one second',
    response: z.object({ items: z.array(rate) }),
  },
  async (call) => {
    const { context } = call.session.connection;
    const window = windows.get(context) ?? sample(context).finally(() => windows.delete(context));
    windows.set(context, window);
    const rates = await window;
    const view = new TreeView(call);
    const items: Rate[] = [];
    for (const one of rates) {
      if (view.shouldPause()) await view.pause();
      if (view.mayListPath(one.path) && items.push(one) === SHOWN) break;
    }
    return { items };
  },
);

async function sample(context: ServerContext): Promise<Rate[]> {
  const rates = new Map<string, Rate>();
  let [samples, weight, skip] = [0, 1, 0];
  context.onRequest = (opcode, reader) => {
    if (skip-- > 0) return;
    const traits = traitsOf(opcode);
    const namesZnode = traits?.access === 'acl' && opcode !== Op.reconfig;
    const path = namesZnode ? peekPath(opcode, reader) : null;
    if (path !== null) {
      const entry = rates.get(path) ?? { path, readsPerSecond: 0, writesPerSecond: 0 };
      entry[traits?.kind === 'read' ? 'readsPerSecond' : 'writesPerSecond'] += weight;
      rates.set(path, entry);
    }
    if (++samples % SAMPLES_PER_RATE === 0) weight *= 2;
    // A fixed stride could fall in step with a client's loop.
    skip = Math.floor(Math.random() * (2 * weight - 1));
  };
  await setTimeout(WINDOW_MS);
  context.onRequest = null;
  const total = (one: Rate): number => one.readsPerSecond + one.writesPerSecond;
  return [...rates.values()].sort((a, b) => total(b) - total(a));
}

/** A multi counts for its first path. The request has not been validated yet. */
function peekPath(opcode: number, { bytes, view, at, end }: Reader): string | null {
  const from = at + 4 + (opcode === Op.multi || opcode === Op.multiRead ? MULTI_HEADER_BYTES : 0);
  const length = from > end ? 0 : view.getInt32(from - 4);
  if (length <= 0 || length > PATH_BYTES_MAX || from + length > end) return null;
  return utf8Decode(bytes, from, from + length);
}
