import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { Reader } from '../../common/base/reader.ts';
import { CommandHeader, CommandKind } from './command.ts';
import { LEVEL_SUPPORTED, Level } from './ensemble.ts';
import { fromHex, goldenCommands, goldenLine } from './golden.test-helper.ts';
import { Harness, stateAt } from './harness.test-helper.ts';
import { REPLAY_RULES, recordRule, replayRule } from './rule-logs.test-helper.ts';

const LEVELS = Array.from({ length: LEVEL_SUPPORTED }, (_, i) => i + 1);

function fileOf(name: string): string {
  return fileURLToPath(new URL(`testdata/${name.replaceAll(' ', '-')}.txt`, import.meta.url));
}

function linesOf(name: string): string[] {
  return readFileSync(fileOf(name), 'utf8').trim().split('\n');
}

function inputOf(line: string): string {
  return line.slice(0, line.indexOf(' '));
}

function recordOnce(name: string, record: () => string[]): void {
  if (!existsSync(fileOf(name))) writeFileSync(fileOf(name), `${record().join('\n')}\n`);
}

/**
 * A level's log must give the same results forever, because ensembles replay old logs and run mixed
 * versions. Record the log once, when its level is new, with `QUOLL_GOLDEN_LEVEL=<level> npx vitest
 * run src/core/state/golden`. That also records the new rows of `REPLAY_RULES`. Existing logs are
 * never overwritten.
 */
const { QUOLL_GOLDEN_LEVEL: wanted } = process.env;
if (wanted !== undefined) {
  const harness = new Harness(stateAt(1));
  recordOnce(`level ${wanted}`, () => goldenCommands().map((bytes) => goldenLine(harness, bytes)));
  for (const rule of REPLAY_RULES) recordOnce(`rules/${rule.name}`, () => recordRule(rule));
}

describe.each(LEVELS)('the golden log of level %i', (level) => {
  const lines = linesOf(`level ${level}`);
  const commands = lines.map((line) => fromHex(inputOf(line)));

  it('has commands of all kinds', () => {
    const header = new CommandHeader();
    const kinds = new Set<number>();
    for (const bytes of commands) {
      header.decode(new Reader(bytes));
      kinds.add(header.kind);
    }
    const known = Object.values(CommandKind).filter(
      (kind) => level > 1 || kind !== CommandKind.setMembership,
    );
    expect([...kinds].sort((a, b) => a - b)).toEqual(known);
    expect(lines.length).toBeGreaterThan(300);
  });

  it('replays to the recorded outcomes and digests', () => {
    const harness = new Harness(stateAt(1));
    commands.forEach((bytes, i) => {
      expect(goldenLine(harness, bytes), `command ${i + 1}`).toBe(lines[i]);
    });
    expect(harness.data('/zookeeper/config')).toContain('server.5=zk5');
    if (level >= Level.skipsAnyVersion) {
      expect(harness.stat('/wrap')).toMatchObject({ version: 0, aversion: 0 });
    }
  });
});

it.each(REPLAY_RULES)('replays $name at the levels $levels', ({ name }) => {
  const lines = linesOf(`rules/${name}`);
  expect(replayRule(lines.map(inputOf))).toEqual(lines);
});
