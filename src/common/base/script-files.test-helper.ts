import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

/** `QUOLL_REWRITE=1` records the current output. Review the diff before you commit it. */
const REWRITES = process.env.QUOLL_REWRITE === '1';

/** Defines one test per script in the folder, which compares its output with the recorded one. */
export function testScripts(folder: URL, run: (text: string) => string): void {
  describe('scripts', () => {
    it.each(readdirSync(folder))('%s', (name) => {
      const file = new URL(name, folder);
      const text = readFileSync(file, 'utf8');
      const result = run(text);
      if (REWRITES) writeFileSync(file, result);
      expect(result).toBe(REWRITES ? result : text);
    });
  });
}

/** Checks that the trace lines of a manual page are lines of a script, in the same order. */
export function testExample(page: URL, script: URL): void {
  it('the example in the manual shows the output of its script', () => {
    const recorded = readFileSync(script, 'utf8').split('\n');
    const shown = readFileSync(page, 'utf8').match(/^[A-E] (->|learns) .*/gm) ?? [];
    expect(shown.length).toBeGreaterThan(10);
    let next = 0;
    for (const line of shown) {
      next = recorded.indexOf(line, next) + 1;
      expect(next, line).toBeGreaterThan(0);
    }
  });
}
