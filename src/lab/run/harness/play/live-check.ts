/** Checks linearizability during a run, so that a stale read appears on the page at once. */

import type { ClusterEvent } from '../../../../observe/pages/cluster/events.ts';
import {
  checkHistory,
  describeResult,
  type Operation,
  showValue,
  whyNot,
} from '../../../check/checker/index.ts';
import { asCheckerHistory } from '../../../check/workloads/checker-history.ts';
import { addToGroup } from '../../../model/collections.ts';
import type { ClientEvent, HistoryEvent } from '../../../model/history/history.ts';
import { clientNameOf, isManualClient } from '../../../model/workload/load.ts';

/**
 * Limits for the live check, which blocks the simulated network while it runs. Histories that exceed the first two are
 * checked only at the end of the run. Violations beyond the third are found by the next update.
 */
const maxConfigurations = 20_000;
const maxEventsPerKey = 5000;
const maxViolationsPerKeyAndUpdate = 20;

/** A reply that is not linearizable. */
export interface LiveViolation {
  /** The name of the client that received the reply. */
  readonly client: string;
  /** A sentence that contrasts the reply with the values that the key could have held. */
  readonly reason: string;
  readonly event: ClusterEvent;
}

export class LiveCheck {
  /** The first violation, and all later ones in replies to the user's requests. */
  readonly violations: LiveViolation[] = [];
  readonly #nodeCount: number;
  readonly #eventsByKey = new Map<unknown, ClientEvent[]>();
  /** The line that each event will have in history.jsonl. */
  readonly #lines = new Map<HistoryEvent, number>();
  readonly #uncheckedKeys = new Set<unknown>();
  /** The keys of the user's requests. Only these are still checked after the first violation. */
  readonly #manualKeys = new Set<unknown>();
  /** The operations that were found not to be linearizable, by the line of their invocation. */
  readonly #invalidLines = new Set<number>();

  constructor(nodeCount: number) {
    this.#nodeCount = nodeCount;
  }

  /** Checks the keys that have new events. */
  update(events: readonly HistoryEvent[]): void {
    for (const event of events.slice(this.#lines.size)) {
      this.#lines.set(event, this.#lines.size + 1);
      if (event.process === 'nemesis') continue;
      addToGroup(this.#eventsByKey, event.key, event);
      this.#uncheckedKeys.add(event.key);
      if (isManualClient(this.#clientOf(event))) this.#manualKeys.add(event.key);
    }
    for (let round = 0; round < maxViolationsPerKeyAndUpdate; round++) {
      for (const key of this.#uncheckedKeys) {
        if (!this.#findViolation(key)) this.#uncheckedKeys.delete(key);
      }
    }
  }

  /** Records the next violation in the history of a key. Returns whether there was one. */
  #findViolation(key: unknown): boolean {
    const events = this.#eventsByKey.get(key) ?? [];
    const isFirst = this.violations.length === 0;
    if (events.length > maxEventsPerKey || !(isFirst || this.#manualKeys.has(key))) return false;
    const keys = asCheckerHistory(events, (event) => this.#lines.get(event) ?? 0).keys.map(
      ({ key, operations }) => ({
        key,
        operations: operations.map((it) =>
          this.#invalidLines.has(it.invoked.line) ? withoutReply(it) : it,
        ),
      }),
    );
    const result = checkHistory({ keys }, { maxConfigurations });
    const [checked] = result.keys;
    if (checked?.verdict !== 'invalid') return false;
    const { operation } = checked.counterexample;
    this.#invalidLines.add(operation.invoked.line);
    const client = this.#clientOf(operation);
    if (!isFirst && !isManualClient(client)) return true;
    const reason = whyNot(operation, checked.counterexample.possible);
    const whose = isManualClient(client) ? 'Your' : 'A background client’s';
    const event: ClusterEvent = {
      atMs: Math.ceil((operation.completed?.timeNs ?? 0) / 1e6),
      text: `${whose} ${operation.f} of key ${showValue(checked.history.key ?? null)} is not linearizable. ${reason}`,
      lesson: 'reads',
      evidence: describeResult(result).split('\n'),
    };
    this.violations.push({ client, reason, event });
    return true;
  }

  #clientOf({ process }: { readonly process: number }): string {
    return clientNameOf(process, this.#nodeCount);
  }
}

/**
 * Replaces an operation whose reply is wrong with one whose outcome is unknown, so that the check can go on. A cas that
 * wrongly succeeded becomes a write, because later operations may or may not see its value. This only adds
 * linearizations, so any further violation is also one of the real history.
 */
function withoutReply(operation: Operation): Operation {
  const unknown = { ...operation, outcome: 'info', observation: undefined } as const;
  if (operation.f !== 'cas') return unknown;
  return operation.outcome === 'ok'
    ? { ...unknown, f: 'write', value: operation.to }
    : { ...operation, observation: undefined };
}
