import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { keyByName } from '../config/keys.ts';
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

function problemsOf(words: string[]): string[] {
  let command: Command = program;
  for (const word of words) {
    const next = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word));
    if (next === undefined) break;
    command = next;
  }
  if (command === program) return words[0] === 'help' ? [] : [`no command ${words[0]}`];
  const known = [...command.options.map(({ long }) => long), '--help'];
  const flags = words.flatMap((word) => /^--[a-z][a-z-]*/.exec(word) ?? []);
  return flags.filter((flag) => !known.includes(flag)).map((flag) => `no flag ${flag}`);
}

it('the commands that messages and pages quote exist, with their flags', () => {
  const quoted = texts.flatMap(({ path, text }) =>
    [
      ...text.matchAll(/(?:["'`]|^ *(?:\$ |npx )?)quoll ([a-z].*?)(?= {2}| -- | [|&#]|["'`;]|$)/gm),
    ].map(([, line = '']) => ({ path, line })),
  );
  expect(quoted.length).toBeGreaterThan(200);
  // Key derivation labels, such as "quoll gossip 1", are no commands.
  const commands = quoted.filter(({ line }) => !/^[a-z ]+ 1$/.test(line));
  const problems = commands.flatMap(({ path, line }) =>
    problemsOf(line.split(/[\s,:.]+/)).map((problem) => `${path}: ${line}: ${problem}`),
  );
  expect(problems).toEqual([]);
});

it('the keys that messages and pages tell users to set exist', () => {
  const named = texts.flatMap(({ path, text }) =>
    [...text.matchAll(/\b(quoll\.[a-z][\w.]*)=/g)].map(([, key = '']) => ({ path, key })),
  );
  expect(named.length).toBeGreaterThan(20);
  expect(named.filter(({ key }) => keyByName(key) === undefined)).toEqual([]);
});
