import { InvalidArgumentError } from 'commander';
import type { ZnodeChange } from '../../client/changes/types.ts';
import type { Client } from '../../client/client.ts';
import { PositionError } from '../../client/errors.ts';
import { commandText } from '../../common/base/command-text.ts';
import { printable } from '../../common/base/printable.ts';
import { NO_CHECK, parsePosition } from '../../common/protocol/changes.ts';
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
  throw new InvalidArgumentError('Expected a position such as 0x100000005-9f3a22c1, or a zxid.');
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
  { zk, sessions, path, json, output, terminal }: ZnodeRun,
  { recursive = false, count, from, initial = false, data = false }: WatchArguments,
): Promise<void> {
  // Servers accept a subscription to an unreadable znode and then withhold its changes.
  await zk.exists(path);
  const scope = recursive ? 'subtree' : 'node';
  let position = from;
  let seen = 0;
  const follow = async (session: Client): Promise<void> => {
    const options = { scope, from: position, initial, data, as: 'nullable' } as const;
    const changes = session.changes(path, options);
    await changes.ready();
    terminal.err(`watching ${printable(path)}\n`);
    session.onState(({ state }) => {
      if (state === 'suspended') terminal.err('connection lost; reconnecting\n');
    });
    try {
      for await (const change of changes) {
        if (json) output.json(changeJson(change));
        else output.line(changeText(change));
        if (++seen === count) return;
        if (count !== undefined) await output.require(`${seen} of ${count} events were seen`);
        else if (!(await output.flush())) return;
      }
    } finally {
      position = changes.position ?? position;
    }
    throw (
      session.closeReason ??
      new CommandError(
        `the session expired; resume with ${commandText`--from ${position ?? 'POSITION'}`}`,
      )
    );
  };
  // A zxid without a checksum reaches back before the connection only with local access.
  const isBare = from !== undefined && parsePosition(from)?.check === NO_CHECK;
  return isBare ? sessions.withLocalAccess(follow) : follow(zk);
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

/** One line for each change, whatever its data contains. Inside a listing there is no position. */
function changeText({ type, path, position, data }: Change): string {
  const value = data?.length ? ` ${printable(escapeForTerminal(data))}` : '';
  return `${position ?? '-'} ${type} ${path}${value}`;
}
