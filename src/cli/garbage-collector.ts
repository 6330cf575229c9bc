import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { ifStillRunning } from '../rpc/timers.ts';

/**
 * Sets V8's garbage collector up for a busy node.
 *
 * - V8 puts new objects among the long-lived ones if earlier objects from the same line of code have
 *   lived long. A node keeps most commands, but no reads. So ended requests would stay until the
 *   next full collection, with all that they refer to. Without this guess, a read takes a third less
 *   processor time.
 * - V8 collects new objects with several threads. On busy processors, the node then waits for the
 *   slowest of them. With one thread, its pauses are less than half as long.
 */
export function tuneGarbageCollector(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
  setFlagsFromString('--no-parallel-scavenge');
}

/** A heap below this size may grow to four times its size between two full collections. */
const smallHeapBytes = 64 * 1024 * 1024;

/**
 * V8 collects a small heap each time it has grown by a few megabytes, and then drops some compiled
 * code. A store's heap grows with every write, so this lets it pass the small sizes in large steps.
 */
export function letSmallHeapGrow(): void {
  setFlagsFromString('--heap-growing-percent=300');
  const look = (): void => {
    if (getHeapStatistics().used_heap_size < smallHeapBytes) ifStillRunning(1000, look);
    else setFlagsFromString('--heap-growing-percent=0');
  };
  look();
}
