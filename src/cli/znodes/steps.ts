import { errorOf } from '../../base/error-of.ts';
import { memoryBudget } from '../../base/memory-budget.ts';
import type { OnProgress } from '../../datadir/progress.ts';
import { processMemory } from '../../io/node/process-facts.ts';
import { isInDoubt } from '../../subtree/errors.ts';
import type { ListOptions } from '../../subtree/read.ts';
import type { PhaseProgress } from '../../subtree/steps.ts';
import { CommandError } from '../exit-code.ts';
import { withProgress } from '../progress.ts';
import { interruptible } from '../signals.ts';

const LABELS: Readonly<Record<PhaseProgress['phase'], string>> = {
  read: 'reading',
  compare: 'comparing',
  write: 'writing',
  delete: 'deleting',
  acl: 'setting ACLs',
};

export function inputHeapBytes(): number {
  return memoryBudget(processMemory()).inputBytes;
}

/**
 * Runs a subtree operation with a status line, and stops it between requests on Ctrl-C. An error
 * gets `ifPartial` appended if the operation may have written something.
 */
export async function withSteps<T>(
  work: (steps: ListOptions) => Promise<T>,
  ifPartial = '',
): Promise<T> {
  let hasWritten = false;
  const run = (signal: AbortSignal, show: OnProgress): Promise<T> => {
    const onProgress = ({ phase, done, total }: PhaseProgress): void => {
      hasWritten ||= phase !== 'read' && phase !== 'compare';
      // A new text is drawn at once, so the count changes in steps.
      const soFar = total === null && done >= 1_000 ? `: ${done - (done % 1_000)} znodes` : '';
      show({ step: LABELS[phase] + soFar, done, total: total ?? 0 });
    };
    return work({ signal, onProgress, heapBytesMax: inputHeapBytes() });
  };
  try {
    return await interruptible((signal) => withProgress((show) => run(signal, show)));
  } catch (error) {
    if (ifPartial === '' || !(hasWritten || isInDoubt(error))) throw error;
    throw new CommandError(`${errorOf(error).message}; ${ifPartial}`, { cause: error });
  }
}
