import type { MoveReport } from '../../common/subtree/move.ts';
import type { WriteReport } from '../../common/subtree/report.ts';
import { count } from './format.ts';
import type { Run } from './run.ts';

/** A dry run lists the paths too. */
export function printReport(
  run: Run,
  report: WriteReport & Partial<MoveReport>,
  dryRun: boolean,
): void {
  const { output, json } = run;
  if (json) {
    output.json({ dryRun, ...report });
    return;
  }
  const { created, updated, skipped, unchanged, deleted = 0, surplus } = report;
  if (dryRun) {
    const lists = { create: created, update: updated, skip: skipped, delete: surplus };
    for (const [verb, paths] of Object.entries(lists))
      if (paths.length > 0) output.line(paths.map((path) => `${verb} ${path}`).join('\n'));
  }
  const others = Object.entries({
    updated: updated.length,
    unchanged,
    'differing and skipped': skipped.length,
    'deleted from the source': deleted,
    'deleted from the destination': surplus.length,
  }).flatMap(([label, amount]) => (amount === 0 ? [] : `${amount} ${label}`));
  const summary = [`${count(created.length, 'znode')} created`, ...others].join(', ');
  output.line(dryRun ? `dry run: ${summary}` : summary);
}
