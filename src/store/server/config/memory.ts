/** How much memory this process may use. */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The least of the machine's memory, the limit of the control group, and the limit of the heap. In bytes. */
export function availableMemoryBytes(): number {
  const constrained = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return Math.min(totalmem(), constrained, getHeapStatistics().heap_size_limit);
}
