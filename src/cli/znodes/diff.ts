import { existsSync } from 'node:fs';
import { structuredPatch } from 'diff';
import { entryText } from '../../common/subtree/acl.ts';
import { type Difference, diffSubtrees } from '../../common/subtree/diff.ts';
import { isText } from '../../common/subtree/encoding.ts';
import { hasCode } from '../../common/subtree/errors.ts';
import { slice } from '../../common/subtree/pace.ts';
import type { Subtree } from '../../common/subtree/read.ts';
import type { Data, Znode } from '../../common/subtree/tree.ts';
import { CommandError } from '../exit-code.ts';
import { aclText } from './acl.ts';
import { readDump, readLocation, type SelectionArguments, selected } from './dump.ts';
import { dataJson } from './format.ts';
import type { Run } from './run.ts';
import { parseLocation } from './sessions.ts';

const DIFFERENT = 1;
/** Bounds the time of a comparison, which is quadratic in the changed lines. */
const CHANGED_LINES_MAX = 2_000;

export async function diff(
  run: Run,
  args: SelectionArguments & { brief?: boolean },
): Promise<void> {
  const [left = '', right = ''] = run.operands;
  // Parsing a file would block the heartbeats of an open session, so it comes first.
  const file =
    parseLocation(right) === null ? await readSide(run, right, 'destination', args) : null;
  const differences = await diffSubtrees(
    selected(await readSide(run, left, 'source', args), args),
    selected(file ?? (await readSide(run, right, 'destination', args)), args),
  );
  if (differences.length > 0) run.setExitCode(DIFFERENT);
  await printDifferences(run, differences, args.brief ?? false);
}

/** False if the reader of the output has gone. */
export async function printDifferences(
  { output, json }: Run,
  differences: readonly Difference[],
  isBrief: boolean,
): Promise<boolean> {
  for (const difference of differences) {
    const { path, fields, left, right } = difference;
    if (json) output.json({ path, fields, left: znodeJson(left), right: znodeJson(right) });
    else output.line(describe(difference, isBrief).join('\n'));
    if (!(await output.flush())) return false;
    if (slice.shouldPause()) await slice.pause();
  }
  return true;
}

async function readSide(
  run: Run,
  text: string,
  side: 'source' | 'destination',
  args: SelectionArguments,
): Promise<Subtree> {
  const location = parseLocation(text);
  if (location === null) return readDump(text.replace(/^file:/, ''), run);
  return readLocation(run, location, side, args).catch((error: unknown) => {
    if (!hasCode(error, 'noNode') || !existsSync(text)) throw error;
    throw new CommandError(`${error.message}; write file:${text} to compare that file`);
  });
}

function znodeJson(znode: Znode | null): object | null {
  if (znode === null) return null;
  const { path, data, acl, isEphemeral, lifetime } = znode;
  return { path, ...dataJson(data), acl: acl?.map(entryText), ephemeral: isEphemeral, ...lifetime };
}

/** Null for a persistent znode. */
function kindText({ isEphemeral, lifetime }: Znode): string | null {
  if (lifetime === undefined) return isEphemeral ? 'ephemeral' : null;
  return 'mode' in lifetime ? lifetime.mode : `TTL ${lifetime.ttlMs} ms`;
}

function describe({ path, left, right, fields }: Difference, isBrief: boolean): string[] {
  if (left === null || right === null) {
    const remark = kindText((left ?? right) as Znode);
    return [`${left ? '-' : '+'} ${path}${remark === null ? '' : ` (${remark})`}`];
  }
  const heading = `~ ${path} (${fields.join(', ')})`;
  if (isBrief) return [heading];
  const details = fields.flatMap((field) => {
    if (field === 'data') return dataDifference(left.data, right.data);
    const text = ({ acl, isEphemeral }: Znode): string =>
      field === 'acl' ? `acl ${aclText(acl ?? [])}` : isEphemeral ? 'ephemeral' : 'persistent';
    return [`-${text(left)}`, `+${text(right)}`];
  });
  return [heading, ...details.map((line) => `    ${line}`)];
}

/** The lines of a unified diff, or the sizes if the data is binary or mostly different. */
export function dataDifference(left: Data, right: Data): string[] {
  const a = Buffer.from(left ?? []);
  const b = Buffer.from(right ?? []);
  const options = { context: 2, maxEditLength: CHANGED_LINES_MAX };
  // Most values have no final newline, which is worth a line only if it is a difference.
  const end = a.at(-1) === 0x0a || b.at(-1) === 0x0a ? '' : '\n';
  const patch =
    isText(a) && isText(b) && structuredPatch('', '', `${a}${end}`, `${b}${end}`, '', '', options);
  if (!patch) return [`-(${a.length} bytes)`, `+(${b.length} bytes)`];
  return patch.hunks.flatMap(({ oldStart, newStart, lines }) =>
    oldStart > 1 ? [`@@ -${oldStart} +${newStart} @@`, ...lines] : lines,
  );
}
