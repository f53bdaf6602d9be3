/** Checks one stopped run of a command against the contract in docs/reference/shell.md. */
import { deepStrictEqual, doesNotMatch, match, ok, strictEqual } from 'node:assert';
import { runWithStdio } from '../../src/cli/stdio.test-helper.ts';
import { atFileWrite, type Stop, type Stopped, type Stopper } from './stops.ts';
import { login, type Observed, PASSWORD, SweepTestbed } from './testbed.ts';

export interface SweepRow {
  /** As in `quoll --help`, such as `tenants apply`. */
  readonly command: string;
  readonly variant: string;
  readonly stopper: Stopper;
  /** Lines for the server's zoo.cfg. */
  readonly config?: readonly string[];
  /** Builds the fixture, and returns the arguments after the command. */
  prepare(testbed: SweepTestbed): Promise<string[]>;
  /** The default is the znodes and the files. */
  observe?(testbed: SweepTestbed): Promise<Observed>;
  /**
   * - `steps`: it prints the command that finishes it
   * - `repeatable`: the original command finishes it
   * - `once`: it says how to check its outcome, and is repeated only if it had no effect
   */
  readonly kind: 'steps' | 'repeatable' | 'once';
  /** The command runs until its stopper ends it, so the stopper also does the reruns. */
  readonly runsUntilSignal?: boolean;
  /** The command changes the user of its process, so the reruns need their own too. */
  readonly changesUser?: boolean;
  /** Keys that must all be as before or all as in the end, unless a guard marks them. */
  readonly whole?: RegExp;
  /** Keys whose number may be higher than after an uninterrupted run, besides the versions. */
  readonly mayRise?: RegExp;
  /** Whether the command may ask for other credentials to finish from this state. */
  mayNeedCredentials?(stopped: Observed, expected: Observed): boolean;
}

export interface Reference {
  readonly writes: number;
  readonly expected: Observed;
}

const REFUSAL = /nothing (was|has been) \w+|nothing changed/;
const EFFECT =
  /partly|may have|may be|is applied|were deleted|is incomplete|is unfinished|^created /m;
const FINISHING = /(?:finish|continue)[^"\n]*"quoll ([^"]+)"/gi;
const SCRATCH_FILE = /^file (quoll-undo-|\S*(\.tmp:|\/lock-))/;
/** A refusal may name credentials, and the next one a command. */
const RERUNS_MAX = 3;

async function observe(row: SweepRow, testbed: SweepTestbed): Promise<Observed> {
  return row.observe?.(testbed) ?? { ...(await testbed.znodes()), ...testbed.listing() };
}

async function prepared(row: SweepRow, testbed: SweepTestbed): Promise<string[]> {
  const args = await row.prepare(testbed);
  testbed.relay.delivered = 0;
  return [...row.command.split(' '), ...args];
}

export function runUninterrupted(row: SweepRow): Promise<Reference> {
  return SweepTestbed.with(row.config ?? [], async (testbed) => {
    const args = await prepared(row, testbed);
    const before = await observe(row, testbed);
    const files = testbed.listing();
    const { code, text, writes } = await row.stopper(testbed, args, { at: 0, how: 'kill' });
    strictEqual(code, 0, text);
    // Only those rows are checked for files that are not synced.
    if (row.stopper !== atFileWrite)
      deepStrictEqual(testbed.listing(), files, 'a row that saves files must use atFileWrite');
    const expected = await observe(row, testbed);
    const changed = differences(row, before, expected);
    ok(
      writes > 0 && changed.some((key) => row.whole?.test(key) ?? true),
      'the row changes nothing',
    );
    return { writes, expected };
  });
}

/** Null if the contract holds, and otherwise the violation with what the commands have printed. */
export function violationAt(row: SweepRow, stop: Stop, expected: Observed): Promise<string | null> {
  return SweepTestbed.with(row.config ?? [], async (testbed) => {
    const args = await prepared(row, testbed);
    const before = await observe(row, testbed);
    const first = await row.stopper(testbed, args, stop);
    const printed = [first.text];
    try {
      const stopped = await observe(row, testbed);
      checkStopped(row, first, { before, stopped, expected });
      const isDone = differences(row, stopped, expected).length === 0;
      const hasBegun = differences(row, stopped, before).some((key) => !SCRATCH_FILE.test(key));
      if (row.kind === 'steps' && stop.how !== 'kill' && first.code !== 0 && hasBegun && !isDone)
        ok(finishingCommand(first.text, args), 'no command to finish it is printed');
      if (first.code !== 0 && !(row.kind === 'once' && isDone)) {
        const next = (stop.how !== 'kill' && finishingCommand(first.text, args)) || args;
        await finish(row, testbed, next, expected, printed);
      }
      // A file that the disk refuses to delete can only be reported.
      const isReported = (key: string): boolean =>
        first.text.includes(
          `cannot delete ${testbed.file(/^file ([^:]+)/.exec(key)?.[1] ?? '?')},`,
        );
      // If it is an unfinished spare log segment, the server deletes it when it starts.
      const isSpare = (key: string): boolean =>
        stop.how === 'failure' && first.code === 0 && key.includes('.qlog.tmp: ');
      const wrong = differences(row, await observe(row, testbed), expected);
      deepStrictEqual(
        wrong.filter((key) => !isReported(key) && !isSpare(key)),
        [],
      );
      doesNotMatch(printed.join(), new RegExp(PASSWORD), 'a password is printed');
      return null;
    } catch (error) {
      const ends = printed.map((text) => text.trim().split('\n').at(-1));
      return [
        `${stop.how} at write ${stop.at}: ${(error as Error).message.replace(/\s+/g, ' ')}`,
        ...ends,
      ].join('\n> ');
    }
  });
}

function checkStopped(
  row: SweepRow,
  { code, text }: Stopped,
  { before, stopped, expected }: Record<'before' | 'stopped' | 'expected', Observed>,
): void {
  const changed = differences(row, stopped, before);
  const { whole, kind } = row;
  if (whole !== undefined && !Object.keys(stopped).some((key) => key.startsWith('guard '))) {
    const sides = [changed, differences(row, stopped, expected)];
    ok(!sides.every((keys) => keys.some((key) => whole.test(key))), 'half a result is unmarked');
  }
  if (code === null || code === 0) return;
  doesNotMatch(text, /\n +at /, 'a stack trace is printed');
  if (changed.length === 0) return;
  doesNotMatch(text, REFUSAL, `a refusal has changed ${changed[0]}`);
  match(text, EFFECT, `the failure does not mention its effect on ${changed[0]}`);
  if (kind === 'once') match(text, /"quoll (ls|get|tenants show)\b/, 'no check is named');
}

/** Does what the messages advise. */
async function finish(
  row: SweepRow,
  testbed: SweepTestbed,
  first: string[],
  expected: Observed,
  printed: string[],
): Promise<void> {
  const stopped = await observe(row, testbed);
  for (let args = first, runs = 0; runs < RERUNS_MAX; runs++) {
    const { code, err } = await rerun(row, testbed, args);
    printed.push(err);
    if (code === 0) return;
    deepStrictEqual(differences(row, await observe(row, testbed), stopped), []);
    if (differences(row, stopped, expected).length === 0) return;
    if (/credentials of .*digest:app/.test(err)) {
      ok(row.mayNeedCredentials?.(stopped, expected), 'the same user cannot finish');
      args = [...args, args.includes('--to-auth') ? '--to-auth' : '--auth', login('super')];
    } else {
      const named = finishingCommand(err, args);
      ok(named, 'the rerun fails, and names no command');
      args = named;
    }
  }
}

async function rerun(
  row: SweepRow,
  testbed: SweepTestbed,
  args: string[],
): Promise<{ code: number | null; err: string }> {
  if (!row.runsUntilSignal && !row.changesUser) return runWithStdio(args);
  const { code, text } = await row.stopper(testbed, args, { at: 0, how: 'kill' });
  return { code, err: text };
}

/** The last one in the text, with the secrets of the original arguments filled in. */
function finishingCommand(text: string, original: readonly string[]): string[] | undefined {
  if (text.includes('run the same command again')) return [...original];
  const line = [...text.matchAll(FINISHING)].at(-1)?.[1];
  return line?.match(/'[^']*'|\S+/g)?.map((word, i, words) => {
    if (word === 'CREDENTIALS') return original[original.lastIndexOf(words[i - 1] ?? '') + 1] ?? '';
    return word.replaceAll("'", '').replaceAll(':x:', `:${PASSWORD}:`);
  });
}

function differences({ mayRise }: SweepRow, found: Observed, wanted: Observed): string[] {
  const isAccepted = (key: string): boolean =>
    found[key] === wanted[key] ||
    ((key.startsWith('version ') || mayRise?.test(key) === true) &&
      Number(found[key]) > Number(wanted[key]));
  return Object.keys({ ...found, ...wanted })
    .filter((key) => !isAccepted(key))
    .map((key) => `${key}: ${found[key]} instead of ${wanted[key]}`);
}
