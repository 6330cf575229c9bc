/**
 * Decides whether to fsync on the main thread or in the thread pool.
 *
 * The thread pool adds at least 50 microseconds per fsync, and much more on a busy host. If the disk takes 100
 * microseconds, that matters. If it takes 5,000, it does not, and the node can do other work meanwhile. So small writes
 * are synced on the main thread as long as fsyncs are quick.
 *
 * Each quick fsync earns one credit, and a slow one costs one for each millisecond of excess. An outlier of a few
 * milliseconds therefore changes nothing, but after a stall, several quick fsyncs must follow in the thread pool.
 */

/** An fsync counts as quick up to this duration, including the thread pool's overhead. */
const maxQuickSyncMs = 1;

const minInlineCredits = 8;
const maxCredits = 16;

/** Larger writes always use the thread pool. */
const maxInlineBytes = 64 * 1024;

export class SyncScheduler {
  #credits = 0;

  /** Whether a write of this size and its sync are expected to be quick. */
  shouldSyncInline(bytes: number): boolean {
    return this.#credits >= minInlineCredits && bytes <= maxInlineBytes;
  }

  /** Records how long a sync took. */
  record(durationMs: number): void {
    const earned = durationMs <= maxQuickSyncMs ? 1 : maxQuickSyncMs - durationMs;
    this.#credits = Math.max(0, Math.min(maxCredits, this.#credits + earned));
  }
}
