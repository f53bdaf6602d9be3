// The server keeps nothing between a dry run and the run that follows it. The dry run returns a
// hash of its plan instead, and the run compares that with its own plan before it writes.
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { parentPath } from '../../../../common/base/path.ts';
import type { CheckedPlan } from '../../../../common/subtree/check.ts';
import { SubtreeError } from '../../../../common/subtree/errors.ts';
import { eachPaced } from '../../../../common/subtree/pace.ts';
import { withAncestors } from '../../../../common/subtree/paths.ts';

export const planSchema: z.ZodOptional<z.ZodString> = z
  .string()
  .regex(/^[0-9a-f]{64}$/, 'must be the plan of a dry run')
  .optional()
  .describe('From a dry run. The request is refused if it would now do something else.');

/** The plan of one request. */
export class PlanCheck {
  private readonly confirmed: string | undefined;
  private readonly hash = createHash('sha256');

  /** Without `confirmed`, any plan is accepted. */
  constructor(confirmed: string | undefined) {
    this.confirmed = confirmed;
  }

  /** For the response. */
  get plan(): string {
    return this.hash.copy().digest('hex');
  }

  /**
   * The source's data is left out: a preview does not show it, and a copy of newer data loses
   * nothing. A znode that will be overwritten must be the very one that the dry run saw.
   */
  readonly ofWrite = async (plan: CheckedPlan): Promise<void> => {
    await eachPaced(plan.targets, (target) => {
      const stat = target.action === 'update' ? target.current?.stat : undefined;
      this.add(target.action, target.path, stat?.mzxid, stat?.aversion);
    });
    const { madePublic, expiring, counters } = plan.report;
    const lowCounters = counters.filter(({ isRaised }) => !isRaised).map(({ path }) => path);
    this.add(madePublic, expiring, lowCounters, [...plan.lostTtls.keys()], plan.ancestorNotes);
    // A move deletes its whole source, except for the ancestors of ephemeral znodes.
    const staying = plan.command === 'mv' ? plan.skippedEphemerals.map(parentPath) : [];
    this.add([...withAncestors(staying)].sort());
    this.compare();
  };

  /** The other znodes are left out, or a subtree with busy locks could never be protected. */
  readonly ofAcls = async (madePublic: readonly string[]): Promise<void> => {
    await eachPaced(madePublic, (path) => this.add(path));
    this.compare();
  };

  private add(...facts: unknown[]): void {
    this.hash.update(JSON.stringify(facts));
  }

  private compare(): void {
    if (this.confirmed === undefined || this.confirmed === this.plan) return;
    const message = 'the tree has changed since the preview; nothing was changed; preview it again';
    throw new SubtreeError('conflict', message);
  }
}
