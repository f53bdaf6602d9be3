import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { commandText } from './command-text.ts';
import { printable } from './printable.ts';

const hasShell = it.skipIf(process.platform === 'win32');
const VISIBLE = [...' "$`\'!\\;&|<>(){}[]*?#~=-/aé😀', '$(echo ran)', '`echo ran`'];

function wordsOf(parts: string[]): string[] {
  return fc.sample(fc.string({ unit: fc.constantFrom(...parts), maxLength: 6 }), 500);
}

function run(shell: string, script: string): string[] {
  return execFileSync(shell, ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1);
}

it('quotes only the arguments that need it', () => {
  expect(commandText`quoll replace ${3} ${[]} ${['--server', 'a:1,b:2']} ${'/a b'} ${''}`).toBe(
    "quoll replace 3 --server a:1,b:2 '/a b' ''",
  );
  expect(commandText`quoll check ${'C:\\my data'}`).toBe("quoll check 'C:\\my data'");
});

hasShell.each([
  ['sh', VISIBLE],
  ['bash', [...VISIBLE, ...'\n\t\x1b\u2028\u202e']],
])('%s reads each value as one argument', (shell, parts) => {
  const words = wordsOf(parts);
  const line = commandText`printf '%s\\0' ${words}`;
  expect(printable(line)).toBe(line);
  expect(run(shell, line)).toEqual(words);
});

hasShell('runs nothing if it is pasted with the quotes of its message', () => {
  const words = wordsOf(VISIBLE);
  const pasted = words.map((word) => `"${commandText`quoll rm ${word}`}"`);
  const results = run('sh', `printf '%s\\0' ${pasted.join(' ')}`);
  const countEchoes = (text: string): number => text.split('echo').length;
  expect(results.map(countEchoes)).toEqual(words.map(countEchoes));
});
