import {
  NoAuthError,
  NoNodeError,
  QuotaExceededError,
  ZooKeeperError,
} from '../../client/errors.ts';
import type { NodeOptions } from '../../client/node-options.ts';
import { commandText } from '../../common/base/command-text.ts';
import { errorOf } from '../../common/base/error-of.ts';
import { JUTE_MAXBUFFER_DEFAULT } from '../../common/base/limits.ts';
import { parentPath } from '../../common/base/path.ts';
import { printable } from '../../common/base/printable.ts';
import { unlessAborted } from '../../common/io/abort.ts';
import type { AclEntry } from '../../common/protocol/acl.ts';
import { deleteSubtree } from '../../common/subtree/delete.ts';
import { hasCode } from '../../common/subtree/errors.ts';
import { checkDeletable } from '../../common/subtree/policy.ts';
import { CommandError, InvocationError } from '../exit-code.ts';
import { reportingPartialEffect } from '../partial-effect.ts';
import { interruptible } from '../signals.ts';
import { type DigestArguments, usableAcl } from './acl.ts';
import { clientTree } from './client-tree.ts';
import { count, statJson } from './format.ts';
import { readInput, requestLimit } from './input.ts';
import type { ZnodeRun } from './run.ts';
import { isTransient, UnfinishedError, withSteps } from './steps.ts';
import { statOf } from './traverse.ts';

interface DataArguments extends DigestArguments {
  readonly acl?: readonly AclEntry[];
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
  return readInput(file ?? '-', stdin, requestLimit(maxRequestBytes));
}

/** For a write that is unsafe to repeat: if its reply is lost, the error says where to look. */
export function namingCheck(command: 'ls' | 'get', path: string): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ZooKeeperError && error.isOutcomeUnknown)) throw error;
    const advice = `before you repeat it, check with "${commandText`quoll ${command} ${path}`}"`;
    throw new CommandError(`${error.message}; ${advice}`, { cause: error });
  };
}

/** Runs a write that creates the missing parents first, and reports a partial effect. */
function reportingParents<T>(
  run: ZnodeRun,
  { acl, sequential }: CreateArguments,
  data: Buffer,
  write: () => Promise<T>,
): Promise<T> {
  const parent = parentPath(run.path);
  if (parent === '/') return write();
  const effect = `missing parents of ${run.path} may have been created`;
  const check = sequential
    ? `unless "${commandText`quoll ls ${parent}`}" shows the new znode, `
    : '';
  // The data may be a secret, or come from a pipe.
  const rerun = data.length === 0 ? run.typed.text() : 'the same command again';
  return reportingPartialEffect(run.terminal, (begin) => {
    begin(`${effect}; to finish, ${check}run ${rerun}`);
    return write().catch((error: unknown) => {
      // New parents can use up a quota, or have an ACL that denies the next creation.
      const isLate =
        error instanceof QuotaExceededError ||
        (error instanceof NoAuthError && (acl !== undefined || error.path !== run.path));
      if (!isTransient(error)) begin(isLate ? effect : null);
      throw error;
    });
  });
}

export async function set(
  run: ZnodeRun,
  args: DataArguments & { ifVersion?: number; create?: boolean },
): Promise<void> {
  const { zk, path, operands, json, output } = run;
  if (args.acl && !args.create) throw new InvocationError('--acl needs --create');
  const data = await readData(run, args);
  // A failed command earlier in a pipeline must not erase the znode.
  if (data.length === 0 && operands.length === 0 && args.file === undefined) {
    throw new InvocationError(
      "no data given: pass it as an argument, with --file or on standard input; pass '' to store empty data",
    );
  }
  const acl = aclOf(run, args);
  const stat = args.create
    ? await reportingParents(run, args, data, () => zk.put(path, data, { acl }))
    : await zk
        .setData(path, data, { version: args.ifVersion ?? -1 })
        .catch(namingCheck('get', path));
  if (json) output.json({ path, stat: statJson(stat) });
}

function aclOf({ zk, terminal }: ZnodeRun, args: DataArguments): readonly AclEntry[] {
  return args.acl ? usableAcl(args.acl, args, terminal) : zk.defaultAcl;
}

export interface CreateArguments extends DataArguments {
  readonly parents?: boolean;
  readonly sequential?: boolean;
  readonly container?: boolean;
  readonly ttl?: number;
}

export async function create(run: ZnodeRun, args: CreateArguments): Promise<void> {
  const { zk, json, output } = run;
  const data = await readData(run, args);
  const options: NodeOptions = {
    mode: args.container ? 'container' : 'persistent',
    sequential: args.sequential ?? false,
    acl: aclOf(run, args),
    ...(args.ttl === undefined ? {} : { ttlMs: args.ttl }),
  };
  const creation = args.parents
    ? reportingParents(run, args, data, () => zk.createRecursive(run.path, data, options))
    : zk.create(run.path, data, options).catch(adviseOnParents);
  const path = await creation.catch(namingCheck('ls', parentPath(run.path)));
  if (json) output.json({ path });
  else output.line(path);
}

function adviseOnParents(error: unknown): never {
  if (!(error instanceof NoNodeError)) throw error;
  const advice = 'use -p to create missing parents';
  throw new CommandError(printable(`${error.message}; ${advice}`), { cause: error });
}

export async function remove(
  run: ZnodeRun,
  args: { recursive?: boolean; force?: boolean; ifVersion?: number; dryRun?: boolean },
): Promise<void> {
  const { zk, path, json, output } = run;
  if (args.dryRun && !args.recursive) throw new InvocationError('--dry-run needs --recursive');
  let deleted = true;
  try {
    if (args.dryRun) return await countSubtree(run);
    if (args.recursive) await removeInterruptibly(run);
    else await zk.delete(path, { version: args.ifVersion ?? -1 });
  } catch (error) {
    if (!(args.force && (error instanceof NoNodeError || hasCode(error, 'noNode')))) throw error;
    deleted = false;
  }
  if (json) output.json({ path, deleted });
}

async function countSubtree({ sessions, path, json, output }: ZnodeRun): Promise<void> {
  const tree = await sessions.tree();
  const found = await withSteps((steps) => deleteSubtree(tree, path, { ...steps, dryRun: true }));
  if (json) output.json({ path, deleted: false, ...found });
  else output.line(`would delete ${count(found.znodes, 'znode')} (${found.ephemerals} ephemeral)`);
}

async function removeInterruptibly({ zk, path, typed }: ZnodeRun): Promise<void> {
  try {
    await interruptible((signal) => removeSubtree(zk, path, signal));
  } catch (error) {
    const isUnfinished =
      error instanceof ZooKeeperError ? error.isOutcomeUnknown : error instanceof UnfinishedError;
    if (!isUnfinished) throw error;
    const advice = `finish it with ${typed.text({ force: true })}`;
    throw new CommandError(`${errorOf(error).message}; ${advice}`, { cause: error });
  }
}

/** Throws NoNodeError. A subtree may take any time, but a lost session ends the deletion. */
export async function removeSubtree(
  zk: ZnodeRun['zk'],
  path: string,
  signal?: AbortSignal,
): Promise<void> {
  const check = async (): Promise<void> => {
    await statOf(zk, path);
    await checkDeletable(clientTree(zk, JUTE_MAXBUFFER_DEFAULT), path);
  };
  // A signal must not wait for a slow server, nor be lost to a NoNode that --force accepts.
  await unlessAborted(check(), signal);
  signal?.throwIfAborted();
  const abort = new AbortController();
  const giveUp = (cause: Error): void =>
    abort.abort(
      new UnfinishedError(`${cause.message}; the subtree may be partly deleted`, { cause }),
    );
  signal?.addEventListener('abort', () => giveUp(signal.reason));
  const stop = zk.onState(({ state }) => {
    if (state === 'lost') giveUp(new CommandError('the session expired'));
  });
  const limits = { signal: abort.signal, timeoutMs: Number.POSITIVE_INFINITY };
  await zk.deleteRecursive(path, limits).finally(stop);
}
