import { expect, it } from 'vitest';
import { PROBLEMS } from '../../problems/catalogue.ts';
import { runWithStdio } from '../stdio.test-helper.ts';

const explain = (...args: string[]) => runWithStdio(['explain', ...args]);

it('prints the steps first, with what is safe to delete from a full disk', async () => {
  const { code, out } = await explain('disk-full');
  expect(code).toBe(0);
  expect(out).toMatch(
    /^disk-full \(warning\): .*\n\nSteps:\n {2}1\. Free space.*\n {2}2\. Safe to/,
  );
  expect(out).toMatch(/Do not delete.*Clients see:.*Likely causes:.*QuollWritesRefused/s);
  expect(out).toContain('docs/reference/problems.md#disk-full');
});

it('prints every problem that an alert reports, whatever the case of its name', async () => {
  const { out } = await explain('quollvoternotcounted', '--json');
  const { problems } = JSON.parse(out) as { problems: { code: string }[] };
  expect(problems.map(({ code }) => code)).toEqual([
    'rolled-back',
    'voter-unreachable',
    'duplicate-process',
    'voter-without-vote',
  ]);
});

it('lists all codes without an argument', async () => {
  const lines = (await explain()).out.trimEnd().split('\n').slice(1);
  expect(lines.map((line) => line.split(' ')[0])).toEqual(PROBLEMS.map(({ code }) => code));
});

it.each([
  ['slow fsync', 'These codes mention it: slow-disk.'],
  ['constructor', 'Run "quoll explain" to list the codes.'],
  ['', 'Run "quoll explain" to list the codes.'],
])('refuses the unknown name "%s", and says how to go on', async (name, next) => {
  expect(await explain(name)).toMatchObject({
    code: 2,
    out: '',
    err: expect.stringContaining(next),
  });
});
