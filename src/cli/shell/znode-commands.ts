import { errorOf, InvalidACLError } from '../../client/errors.ts';
import type { NodeOptions } from '../../client/node-options.ts';
import { childPath } from '../../common/base/path.ts';
import { printable } from '../../common/base/printable.ts';
import { Err } from '../../common/protocol/constants.ts';
import { lettersOfPerms } from '../../common/protocol/policy.ts';
import { type AclList, parseAcl } from '../../common/subtree/acl.ts';
import { hashPasswords, isAmbiguous, userOf } from '../../common/subtree/digest.ts';
import { CommandError } from '../exit-code.ts';
import { hexDump, statText } from '../znodes/format.ts';
import { pipelined } from '../znodes/pipelined.ts';
import { statOf, traverse, type Visit } from '../znodes/traverse.ts';
import { removeSubtree } from '../znodes/write.ts';
import {
  expectedVersion,
  type Invocation,
  printStatIfAsked,
  type ShellCommands,
  watchIfAsked,
} from './command.ts';
import { failureText, keeperMessage } from './errors.ts';
import { parseInteger } from './syntax.ts';

export const ZNODE_COMMANDS: ShellCommands = {
  create: {
    usage: '[-s] [-e] [-c] [-t ttl] path [data] [acl]',
    options: 's e c t:',
    operandsMin: 1,
    operandsMax: 3,
    run: create,
  },
  delete: {
    usage: '[-v version] path',
    options: 'v:',
    operandsMin: 1,
    operandsMax: 2,
    run: ({ zk, path, options, operands }) =>
      zk.delete(path, expectedVersion(options.get('v') ?? operands[1])),
  },
  deleteall: {
    usage: 'path [-b batch size]',
    options: 'b:',
    operandsMin: 1,
    run: ({ zk, path }) => removeSubtree(zk, path),
  },
  get: {
    usage: '[-s] [-w] [-b] [-x] path',
    options: 's w b x',
    operandsMin: 1,
    operandsMax: 2,
    run: get,
  },
  set: { usage: 'path data [-s] [-v version] [-b]', options: 's v: b c', operandsMin: 2, run: set },
  ls: { usage: '[-s] [-w] [-R] path', options: 's w R', operandsMin: 1, operandsMax: 2, run: list },
  stat: {
    usage: '[-w] path',
    options: 'w',
    operandsMin: 1,
    operandsMax: 2,
    run: async (call) =>
      call.output.line(statText(await statOf(call.zk, call.path, watchIfAsked(call, 'data')))),
  },
  getAcl: { usage: '[-s] path', options: 's', operandsMin: 1, run: getAcl },
  setAcl: {
    usage: '[-s] [-v version] [-R] path acl',
    options: 's v: R',
    operandsMin: 2,
    run: setAcl,
  },
  getAllChildrenNumber: {
    usage: 'path',
    operandsMin: 1,
    run: async ({ zk, path, output }) => output.line(`${await zk.getAllChildrenNumber(path)}`),
  },
};

function createMode({ options }: Invocation): NodeOptions {
  const sequential = options.has('s');
  if (options.has('c') && (sequential || options.has('e'))) {
    throw new CommandError(
      '-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.',
    );
  }
  const mode = options.has('e') ? 'ephemeral' : options.has('c') ? 'container' : 'persistent';
  const ttl = options.get('t');
  if (ttl === undefined) return { mode, sequential };
  const ttlMs = parseInteger(ttl, '-t argument must be a long value');
  if (mode === 'persistent') return { sequential, ttlMs };
  const kind = mode === 'ephemeral' ? 'Ephemeral' : 'Container';
  throw new CommandError(`TTLs cannot be used with ${kind} znodes`);
}

/** zkCli would store a password as if it were its hash, which locks that user out. */
function shellAcl(text: string, note: Invocation['note']): AclList {
  const algorithm = process.env.QUOLL_DIGEST_ALG || undefined;
  let isMalformed = false;
  const entries = parseAcl(text, (problem) => {
    isMalformed = true;
    note(problem);
  });
  return entries.flatMap((entry) => {
    const user = printable(userOf(entry.id));
    if (algorithm === undefined && isAmbiguous(entry)) {
      note(
        `warning: the digest id of ${user} is kept, because it looks like a hash other than SHA-1; if it is a password, use the id that "quoll tenants digest" prints`,
      );
      return entry;
    }
    // The server rejects an id without a colon, with the message that scripts expect.
    if (!entry.id.includes(':')) return entry;
    const [hashed = entry] = hashPasswords([entry], algorithm);
    if (hashed === entry) return entry;
    // The part that was skipped may be the rest of a password with a comma.
    if (isMalformed)
      throw new CommandError(`the ACL is malformed, so the password of ${user} may be incomplete`);
    note(`warning: using the ${algorithm ?? 'SHA-1'} hash of the password of ${user}`);
    return hashed;
  });
}

async function create(call: Invocation): Promise<void> {
  const { zk, path, note } = call;
  const [, data = null, aclText] = call.operands;
  const acl = aclText === undefined ? zk.defaultAcl : shellAcl(aclText, note);
  try {
    // Java's client rejects an empty ACL itself, without a path.
    if (acl.length === 0) throw errorOf({ code: Err.invalidACL, operation: 'create', path: null });
    note(`Created ${await zk.create(path, data, { ...createMode(call), acl })}`);
  } catch (error) {
    if (error instanceof InvalidACLError) note(keeperMessage(error));
    throw error;
  }
}

async function get(call: Invocation): Promise<void> {
  const { zk, path, options, output } = call;
  const { data, stat } = await zk.getData(path, { ...watchIfAsked(call, 'data'), as: 'nullable' });
  const bytes = data === null ? Buffer.from('null') : Buffer.from(data);
  if (options.has('x')) output.write(hexDump(bytes));
  else output.write(options.has('b') ? bytes.toString('base64') : bytes);
  output.write('\n');
  printStatIfAsked(call, stat);
}

/** Buffer.from would skip invalid characters and incomplete groups, and decode the rest. */
function isBase64(text: string): boolean {
  const rest = text.length % 4;
  return /^[A-Za-z\d+/]*={0,2}$/.test(text) && (text.endsWith('=') ? rest === 0 : rest !== 1);
}

async function set(call: Invocation): Promise<void> {
  const { zk, path, options } = call;
  const [, text = ''] = call.operands;
  if (options.has('b') && !isBase64(text)) throw new CommandError('-b data must be base64');
  const data = Buffer.from(text, options.has('b') ? 'base64' : 'utf8');
  if (options.has('c') && options.has('v')) throw new CommandError('-c cannot be combined with -v');
  const stat = options.has('c')
    ? await zk.put(path, data)
    : await zk.setData(path, data, expectedVersion(options.get('v')));
  printStatIfAsked(call, stat);
}

async function list(call: Invocation): Promise<void> {
  const { zk, path, options, output } = call;
  const read = watchIfAsked(call, 'children');
  if (!options.has('R')) {
    const { children, stat } = await zk.getChildrenWithStat(path, read);
    output.line(`[${children.sort().join(', ')}]`);
    return printStatIfAsked(call, stat);
  }
  await zk.getData(path, watchIfAsked(call, 'data'));
  output.line(path);
  const denied: Error[] = [];
  for await (const visit of traverse(zk, path, { read, onDenied: (error) => denied.push(error) })) {
    if (read.watch) call.watches.added('children', visit.path);
    // zkCli prints all children of a znode before it descends into the first.
    output.write(visit.children.map((name) => `${childPath(visit.path, name)}\n`).join(''));
    if (!(await output.flush())) return;
  }
  throwAll(denied);
}

async function getAcl(call: Invocation): Promise<void> {
  const { acl, stat } = await call.zk.getACL(call.path);
  for (const { scheme, id, perms } of acl) {
    call.output.line(`'${scheme},'${id.replace(/[\0\n\r,}%]/g, encodeURIComponent)}`);
    call.output.line(`: ${lettersOfPerms(perms)}`);
  }
  printStatIfAsked(call, stat);
}

async function setAcl(call: Invocation): Promise<void> {
  const { zk, path, options, operands, note } = call;
  const acl = shellAcl(operands[1] ?? '', note);
  const version = expectedVersion(options.get('v'));
  if (!options.has('R')) return printStatIfAsked(call, await zk.setACL(path, acl, version));
  const failures: Error[] = [];
  const collect = (error: Error): number => failures.push(error);
  const change = (visit: Visit): Promise<unknown> =>
    zk.setACL(visit.path, acl, version).catch((error: Error) => error);
  let changed = 0;
  for await (const [, outcome] of pipelined(traverse(zk, path, { onDenied: collect }), change)) {
    if (outcome instanceof Error) collect(outcome);
    else changed++;
  }
  if (failures.length > 0 && changed > 0)
    note(`warning: ${path} is partly changed: ${changed} of its znodes have the new ACL`);
  throwAll(failures);
}

function throwAll(errors: readonly Error[]): void {
  if (errors.length > 0) throw new CommandError([...new Set(errors.map(failureText))].join('\n'));
}
