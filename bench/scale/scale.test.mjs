import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CLIENT_ROWS } from './client-rows.mjs';
import { longestPauses } from './pauses.mjs';
import { publishedRows, report, writeReport } from './report.mjs';
import { runRow } from './run-row.mjs';
import { TREE_ROWS } from './tree-rows.mjs';

describe('the longest pauses', () => {
  const window = { fromMs: 1000, toMs: 2000 };
  const textOf = (...lines) => `${[...lines, 'turn 2000 2005 0'].join('\n')}\n`;

  it('are those within the window', () => {
    const text = textOf('turn 100 900 800', 'gc 200 700', 'turn 1100 1130 20', 'gc 1500 1507');
    expect(longestPauses(text, window)).toEqual({ turnMs: 20, gcMs: 7 });
  });

  it('do not count a collection as part of its turn', () => {
    const text = textOf('turn 1100 1200 100', 'gc 1110 1185');
    expect(longestPauses(text, window)).toEqual({ turnMs: 25, gcMs: 75 });
  });

  it('are unknown until the probe has reported a turn after the window', () => {
    expect(longestPauses('', window)).toBeNull();
    expect(longestPauses('turn 1900 2100 200\nturn 2100 21', window)).toBeNull();
  });
});

describe('a row', () => {
  async function run(second, checkServers = () => {}) {
    const site = { start() {}, checkServers, close: vi.fn() };
    const passing = { prepare: () => ({ work() {} }) };
    const plan = { steps: { a: passing, b: { prepare: () => second }, c: passing } };
    const results = [];
    const measure = async (_, { work }) => {
      await work();
      return 'figures';
    };
    vi.useFakeTimers();
    onTestFinished(() => vi.useRealTimers());
    const ended = runRow(site, plan, 5000, (result) => results.push(result), measure);
    await vi.runAllTimersAsync();
    await ended;
    expect(site.close).toHaveBeenCalledOnce();
    return results;
  }
  const fail = () => {
    throw new Error('it broke');
  };

  it.each([
    ['its work fails', { work: fail }, 'it broke'],
    ['its effect is wrong', { work() {}, verify: fail }, 'it broke'],
    ['it never ends', { work: () => new Promise(() => {}) }, 'it took over 5 s'],
  ])('has no figures from a step on, if %s', async (_, second, reason) => {
    const failure = `the step "b" failed: ${reason}`;
    expect(await run(second)).toEqual([
      { step: 'a', figures: 'figures' },
      { step: 'b', failure },
      { step: 'c', failure },
    ]);
  });

  it('has no figures for a step during which a server exits', async () => {
    const check = vi.fn();
    const results = await run({ work: () => void check.mockImplementation(fail) }, check);
    expect(results[1]).toEqual({ step: 'b', failure: 'the step "b" failed: it broke' });
  });
});

describe('the report', () => {
  const plans = { row: () => ({ steps: { main: { title: 'Work' } } }) };
  const options = { rows: ['row'], servers: ['quoll', 'zookeeper'], scale: 1 };
  const key = { row: 'row', step: 'main', server: 'quoll', scale: 1, machine: {} };
  const figures = {
    timeMs: 1500,
    waitMs: 20,
    cpuMs: 900,
    peakBytes: 3e8,
    elections: 1,
    expired: 0,
  };
  const linesOf = (...results) => report(plans, results, options).split('\n').slice(2);

  it('shows only results at its scale', () => {
    const small = { ...key, server: 'zookeeper', scale: 0.01, figures };
    expect(linesOf({ ...key, figures }, small).slice(0, 2)).toEqual([
      '| Work | Quoll | 1.5 s | 20 ms | 900 ms | 300 MB | 1 | 0 | – | – | 1 |',
      '|  | ZooKeeper | not measured | – | – | – | – | – | – | – | – |',
    ]);
  });

  it('shows a failure instead of the figures of an earlier run', () => {
    const lines = linesOf({ ...key, figures }, { ...key, failure: 'it\nbroke' });
    expect(lines[0]).toBe('| Work | Quoll | **failed** | – | – | – | – | – | – | – | 1 |');
    expect(lines).toContain('- Work, Quoll: it broke');
  });

  describe('of some rows', () => {
    const all = { ...CLIENT_ROWS, ...TREE_ROWS };
    const allOptions = { ...options, rows: Object.keys(all) };
    const earlier = Object.entries(all).flatMap(([row, plan]) =>
      Object.keys(plan(options.scale).steps).map((step) => ({
        ...key,
        row,
        step,
        machine: { commit: 'old' },
        version: '8',
        figures,
      })),
    );
    const marker = '<!-- scale: written by npm run bench:scale -- --report --markdown -->';
    const page = `${marker}\n\n${report(all, earlier, allOptions)}\n\n<!-- end of results -->\n`;
    const textOf = (...results) => report(all, results, allOptions, publishedRows(page));

    it('keeps the published figures of the others', () => {
      expect(page).toContain(`-->\n\n${textOf()}\n\n<!--`);
    });

    it('names its own setup for those rows alone', () => {
      const [step] = Object.keys(all.idle(1).steps);
      const machine = { commit: 'new' };
      const lines = textOf({ ...key, row: 'idle', step, machine, version: '9', figures }).split(
        '\n',
      );
      expect(lines.filter((text) => text.endsWith(' | 1 |'))).toEqual([
        '| Only the bystanders | Quoll | 1.5 s | 20 ms | 900 ms | 300 MB | 1 | 0 | – | – | 1 |',
      ]);
      expect(lines.join('\n')).toMatch(
        /^- Setup 1: Quoll 9, commit new on .*\n- Setup 2: Quoll [\d.]+, commit (?!new)/m,
      );
    });
  });

  it('keeps the rest of a page, and replaces its own section', () => {
    const directory = mkdtempSync(join(tmpdir(), 'quoll-scale-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, 'page.md');
    writeFileSync(file, '# Title\n');
    for (const text of ['first', 'second']) writeReport(file, () => text);
    expect(readFileSync(file, 'utf8')).toMatch(/^# Title\n\n<!--.*-->\n\nsecond\n\n<!--.*-->\n$/);
  });
});
