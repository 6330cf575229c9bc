/** Checks linearizability during a run, so that a stale read appears on the page at once. */

import type { ClusterEvent } from '../../../../observe/pages/cluster/events.ts';
import { checkHistory, describeResult } from '../../../check/checker/index.ts';
import { asCheckerHistory } from '../../../check/workloads/checker-history.ts';
import { addToGroup } from '../../../model/collections.ts';
import type { ClientEvent, HistoryEvent } from '../../../model/history/history.ts';

/**
 * Limits for the live check, which blocks the simulated network while it runs. Histories that exceed them are checked
 * only at the end of the run.
 */
const maxConfigurations = 20_000;
const maxEventsPerKey = 5000;

export class LiveCheck {
  /** The first violation. */
  violation: ClusterEvent | null = null;
  readonly #eventsByKey = new Map<unknown, ClientEvent[]>();
  /** The line that each event will have in history.jsonl. */
  readonly #lines = new Map<HistoryEvent, number>();

  /** Checks the keys that have new events. */
  update(events: readonly HistoryEvent[], nowMs: number): void {
    if (this.violation !== null) return;
    const keys = new Set<unknown>();
    for (const event of events.slice(this.#lines.size)) {
      this.#lines.set(event, this.#lines.size + 1);
      if (event.process === 'nemesis') continue;
      addToGroup(this.#eventsByKey, event.key, event);
      keys.add(event.key);
    }
    for (const key of keys) this.violation ??= this.#check(key, nowMs);
  }

  #check(key: unknown, atMs: number): ClusterEvent | null {
    const events = this.#eventsByKey.get(key) ?? [];
    if (events.length > maxEventsPerKey) return null;
    const history = asCheckerHistory(events, (event) => this.#lines.get(event) ?? 0);
    const result = checkHistory(history, { strict: true, maxConfigurations });
    if (result.verdict !== 'invalid') return null;
    const text = `The replies for key ${JSON.stringify(key)} are not linearizable: a client saw a stale value, or a write was lost.`;
    return { atMs, text, lesson: 'reads', evidence: describeResult(result).split('\n') };
  }
}
