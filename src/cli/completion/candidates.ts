import type { Command, Option } from 'commander';
import type { Client } from '../../client/client.ts';
import { childPath, parentPath } from '../../common/base/path.ts';
import { printable } from '../../common/base/printable.ts';
import { compareNatural } from '../../common/subtree/order.ts';
import { Logins } from '../connection/logins.ts';
import { REPLY_BYTES_MAX } from '../connection/servers.ts';
import { fillFromLocalServer } from '../defaults/config-option.ts';
import { hasOption } from '../defaults/options.ts';
import { ZNODE_COMMANDS } from '../znodes/run.ts';
import { type Location, parseLocation } from '../znodes/sessions.ts';
import { splitTyped } from './words.ts';

/** The terminal takes no input during a completion. */
const TIMEOUT_MS = 2_000;
const ZNODE_ARGUMENTS = ['path', 'source', 'destination', 'left', 'right'];

export interface Candidate {
  readonly text: string;
  readonly description?: string;
}

export interface Completion {
  /** The word at the cursor, and the quote that is open in it. */
  readonly word: string;
  readonly quote: string;
  /** `files` leaves it to the shell. */
  readonly candidates: readonly Candidate[] | 'files';
}

/** What can follow at the end of a command line that starts with the program's name. */
export async function candidatesFor(program: Command, line: string): Promise<Completion> {
  const { words, quote } = splitTyped(line);
  const word = words.at(-1) ?? '';
  const all = await candidatesAt(positionAfter(program, words.slice(1, -1)), word);
  const candidates = all === 'files' ? all : all.filter(({ text }) => text.startsWith(word));
  return { word, quote, candidates };
}

interface Position {
  command: Command;
  /** Those before the cursor. */
  readonly operands: string[];
  /** The option whose value is at the cursor. */
  option: Option | undefined;
  readonly values: Record<string, string | boolean>;
}

function positionAfter(program: Command, words: readonly string[]): Position {
  const at: Position = { command: program, operands: [], option: undefined, values: {} };
  for (const word of words) {
    const child = at.command.commands.find((one) => one.name() === word);
    if (at.option !== undefined) {
      at.values[at.option.attributeName()] = word;
      at.option = undefined;
    } else if (/^-./.test(word)) {
      const [flag, value] = word.split(/=(.*)/s);
      const option = at.command.options.find(({ long, short }) => flag === long || flag === short);
      if (option?.required && value === undefined) at.option = option;
      else if (option !== undefined) at.values[option.attributeName()] = value ?? true;
    } else if (child !== undefined) at.command = child;
    else at.operands.push(word);
  }
  return at;
}

async function candidatesAt(at: Position, word: string): Promise<Completion['candidates']> {
  const { command, option } = at;
  const help = command.createHelp();
  const choices = (texts?: readonly string[]): Completion['candidates'] =>
    texts?.map((text) => ({ text })) ?? 'files';
  if (option !== undefined) return choices(option.argChoices);
  if (word.startsWith('-')) {
    return help
      .visibleOptions(command)
      .map(({ long = '', description }) => ({ text: long, description }));
  }
  if (command.commands.length > 0) {
    return help
      .visibleCommands(command)
      .map((child) => ({ text: child.name(), description: child.description() }));
  }
  const argument = command.registeredArguments[at.operands.length];
  const name = argument?.name() ?? '';
  if (!ZNODE_COMMANDS.has(command) || !ZNODE_ARGUMENTS.includes(name)) {
    return choices(argument?.argChoices);
  }
  try {
    const location = parseLocation(word || '/');
    return location === null ? 'files' : choices(await znodePaths(location, at));
  } catch {
    // An error message would garble the line that is being edited.
    return [];
  }
}

/** Gives the command the options that it would have after parsing the line. */
async function setOptions({ command, values }: Position): Promise<void> {
  for (const option of command.options) {
    const value = process.env[option.envVar ?? ''];
    if (value !== undefined) command.setOptionValueWithSource(option.attributeName(), value, 'env');
  }
  for (const [name, value] of Object.entries(values))
    command.setOptionValueWithSource(name, value, 'cli');
  await fillFromLocalServer(command);
}

async function connectTo(servers: string | undefined, at: Position): Promise<Client> {
  await setOptions(at);
  const { command } = at;
  const [first] = hasOption(command, 'toAuth') ? at.operands.map(parseLocation) : [];
  // Before the second operand, only the ensemble of --server is sure to own the credentials.
  const hosts = first === undefined ? [] : [first === null ? null : first.servers, servers];
  const logins = new Logins(command, hosts);
  const side = first === undefined ? 'source' : 'destination';
  return logins.connect(servers ?? command.opts().server, side, {
    connectTimeoutMs: TIMEOUT_MS,
    requestTimeoutMs: TIMEOUT_MS,
    maxFrameBytes: REPLY_BYTES_MAX,
  });
}

async function znodePaths({ servers, path }: Location, at: Position): Promise<string[]> {
  const zk = await connectTo(servers, at);
  try {
    const parent = parentPath(path);
    const paths = (await zk.getChildren(parent))
      .map((name) => childPath(parent, name))
      .filter((one) => one.startsWith(path) && printable(one) === one)
      .sort(compareNatural);
    const [only] = paths;
    // With a second candidate, the shell adds no space after a znode that has children.
    const stat =
      only !== undefined && paths.length === 1 && (await zk.exists(only).catch(() => null));
    if (stat && stat.numChildren > 0) paths.push(`${only}/`);
    return paths.map((one) => (servers ?? '') + one);
  } finally {
    await zk.close();
  }
}
