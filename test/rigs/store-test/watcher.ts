/** A long-running watch that survives member failures until it is closed. */

import { connect, type StoreClient } from '../../../src/store/client/index.ts';
import { digestIfBallast } from './ballast.ts';
import type { WatchRecord } from './checker/checker.ts';
import type { StoreEvent } from './checker/timeline.ts';

export interface WatcherOptions {
  readonly name: string;
  readonly endpoints: readonly string[];
  readonly prefix: string;
  readonly from: number;
  /** The highest revision for which a compaction was requested. */
  readonly compactRevision: () => number;
  readonly onEvent?: (event: StoreEvent) => void;
}

const timeoutMs = 5000;

export class Watcher {
  readonly #options: WatcherOptions;
  readonly #client: StoreClient<string>;
  readonly #parts: { readonly name: string; readonly from: number; seen: StoreEvent[] }[] = [];
  readonly violations: string[] = [];
  /** The revision of the last event. */
  revision = 0;
  #isClosed = false;
  #wake: () => void = () => {};

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#client = connect({ endpoints: options.endpoints, timeoutMs });
    void this.#run();
  }

  /** The received events, in contiguous parts. A new part starts whenever the watch restarts after a compaction. */
  get parts(): readonly WatchRecord[] {
    return this.#parts;
  }

  async #run(): Promise<void> {
    const { name, compactRevision } = this.#options;
    for (let { from } = this.#options; ; from = compactRevision()) {
      const error = await this.#watch(from).catch((error: unknown) => error);
      if (this.#isClosed) return;
      if (compactRevision() > Math.max(from, this.revision)) continue;
      this.violations.push(
        `the watch ${name} has failed after revision ${this.revision}: ${error}`,
      );
      return this.#wake();
    }
  }

  async #watch(from: number): Promise<void> {
    const { name, prefix, compactRevision, onEvent } = this.#options;
    const seen: StoreEvent[] = [];
    this.#parts.push({ name, from, seen });
    for await (const event of this.#client.watch({ prefix }, { from })) {
      const { key, revision } = event;
      const [value, before] = [
        digestIfBallast(key, event.value ?? null),
        digestIfBallast(key, event.before ?? null),
      ];
      // An event at the compacted revision may lack its previous value, because that value has been compacted away.
      const isKnown = event.before !== undefined || revision > compactRevision();
      const isOld = isRepeated(seen, key, revision);
      seen.push({ key, value, revision, ...(isKnown && { before }) });
      if (isOld)
        return this.#end(
          `received the event for ${key} at revision ${revision} out of order, or twice`,
        );
      this.revision = revision;
      onEvent?.({ key, value, revision });
      this.#wake();
    }
  }

  /** Records a violation and closes the watch, which could otherwise repeat the violation forever. */
  #end(what: string): void {
    this.violations.push(`the watch ${this.#options.name} ${what}`);
    this.close();
    this.#wake();
  }

  /** Resolves when the watch has reached `revision`, or has failed. */
  async until(revision: number): Promise<void> {
    while (this.revision < revision && this.violations.length === 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#client.close();
  }
}

/** Whether an event is a duplicate or out of order. None of the test's transactions changes a key twice. */
function isRepeated(seen: readonly StoreEvent[], key: string, revision: number): boolean {
  for (let at = seen.length - 1; at >= 0; at--) {
    const earlier = seen[at] as StoreEvent;
    if (earlier.revision < revision) return false;
    if (earlier.revision > revision || earlier.key === key) return true;
  }
  return false;
}

/**
 * Merges the events of all watches into the complete history. No revision is compacted before some watch has seen it.
 * `checkWatches` detects any disagreement between the watches.
 */
export function historyOf(watched: readonly WatchRecord[]): StoreEvent[] {
  const revisions = new Map<number, StoreEvent[]>();
  for (const { seen } of watched) {
    const byRevision = new Map<number, StoreEvent[]>();
    for (const event of seen)
      byRevision.set(event.revision, [...(byRevision.get(event.revision) ?? []), event]);
    for (const [revision, events] of byRevision) {
      const known = revisions.get(revision)?.length ?? 0;
      if (events.length > known) revisions.set(revision, events);
    }
  }
  return [...revisions].sort(([a], [b]) => a - b).flatMap(([, events]) => events);
}
