import { InvalidArgumentError } from 'commander';
import { printable } from '../../base/printable.ts';
import type { ZnodeChange } from '../../client/changes/types.ts';
import { PositionError } from '../../client/errors.ts';
import { parsePosition } from '../../protocol/changes.ts';
import { CommandError } from '../exit-code.ts';
import { escapeForTerminal } from '../stdio.ts';
import { dataJson, hex, statJson } from './format.ts';
import { watch } from './read.ts';
import type { ZnodeRun } from './run.ts';

interface WatchArguments {
  readonly recursive?: boolean;
  readonly count?: number;
  readonly from?: string;
  readonly initial?: boolean;
  readonly data?: boolean;
}

type Change = ZnodeChange<Uint8Array | null | undefined>;

export function positionParser(text: string): string {
  if (parsePosition(text) !== null) return text;
  throw new InvalidArgumentError('Expected a zxid such as 0x100000005, or a position.');
}

/** Without the options that need a change stream, it sets a watch, which ZooKeeper has too. */
export async function watchChanges(run: ZnodeRun, args: WatchArguments): Promise<void> {
  if (args.from === undefined && !args.initial && !args.data) return watch(run, args);
  try {
    await printChanges(run, args);
  } catch (error) {
    if (!(error instanceof PositionError)) throw error;
    throw new CommandError(error.message.replace('{ initial: true }', '--initial'));
  }
}

async function printChanges(
  { zk, path, json, output, terminal }: ZnodeRun,
  { recursive = false, count, from, initial = false, data = false }: WatchArguments,
): Promise<void> {
  // Servers accept a subscription to an unreadable znode and then withhold its changes.
  await zk.exists(path);
  const scope = recursive ? 'subtree' : 'node';
  const changes = zk.changes(path, { scope, from, initial, data, as: 'nullable' });
  await changes.ready();
  terminal.err(`watching ${printable(path)}\n`);
  zk.onState(({ state }) => {
    if (state === 'suspended') terminal.err('connection lost; reconnecting\n');
  });
  let seen = 0;
  for await (const change of changes) {
    if (json) output.json(changeJson(change));
    else output.line(changeText(change));
    if (++seen === count) return;
    if (count !== undefined) await output.require(`${seen} of ${count} events were seen`);
    else if (!(await output.flush())) return;
  }
  throw (
    zk.closeReason ??
    new CommandError(`the session expired; resume with --from ${changes.position}`)
  );
}

function changeJson({ type, path, zxid, timeMs, position, data, stat }: Change): object {
  const value = data === undefined ? {} : dataJson(data);
  return {
    type,
    path,
    zxid: hex(zxid),
    time: timeMs,
    position,
    ...value,
    stat: stat && statJson(stat),
  };
}

/** One line for each change, whatever its data contains. */
function changeText({ type, path, zxid, data }: Change): string {
  const value = data?.length ? ` ${printable(escapeForTerminal(data))}` : '';
  return `${hex(zxid)} ${type} ${path}${value}`;
}
