/** Reads the effects of faults on nodes from a trace. */

import type { ConditionSpan } from '../../../../observe/pages/timeline.ts';
import type { TraceEvent } from '../../../../observe/trace/format.ts';
import { addToGroup } from '../../../model/collections.ts';

const conditions = { partition: 'cut-off', kill: 'down', pause: 'paused' } as const;

type Condition = ConditionSpan['condition'];

/** Collects the intervals in which each node was down, paused or cut off. */
export class ConditionSpans {
  readonly #spans = new Map<string, ConditionSpan[]>();
  /** The intervals that have not ended yet, keyed by node and then by condition (down, paused or cut off). */
  readonly #open = new Map<string, Map<Condition, { fromMs: number; text: string }>>();

  /** Starts or ends the intervals that a trace event affects. Events must be passed in time order. */
  record(event: TraceEvent): void {
    const timeMs = Math.max(0, event.timeMs);
    if (event.kind === 'start') this.#end(event.node, 'down', timeMs);
    if (event.kind === 'crash') this.#begin(event.node, 'down', timeMs, 'crashed');
    if (event.kind === 'halt') {
      this.#begin(event.node, 'down', timeMs, `halted: ${event.reason.split('\n')[0]}`);
    }
    if (event.kind !== 'fault' || !affectsNodes(event.fault)) return;
    const condition = conditions[event.fault];
    const affectsAll = event.fault === 'partition' || event.nodes.length === 0;
    if (event.phase === 'end' || event.fault === 'partition') {
      const ended = affectsAll ? [...this.#open.keys()] : event.nodes;
      for (const node of ended) this.#end(node, condition, timeMs);
    }
    if (event.phase !== 'begin') return;
    for (const node of event.isolated ?? event.nodes) {
      // A kill ends the node's pause.
      if (event.fault === 'kill') this.#end(node, 'paused', timeMs);
      const text = event.fault === 'partition' ? `cut off: ${event.text}` : condition;
      this.#begin(node, condition, timeMs, text);
    }
  }

  /** Closes the remaining intervals at the end of the run, and returns all intervals by node. */
  finish(durationMs: number): ReadonlyMap<string, readonly ConditionSpan[]> {
    for (const [node, open] of this.#open) {
      for (const condition of [...open.keys()]) this.#end(node, condition, durationMs);
    }
    return this.#spans;
  }

  #begin(node: string, condition: Condition, fromMs: number, text: string): void {
    const open = this.#open.getOrInsertComputed(node, () => new Map());
    if (!open.has(condition)) open.set(condition, { fromMs, text });
  }

  #end(node: string, condition: Condition, toMs: number): void {
    const open = this.#open.get(node);
    const begun = open?.get(condition);
    open?.delete(condition);
    if (begun === undefined) return;
    addToGroup(this.#spans, node, { ...begun, toMs, condition });
  }
}

function affectsNodes(fault: string): fault is keyof typeof conditions {
  return Object.hasOwn(conditions, fault);
}
