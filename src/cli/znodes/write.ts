import { createReadStream } from 'node:fs';
import { errorOf } from '../../base/error-of.ts';
import { NoNodeError } from '../../client/errors.ts';
import type { NodeOptions } from '../../client/node-options.ts';
import type { AclEntry } from '../../client/reply.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { statJson } from './format.ts';
import type { ZnodeRun } from './run.ts';
import { statOf } from './traverse.ts';

interface DataArguments {
  readonly file?: string;
  readonly maxRequestBytes: number;
}

/** The data argument, else the file, else standard input unless it is a terminal. */
async function readData(
  { operands: [text], stdin }: ZnodeRun,
  { file, maxRequestBytes }: DataArguments,
): Promise<Buffer> {
  if (text !== undefined) {
    if (file !== undefined) throw new InvocationError('pass the data or --file, not both');
    return Buffer.from(text);
  }
  if (file === undefined && stdin.isTTY) return Buffer.alloc(0);
  const isFile = file !== undefined && file !== '-';
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of isFile ? createReadStream(file) : stdin) {
      chunks.push(chunk);
      length += chunk.length;
      if (length > maxRequestBytes) {
        throw new Error(
          `data exceeds ${maxRequestBytes} bytes; raise jute.maxbuffer on the servers and --max-request-bytes`,
        );
      }
    }
  } catch (error) {
    const source = isFile ? file : 'standard input';
    throw new InvocationError(`cannot read ${source}: ${errorOf(error).message}`);
  }
  return Buffer.concat(chunks);
}

export async function set(
  run: ZnodeRun,
  args: DataArguments & { ifVersion?: number },
): Promise<void> {
  const { zk, path, operands, json, output } = run;
  const data = await readData(run, args);
  // A failed command earlier in a pipeline must not erase the znode.
  if (data.length === 0 && operands.length === 0 && args.file === undefined) {
    throw new InvocationError(
      "no data given: pass it as an argument, with --file or on standard input; pass '' to store empty data",
    );
  }
  const stat = await zk.setData(path, data, { version: args.ifVersion ?? -1 });
  if (json) output.json({ path, stat: statJson(stat) });
}

export interface CreateArguments extends DataArguments {
  readonly parents?: boolean;
  readonly sequential?: boolean;
  readonly container?: boolean;
  readonly ttl?: number;
  readonly acl?: readonly AclEntry[];
}

export async function create(run: ZnodeRun, args: CreateArguments): Promise<void> {
  const { zk, json, output } = run;
  const data = await readData(run, args);
  const options: NodeOptions = {
    mode: args.container ? 'container' : 'persistent',
    sequential: args.sequential ?? false,
    acl: args.acl ?? zk.defaultAcl,
    ...(args.ttl === undefined ? {} : { ttlMs: args.ttl }),
  };
  const path = await zk[args.parents ? 'createRecursive' : 'create'](run.path, data, options);
  if (json) output.json({ path });
  else output.line(path);
}

export async function remove(
  { zk, path, json, output }: ZnodeRun,
  args: { recursive?: boolean; force?: boolean; ifVersion?: number },
): Promise<void> {
  let deleted = true;
  try {
    if (args.recursive) await removeSubtree(zk, path);
    else await zk.delete(path, { version: args.ifVersion ?? -1 });
  } catch (error) {
    if (!(args.force && error instanceof NoNodeError)) throw error;
    deleted = false;
  }
  if (json) output.json({ path, deleted });
}

/** Throws NoNodeError. A subtree may take any time, but a lost session ends the deletion. */
export async function removeSubtree(zk: ZnodeRun['zk'], path: string): Promise<void> {
  await statOf(zk, path);
  const abort = new AbortController();
  const stop = zk.onState(({ state }) => {
    if (state !== 'lost') return;
    abort.abort(new CommandError('the session expired; the subtree may be partly deleted'));
  });
  const limits = { signal: abort.signal, timeoutMs: Number.POSITIVE_INFINITY };
  await zk.deleteRecursive(path, limits).finally(stop);
}
