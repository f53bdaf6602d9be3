import { errorOf } from '../../common/base/error-of.ts';
import { bytesText } from '../../common/base/format.ts';
import { removeUnfinishedFiles, replaceFile } from '../../common/io/node/files/replace-file.ts';
import {
  chunksOf,
  DUMP_BYTES_MAX,
  dumpBytesMax,
  dumpLines,
  parseDump,
} from '../../common/subtree/dump-file.ts';
import { RAISE_HEAP } from '../../common/subtree/errors.ts';
import { slice } from '../../common/subtree/pace.ts';
import { type ReadOptions, readSubtree, type Subtree } from '../../common/subtree/read.ts';
import { HIDDEN_KINDS } from '../../common/subtree/report.ts';
import { isBackupHead, otherKindOf } from '../data-files/file-kind.ts';
import { CommandError } from '../exit-code.ts';
import { withCleanup } from '../signals.ts';
import { printWarning } from '../terminal.ts';
import { count } from './format.ts';
import { parseLargeInput } from './input.ts';
import { type Run, warner, withoutTrailingSlash } from './run.ts';
import { type Location, requireLocation } from './sessions.ts';
import { inputHeapBytes, withSteps } from './steps.ts';

export interface SelectionArguments {
  readonly acl: boolean;
  readonly ephemerals: boolean;
}

export function readDump(file: string, { stdin }: Run): Promise<Subtree> {
  const heapBytes = inputHeapBytes();
  const bytes = dumpBytesMax(heapBytes);
  const advice = bytes < DUMP_BYTES_MAX ? `; ${RAISE_HEAP}` : '';
  const problem = `a dump is limited to ${bytesText(bytes)}${advice}`;
  const limit = { bytes, problem, checkStart: refuseOtherKinds };
  return parseLargeInput(file, stdin, limit, (read) => parseDump(read, heapBytes));
}

function refuseOtherKinds(first: Buffer): void {
  const head = first.toString('latin1', 0, 512);
  const other = otherKindOf(head);
  if (other !== undefined) throw new Error(`it ${other}`);
  if (!isBackupHead(head)) return;
  throw new Error(
    'it is a backup of a whole tree, not a dump. "quoll undo PATH --from FILE" writes a subtree of it, and with --dry-run shows the difference; "quoll restore" makes a data directory of it',
  );
}

export async function readLocation(
  run: Run,
  location: Location,
  side: 'source' | 'destination',
  { acl, rechecks }: Pick<ReadOptions, 'acl' | 'rechecks'>,
): Promise<Subtree> {
  const { tree, path } = await run.sessions.place(location, side);
  return withSteps((steps) =>
    readSubtree(tree, withoutTrailingSlash(path), { ...steps, acl, rechecks, onNote: warner(run) }),
  );
}

/** Applies `--no-acl` and `--no-ephemerals`. The root always stays. */
export function selected({ root, znodes }: Subtree, args: SelectionArguments): Subtree {
  const kept = znodes.filter(
    (znode) => args.ephemerals || !znode.isEphemeral || znode.path === root,
  );
  if (args.acl) return { root, znodes: kept };
  return { root, znodes: kept.map((znode) => (znode.acl ? { ...znode, acl: null } : znode)) };
}

export async function dump(
  run: Run,
  args: SelectionArguments & { plain?: boolean },
): Promise<void> {
  const { output, terminal } = run;
  const [source = '', file = '-'] = run.operands;
  const read = await readLocation(run, requireLocation(source), 'source', {
    acl: args.acl,
    rechecks: true,
  });
  await run.sessions.close();
  const subtree = selected(read, args);
  const lines = dumpLines(subtree, !args.plain);
  if (!args.plain && read.hidesKinds) printWarning(terminal, HIDDEN_KINDS);
  if (file === '-') {
    for (const chunk of chunksOf(lines)) {
      output.write(chunk);
      await slice.pause();
      await output.require('the dump is incomplete');
    }
  } else {
    // The file is private, because znodes often hold secrets.
    const write = (): Promise<void> => replaceFile(file, chunksOf(lines), { mode: 0o600 });
    await withCleanup(removeUnfinishedFiles, write).catch((error: unknown) => {
      throw new CommandError(`cannot write ${file}: ${errorOf(error).message}`);
    });
  }
  const ephemerals = subtree.znodes.filter(({ isEphemeral }) => isEphemeral).length;
  const note = ephemerals === 0 ? '' : `, of which ${ephemerals} ephemeral, which load skips`;
  terminal.err(`dumped ${count(subtree.znodes.length, 'znode')}${note}\n`);
  const { changed = [] } = read;
  if (changed.length === 0) return;
  throw new CommandError(
    `${count(changed.length, 'znode')} changed during the read, so the dump may hold a state that never existed; it is complete, and can be loaded. For a consistent dump, stop the source's writers`,
    { code: 'conflict' },
  );
}
