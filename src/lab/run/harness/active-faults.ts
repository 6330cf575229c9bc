/** Describes the active faults in a few words, for the end of a progress line. */

import {
  describeGrudge,
  type FaultEvent,
  type FaultKind,
  transitionOf,
} from '../../model/faults/nemesis.ts';

interface FaultDescription {
  readonly kind: FaultKind;
  readonly text: string;
  /** Lists the links that a partition cuts. Printed only on the first progress line after the partition starts. */
  detail: string;
  isOver: boolean;
}

export class ActiveFaults {
  readonly #nodes: readonly string[];
  #faults: FaultDescription[] = [];

  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
  }

  record(event: FaultEvent): void {
    const transition = transitionOf(event.f);
    if (transition === null) return;
    for (const fault of this.#faults) fault.isOver ||= fault.kind === transition.kind;
    if (event.f === 'start-partition') {
      const detail = `: ${describeGrudge(event.grudge, this.#nodes)}`;
      this.#begin(transition.kind, `partition (${event.shape})`, detail);
    } else if (event.f === 'kill' || event.f === 'pause') {
      this.#begin(transition.kind, [event.f, ...event.nodes].join(' '), '');
    }
  }

  /** Returns the active faults, and those that began or ended since the last call. */
  report(): string {
    const line = this.#faults.map(({ text, detail }) => text + detail).join('; ');
    this.#faults = this.#faults.filter(({ isOver }) => !isOver);
    for (const fault of this.#faults) fault.detail = '';
    return line;
  }

  #begin(kind: FaultKind, text: string, detail: string): void {
    this.#faults.push({ kind, text, detail, isOver: false });
  }
}
