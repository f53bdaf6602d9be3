import type { Command, Option } from 'commander';
import { describe, expect, it } from 'vitest';
import { GROUPS } from './commands/groups.ts';
import { flagKeys } from './configuration/flags.ts';
import { durationOption } from './durations.ts';
import { createProgram } from './program.ts';
import { Kept } from './terminal.test-helper.ts';

const kept = new Kept();
const program = createProgram({ terminal: kept.terminal, setExitCode: () => {} });

function descendantsOf(parent: Command, prefix = ''): [name: string, command: Command][] {
  return parent.commands.flatMap((command) => {
    const name = prefix + command.name();
    return [[name, command], ...descendantsOf(command, `${name} `)];
  });
}

const commands = descendantsOf(program);

/** The options that break a rule, as `command flags`. */
function offenders(isWrong: (option: Option, name: string) => boolean): string[] {
  return commands.flatMap(([name, { options }]) =>
    options.filter((option) => isWrong(option, name)).map(({ flags }) => `${name} ${flags}`),
  );
}

/** The released flags that also take a bare number, and the value of `2m`. Closed to new flags. */
const BARE_NUMBERS: Readonly<Record<string, number>> = {
  'wait --timeout': 120,
  'safe-to-stop --timeout': 120,
  'shed --over': 120,
  'bench --duration': 120,
  'shell --timeout': 120_000,
  'create --ttl': 120_000,
};

/** The commands that take no `--json`, by reason. */
const WITHOUT_JSON = {
  'runs until it is stopped, or is interactive': 'serve, shell, edit, lock',
  'prints a format of its own': '4lw, dump, completion, version, tenants digest, tenants suggest',
  'has no result but its exit code':
    'wait, pre-stop, shed, transfer-leadership, replace, resolve, certs, cutover, cancel-take-over, ' +
    'tenants apply, tenants off, tenants rollback, sessions end, archive remove, archive begin, ' +
    'move-from-debian',
};

describe('every command', () => {
  it('is in a group of --help (commands/groups.ts)', () => {
    const grouped = Object.values(GROUPS).join(' ').split(' ');
    const names = program.commands.map((command) => command.name());
    expect(names.filter((name) => !grouped.includes(name))).toEqual([]);
    program.outputHelp();
    expect(kept.out.match(/^\w.*:$/gm)).toEqual(['Options:', ...Object.keys(GROUPS), 'Examples:']);
  });

  it.each([
    ['-n', '--dry-run'],
    ['-y', '--yes'],
  ])('spells %s, %s in full, and uses neither for anything else', (letter, word) => {
    const isOne = ({ short, long }: Option) => short === letter || long === word;
    expect(offenders((one) => isOne(one) && one.flags !== `${letter}, ${word}`)).toEqual([]);
  });

  it.each([
    ['--dry-run', /^--(preview|simulate|no-?op|pretend|check-only)$/],
    ['--yes', /^--(assume-yes|no-confirm|confirm|no-prompt|non-interactive)$/],
    ['--json', /^--(format|output|output-format|ndjson|jsonl)$/],
    ['--digest-alg', /^--(alg|algorithm|digest-algorithm|hash)$/],
    ['--until', /^--(to|end|before|at|as-of|up-to)$/],
  ])('has no other word for %s', (_, synonyms) => {
    // These have other meanings: a destination, and the transaction after that of `--until`.
    const distinct = ['undo --to', 'undo --before'];
    const isOther = ({ short = '', long = '' }: Option, name: string) =>
      [short, long].some((flag) => synonyms.test(flag) && !distinct.includes(`${name} ${flag}`));
    expect(offenders(isOther)).toEqual([]);
  });

  it('has --json, without a value, if it reports something', () => {
    const hasJson = ({ options }: Command) => options.some(({ flags }) => flags === '--json');
    const without = commands.filter(([, one]) => one.commands.length === 0 && !hasJson(one));
    const excused = Object.values(WITHOUT_JSON).flatMap((names) => names.split(', '));
    expect(without.map(([name]) => name).sort()).toEqual(excused.sort());
  });

  it('takes both --config and --data-dir, if it can find a local server', () => {
    const has = ({ options }: Command, flag: string) => options.some(({ long }) => long === flag);
    const finds = (one: Command) =>
      ['--server', '--config', '--data-dir'].some((flag) => has(one, flag));
    const lacking = (flag: string) =>
      commands.filter(([, one]) => finds(one) && !has(one, flag)).map(([name]) => name);
    // It starts a server, whose file is its argument.
    expect(lacking('--config')).toEqual(['serve']);
    // They read an archive, and only zoo.cfg has its URL.
    expect(lacking('--data-dir')).toEqual(['archive list', 'archive verify', 'archive remove']);
  });

  it('lists its exit codes in --help', () => {
    const lists = (command: Command) => {
      const help = new Kept();
      command.configureOutput({ writeOut: help.terminal.out }).outputHelp();
      return /^(Exit codes:|The exit code)/m.test(help.out);
    };
    expect(commands.filter(([, one]) => !lists(one)).map(([name]) => name)).toEqual([]);
  });

  it('takes a zxid, a time or an age for --since and --until', () => {
    const accepts = ({ parseArg }: Option) =>
      ['0x10', '2026-03-01T14:30:00Z', '15m'].every((text) => parseArg?.(text, undefined));
    expect(offenders((one) => /^--(since|until)$/.test(one.long ?? '') && !accepts(one))).toEqual(
      [],
    );
  });

  it('declares each duration with durationOption (durations.ts)', () => {
    const words =
      'timeout interval every after over ttl lag delay window time age for duration period ' +
      'wait grace deadline retention lifetime seconds ms days';
    const byName = new RegExp(`-(${words.replaceAll(' ', '|')})$`);
    const byValue = /[<[](ms|s|millis\w*|sec\w*|minutes|hours|days|time|age|interval)[>\]]/;
    const byHelp = /\b(how long|(milli)?seconds|minutes|hours|days|ms)\b/;
    const isDuration = ({ long = '', flags, description, required, optional }: Option) =>
      (required || optional) &&
      (byName.test(long) || byValue.test(flags) || byHelp.test(description));
    expect(offenders((one) => isDuration(one) && !one.flags.endsWith(' <duration>'))).toEqual([]);
  });

  it('takes a unit for each duration, and a bare number only where it was released', () => {
    const isWrong = ({ flags, long = '', parseArg, description }: Option, name: string) => {
      // The flags that set keys are tested with `quoll config`, and `certs` counts in days.
      if (!flags.endsWith('<duration>') || flagKeys().has(long) || name === 'certs') return false;
      const parse = (text: string) => {
        try {
          return parseArg?.(text, undefined);
        } catch {
          return null;
        }
      };
      const released = BARE_NUMBERS[`${name} ${long}`];
      if (released === undefined) return parse('1m') !== 60_000 || parse('60') !== null;
      return parse('2m') !== released || parse('60') !== 60 || !description.includes('bare number');
    };
    expect(offenders(isWrong)).toEqual([]);
  });
});

describe('a duration', () => {
  const parse = (text: string, rule = {}) =>
    durationOption('--a', '', rule).parseArg?.(text, undefined);

  it.each([
    ['0', {}, 0],
    ['250ms', {}, 250],
    ['1.1s', {}, 1_100],
    ['2h', {}, 7_200_000],
    ['500ms', { bare: 's' }, 0.5],
    ['48h', { bare: 'd', isWhole: true }, 2],
  ])('%s with %j is %d', (text, rule, value) => {
    expect(parse(text, rule)).toBe(value);
  });

  it.each([
    ...['', '5', '-5s', '5 s', '5M', '1e3s', '1m30s', '25d'].map((text) => [text, {}] as const),
    ['0', { min: 1 }],
    ['12h', { bare: 'd', isWhole: true }],
  ])('%j with %j is refused', (text, rule) => {
    expect(() => parse(text, rule)).toThrow('must be a duration such as 90s');
  });
});
