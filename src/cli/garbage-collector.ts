import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterUnref } from '../common/timers.ts';

/**
 * Tunes V8's garbage collector for a busy store member.
 *
 * - V8 allocates objects directly in the old generation if earlier objects from the same allocation site were
 *   long-lived (pretenuring). Most write commands are long-lived, but reads are not. With pretenuring, completed
 *   requests would stay in memory until the next full collection. Disabling it cuts a read's CPU time by a third.
 * - V8 scavenges the young generation with several threads. On busy CPUs, the node then waits for the slowest thread.
 *   With one thread, its pauses are less than half as long.
 */
export function tuneGarbageCollector(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
  setFlagsFromString('--no-parallel-scavenge');
}

const mebibyte = 2 ** 20;

/** At or above this memory budget, uncollected garbage is a small part of the budget and needs no extra limits. */
const largeBudgetBytes = 768 * mebibyte;

/** Sets the garbage collector up for a store with this memory budget, in bytes. */
export function applyMemoryBudget(budgetBytes: number): void {
  letHeapGrowBy(Math.min(budgetBytes / 5, 128 * mebibyte));
  if (budgetBytes < largeBudgetBytes) limitUncollectedGarbage(budgetBytes);
}

/**
 * Lets the heap grow by about `bytes` between full garbage collections. By default, V8 starts a full collection when
 * the heap and new buffers have grown by a fraction of the heap size. A store member has a small heap and many
 * short-lived buffers, so V8 would collect several times a second, discarding compiled code each time.
 */
function letHeapGrowBy(bytes: number): void {
  const percent = Math.round((100 * bytes) / getHeapStatistics().used_heap_size);
  // For a large heap, pass 0 to select V8's default policy, which already allows at least `bytes` of growth.
  setFlagsFromString(`--heap-growing-percent=${percent < 50 ? 0 : Math.min(percent, 400)}`);
  afterUnref(1000, () => letHeapGrowBy(bytes));
}

/** How often to poll the memory usage, in milliseconds. */
const pollIntervalMs = 20;

/**
 * Limits two sources of memory overhead that Node.js offers no run-time setting for:
 *
 * - The young generation grows to 32 MiB or more, unless the process's own cgroup has a memory limit. V8 is unaware of
 *   `--memory-bytes` and of limits on parent cgroups. In a container of up to 512 MiB, V8 keeps the young generation at
 *   2 to 7 MiB, and more garbage reaches the old generation instead.
 * - Regardless of the memory limit, 64 MiB of unreachable buffers accumulate before V8 frees them.
 */
function limitUncollectedGarbage(budgetBytes: number): void {
  setFlagsFromString('--expose-gc');
  // Free buffers within the collection, so that the usage that is measured after it is exact.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  const policy = new CollectionPolicy(budgetBytes, usedBytes, {
    scavenge: () => collect({ type: 'minor' }),
    collect: () => collect(),
  });
  let mayGrow = true;
  const poll = (): void => {
    afterUnref(pollIntervalMs, poll);
    const young = mayGrow && getHeapSpaceStatistics().find((it) => it.space_name === 'new_space');
    if (young && young.space_size >= budgetBytes / 32) {
      setFlagsFromString('--semi-space-growth-factor=1');
      mayGrow = false;
    }
    policy.poll();
  };
  poll();
}

function usedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

interface Collector {
  /** Collects the young generation. */
  scavenge(): void;
  /** Collects the whole heap. */
  collect(): void;
}

/** Decides when to force a garbage collection, from the growth of the heap and the buffers. */
export class CollectionPolicy {
  readonly #budgetBytes: number;
  readonly #usedBytes: () => number;
  readonly #collector: Collector;
  /** The lowest usage since the last collection of any kind, and since the last full one. */
  #sinceAnyBytes: number;
  #sinceFullBytes: number;

  constructor(budgetBytes: number, usedBytes: () => number, collector: Collector) {
    this.#budgetBytes = budgetBytes;
    this.#usedBytes = usedBytes;
    this.#collector = collector;
    this.#sinceAnyBytes = usedBytes();
    this.#sinceFullBytes = this.#sinceAnyBytes;
  }

  poll(): void {
    // Most buffers die young, and a scavenge frees those in a fraction of the time of a full collection.
    if (this.#isDue(this.#sinceAnyBytes + this.#budgetBytes / 64)) {
      this.#collector.scavenge();
      this.#sinceAnyBytes = this.#usedBytes();
    }
    if (this.#isDue(this.#sinceFullBytes + this.#budgetBytes / 32)) {
      this.#collector.collect();
      this.#sinceFullBytes = this.#usedBytes();
    }
    const bytes = this.#usedBytes();
    this.#sinceAnyBytes = Math.min(this.#sinceAnyBytes, bytes);
    this.#sinceFullBytes = Math.min(this.#sinceFullBytes, bytes);
  }

  /** A collection blocks the process, so force one only under memory pressure, and only if it may free a lot. */
  #isDue(limitBytes: number): boolean {
    const pressureBytes = Math.max(this.#budgetBytes / 3, this.#budgetBytes - 256 * mebibyte);
    return this.#usedBytes() >= Math.max(limitBytes, pressureBytes);
  }
}
