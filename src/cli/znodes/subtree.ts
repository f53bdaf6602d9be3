import { matchesGlob } from '../../base/glob.ts';
import { NoAuthError, NoNodeError } from '../../client/errors.ts';
import { bytesText, columns } from '../terminal.ts';
import { statJson } from './format.ts';
import { pipelined } from './pipelined.ts';
import type { ZnodeRun } from './run.ts';
import { traverse, type Visit } from './traverse.ts';

function visitJson({ path, depth, stat }: Visit): object {
  return { path, depth, stat: stat && statJson(stat) };
}

export async function tree(
  { zk, path, json, output, fail }: ZnodeRun,
  { depth }: { depth?: number },
): Promise<void> {
  const indents = ['', ''];
  for await (const visit of traverse(zk, path, { depth, onDenied: fail })) {
    if (json) output.json(visitJson(visit));
    else if (visit.depth === 0) output.line(path);
    else {
      const indent = indents[visit.depth];
      output.line(`${indent}${visit.isLastSibling ? '└── ' : '├── '}${visit.name}`);
      indents[visit.depth + 1] = `${indent}${visit.isLastSibling ? '    ' : '│   '}`;
    }
    if (!(await output.flush())) return;
  }
}

export interface FindArguments {
  readonly depth?: number;
  readonly name?: string;
  readonly contains?: string;
  readonly ephemeral?: boolean;
  readonly minBytes?: number;
}

export async function find(run: ZnodeRun, args: FindArguments): Promise<void> {
  const { zk, path, json, output, fail } = run;
  const { depth, contains, ephemeral, minBytes = 0 } = args;
  const glob = args.name ?? '*';
  const bytesMin = Math.max(minBytes, Buffer.byteLength(contains ?? ''));
  const bytesOf = ({ stat }: Visit): number => stat?.dataLength ?? 0;
  const test = (visit: Visit): Promise<boolean> | null => {
    if (!matchesGlob(glob, visit.name) || bytesOf(visit) < bytesMin) return null;
    if (ephemeral && !visit.stat?.ephemeralOwner) return null;
    return contains ? hasText(run, visit.path, contains) : Promise.resolve(true);
  };
  const visits = traverse(zk, path, { depth, onDenied: fail });
  for await (const [visit, isMatch] of pipelined(visits, test, bytesOf)) {
    if (!isMatch) continue;
    if (json) output.json(visitJson(visit));
    else output.line(visit.path);
    if (!(await output.flush())) return;
  }
}

async function hasText({ zk, fail }: ZnodeRun, path: string, text: string): Promise<boolean> {
  try {
    return Buffer.from((await zk.getData(path)).data).includes(text);
  } catch (error) {
    if (error instanceof NoAuthError) fail(error);
    else if (!(error instanceof NoNodeError)) throw error;
    return false;
  }
}

interface Usage {
  readonly path: string;
  bytes: number;
  znodes: number;
}

export async function dataUsage(
  { zk, path, json, output, fail }: ZnodeRun,
  { depth }: { depth: number },
): Promise<void> {
  const totals: Usage[] = [];
  const ancestors: Usage[] = [];
  for await (const visit of traverse(zk, path, { onDenied: fail })) {
    if (visit.depth <= depth) {
      const usage = { path: visit.path, bytes: 0, znodes: 0 };
      ancestors.length = visit.depth;
      ancestors.push(usage);
      totals.push(usage);
    }
    for (const usage of ancestors) {
      usage.bytes += visit.stat?.dataLength ?? 0;
      usage.znodes += 1;
    }
  }
  totals.sort((a, b) => b.bytes - a.bytes);
  if (json) return output.json(totals);
  const rows = totals.map((usage) => [bytesText(usage.bytes), `${usage.znodes}`, usage.path]);
  output.write(columns([['data', 'znodes', 'path'], ...rows]));
}
