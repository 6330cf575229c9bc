/** Computes the periods in which a trace's faults were active, for the report and the diagram. */

import type { FaultTraceEvent } from '../../../observe/trace/format.ts';

/** The period in which a fault was active. Times are in whichever unit the caller uses. */
export interface FaultSpan {
  /** The trace event that started the fault. An instantaneous fault has no other event. */
  readonly event: FaultTraceEvent;
  readonly from: number;
  /** The fault's end time: equal to `from` if it was instantaneous, and null while it is still active. */
  to: number | null;
}

export class FaultSpans {
  /** All faults so far, sorted by start time. */
  readonly all: FaultSpan[] = [];
  readonly #open = new Set<FaultSpan>();

  record(at: number, event: FaultTraceEvent): void {
    const isMoment = event.phase === 'moment';
    if (!isMoment) this.#endFor(at, event);
    if (event.phase === 'end') return;
    const span = { event, from: at, to: isMoment ? at : null };
    this.all.push(span);
    if (!isMoment) this.#open.add(span);
  }

  /**
   * Ends the active faults that an event supersedes. Only one partition is active at a time; other faults are matched
   * by node.
   */
  #endFor(at: number, { fault, nodes }: FaultTraceEvent): void {
    for (const span of this.#open) {
      const { fault: kind, nodes: affected } = span.event;
      const affectsAll = fault === 'partition' || nodes.length === 0 || affected.length === 0;
      if (kind !== fault || !(affectsAll || affected.some((node) => nodes.includes(node))))
        continue;
      span.to = at;
      this.#open.delete(span);
    }
  }
}
