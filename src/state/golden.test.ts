import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { Reader } from '../base/reader.ts';
import { CommandHeader, CommandKind } from './command.ts';
import { LEVEL_SUPPORTED, Level } from './ensemble.ts';
import { fromHex, goldenCommands, goldenLine } from './testing/golden.ts';
import { Harness } from './testing/harness.ts';

const LEVELS = Array.from({ length: LEVEL_SUPPORTED }, (_, i) => i + 1);

function fileOf(level: number): string {
  return fileURLToPath(new URL(`testdata/level-${level}.txt`, import.meta.url));
}

/**
 * A level's log must give the same results forever, because ensembles replay old logs and run mixed
 * versions. Record the log once, when its level is new, with `QUOLL_GOLDEN_LEVEL=<level> npx vitest
 * run src/state/golden`. Existing logs are never overwritten.
 */
const { QUOLL_GOLDEN_LEVEL: wanted } = process.env;
if (wanted !== undefined && !existsSync(fileOf(Number(wanted)))) {
  const harness = new Harness();
  const lines = goldenCommands().map((bytes) => goldenLine(harness, bytes));
  writeFileSync(fileOf(Number(wanted)), `${lines.join('\n')}\n`);
}

describe.each(LEVELS)('the golden log of level %i', (level) => {
  const lines = readFileSync(fileOf(level), 'utf8').trim().split('\n');
  const commands = lines.map((line) => fromHex(line.split(' ')[0] as string));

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
    const harness = new Harness();
    commands.forEach((bytes, i) => {
      expect(goldenLine(harness, bytes), `command ${i + 1}`).toBe(lines[i]);
    });
    expect(harness.data('/zookeeper/config')).toContain('server.5=zk5');
    if (level >= Level.skipsAnyVersion) {
      expect(harness.stat('/wrap')).toMatchObject({ version: 0, aversion: 0 });
    }
  });
});
