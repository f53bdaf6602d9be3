import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { keyByName } from '../server/config/keys.ts';
import type { CommandContext } from './command.ts';
import { createProgram } from './program.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const program = createProgram({ terminal: {} } as CommandContext);

/** Messages, help texts, alerts, scripts and the manual. */
const texts = ['src', 'docs', 'deploy']
  .flatMap((folder) =>
    readdirSync(ROOT + folder, { recursive: true }).map((path) => `${folder}/${path}`),
  )
  .filter((path) => /\.(tsx?|md|ya?ml|tpl|txt|sh|service)$/.test(path))
  .filter((path) => !/\.test|\/(sim|testdata)\//.test(path))
  .map((path) => ({
    path,
    // Long messages are split into concatenated literals.
    text: readFileSync(ROOT + path, 'utf8').replace(/['"`] \+\s+['"`]/g, ''),
  }));

/** Node.js takes these, and messages name them. */
const NODE_FLAGS = ['--max-old-space-size'];
/** The container's start names these flags of Docker. */
const DOCKER_FLAGS = ['--user', '--tmpfs', '--target'];

function commandOf(words: string[]): { command: Command; rest: string[] } {
  let command: Command = program;
  let rest = words;
  for (; rest.length > 0; rest = rest.slice(1)) {
    const next = command.commands.find((one) => [one.name(), ...one.aliases()].includes(rest[0]));
    if (next === undefined) break;
    command = next;
  }
  return { command, rest };
}

function problemsOf(words: string[]): string[] {
  const { command, rest } = commandOf(words);
  const isShell = command.name() === 'shell';
  if (command === program) return words[0] === 'help' ? [] : [`no command ${words[0]}`];
  return rest.flatMap((word, i) => {
    const flag = /^(--[a-z][a-z0-9-]*|-[a-zA-Z]$)/.exec(word)?.[0];
    if (flag === undefined || flag === '--help' || flag === '-h') return [];
    // The commands of the shell have their own letters.
    if (isShell && flag.length === 2) return [];
    const option = command.options.find(({ long, short }) => flag === long || flag === short);
    if (option === undefined) return [`no flag ${flag}`];
    const value = rest[i + 1] ?? '';
    const isWrong = /^[a-z]+$/.test(value) && option.argChoices?.includes(value) === false;
    return isWrong ? [`${flag} does not take ${value}`] : [];
  });
}

/** The string literals of a source file, without its comments. */
function literalsOf(text: string): string {
  const tokens =
    /\/\*[\s\S]*?\*\/|\/\/.*|('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`)/g;
  return [...text.matchAll(tokens)].flatMap(([, literal]) => literal ?? []).join('\n');
}

const sources = new Map(
  texts
    .filter(({ path }) => /^src\/(?!console).*\.ts$/.test(path))
    .map(({ path, text }) => [path, text]),
);

function importsOf(path: string, found = new Set([path])): Set<string> {
  for (const [, target] of sources
    .get(path)
    ?.matchAll(/^import (?!type )[^;]*?from '(\.[^']+)'/gms) ?? []) {
    const next = posix.join(posix.dirname(path), target);
    if (!found.has(next)) importsOf(next, found.add(next));
  }
  return found;
}

function flagsOf(command: Command): string[] {
  return [
    ...command.options.flatMap(({ flags }) => flags.match(/--[\w-]+/g) ?? []),
    ...command.commands.flatMap(flagsOf),
  ];
}

it('a flag that a message names by itself belongs to a command that can print the message', () => {
  const allowed = new Map<string, Set<string>>();
  for (const [path, text] of sources) {
    if (!path.startsWith('src/cli/commands/') || path.endsWith('/index.ts')) continue;
    const own = program.commands.filter((one) => new RegExp(`['\`]${one.name()}['\` ]`).test(text));
    for (const file of importsOf(path)) {
      // Completion applies the defaults of the command on the line, and prints no error.
      if (path.endsWith('/completion.ts') && file.startsWith('src/cli/defaults/')) continue;
      allowed.set(file, new Set([...(allowed.get(file) ?? []), ...own.flatMap(flagsOf)]));
    }
  }
  const everywhere = new Set(flagsOf(program));
  // A server also answers the commands of other processes.
  const flagsAt = (path: string): Set<string> =>
    path.startsWith('src/image/')
      ? new Set([...everywhere, ...DOCKER_FLAGS])
      : (path.startsWith('src/cli/') && allowed.get(path)) || everywhere;
  const named = [...sources].flatMap(([path, text]) => {
    // The other test checks the flags that follow a command. Other programs have their own.
    const prose = literalsOf(text).replace(
      / -- .*|\b(quoll|kubectl|helm|jq|git) [a-z](?:(?! -- )[^"'`\n])*/g,
      '',
    );
    return [...prose.matchAll(/[ (](--[a-z][a-z0-9-]*[a-z0-9])(?![\w-])/g)].map(([, flag]) => ({
      path,
      flag,
    }));
  });
  expect(named.length).toBeGreaterThan(100);
  const isKnown = ({ path, flag }): boolean =>
    flag === '--help' || NODE_FLAGS.includes(flag) || flagsAt(path).has(flag);
  expect(named.filter((one) => !isKnown(one))).toEqual([]);
});

it('the commands that messages and pages quote exist, with their flags', () => {
  const quoted = texts.flatMap(({ path, text }) =>
    [
      ...text.matchAll(
        /(?:["'`]|\b(?:[Rr]un|[Uu]se|with|and|or) |^ *(?:\$ |npx )?)quoll ([a-z].*?)(?= {2}| -- | (?:and|or) quoll | [|&#]|["'`;]|$)/gm,
      ),
    ].map(([, line = '']) => ({ path, line })),
  );
  expect(quoted.length).toBeGreaterThan(200);
  // Key derivation labels, such as "quoll gossip 1", are no commands.
  const commands = quoted.filter(({ line }) => !/^[a-z ]+ 1$/.test(line));
  const problems = commands.flatMap(({ path, line }) =>
    problemsOf(line.split(/[\s,:.\\]+/)).map((problem) => `${path}: ${line}: ${problem}`),
  );
  expect(problems).toEqual([]);
});

it('the keys that messages and pages tell users to set exist', () => {
  const named = texts.flatMap(({ path, text }) =>
    [...text.matchAll(/\b(quoll\.[a-z][\w.]*)=|(?:[Rr]aise|[Ss]et) (quoll\.[a-z][\w.]*\w)/g)].map(
      ([, assigned, raised]) => ({ path, key: assigned ?? raised }),
    ),
  );
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter(({ key }) => keyByName(key) === undefined)).toEqual([]);
});
