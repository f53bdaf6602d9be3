import { bytesText } from '../../../common/base/format.ts';
import { memoryBudget, type ProcessMemory } from '../../../common/base/memory-budget.ts';
import { unusable } from '../unusable.ts';

/** About what one decoded ACL entry or operation takes. */
export const ITEM_HEAP_BYTES = 256;

/** Refuses data that would exhaust the JavaScript heap, which aborts the process. */
export class HeapLimit {
  private readonly bytesMax: number;

  constructor(memory?: ProcessMemory) {
    this.bytesMax = memoryBudget(memory).inputBytes;
  }

  check(file: string, bytes: number): void {
    if (bytes <= this.bytesMax) return;
    throw unusable(
      file,
      `sessions, ACLs or one transaction need more than ${bytesText(this.bytesMax)} of heap`,
      'Raise it with NODE_OPTIONS=--max-old-space-size=MIB',
    );
  }
}
