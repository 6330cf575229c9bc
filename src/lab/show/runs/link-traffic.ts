/** Records which links between nodes delivered or lost messages over time. */

import { carrying, cut, idle, type LinkStates } from '../../../observe/pages/cluster/links.ts';
import type { FaultPeriod } from '../../model/history/fault-periods.ts';

export class LinkTraffic {
  readonly #nodes: readonly string[];
  readonly #stepMs: number;
  /** The link states over time, with one entry per change. A time step is included only after it has ended. */
  readonly states: LinkStates[] = [];
  #fromMs = 0;
  /** The state (`carrying` or `cut`) of each link used in the current time step, by sender and then receiver. */
  readonly #marks = new Map<string, Map<string, string>>();

  constructor(nodes: readonly string[], stepMs: number) {
    this.#nodes = nodes;
    this.#stepMs = stepMs;
  }

  add(atMs: number, from: string, to: string, isDelivered: boolean): void {
    this.advance(atMs);
    const outgoing = this.#marks.get(from) ?? new Map<string, string>();
    if (outgoing.get(to) !== carrying) outgoing.set(to, isDelivered ? carrying : cut);
    this.#marks.set(from, outgoing);
  }

  advance(nowMs: number): void {
    if (nowMs < this.#fromMs + this.#stepMs) return;
    this.endStep();
    // If more than one time step has elapsed, the later steps had no traffic. Record them as one idle entry.
    if (nowMs >= this.#fromMs + this.#stepMs) this.endStep();
    this.#fromMs = nowMs - (nowMs % this.#stepMs);
  }

  endStep(): void {
    const marks = this.#nodes.map((from) =>
      this.#nodes.map((to) => this.#marks.get(from)?.get(to) ?? idle).join(''),
    );
    if (marks.join() !== this.states.at(-1)?.marks.join())
      this.states.push({ atMs: this.#fromMs, marks });
    this.#marks.clear();
    this.#fromMs += this.#stepMs;
  }
}

/** Marks links as cut according to the partitions that the nemesis recorded, overriding guesses based on traffic. */
export function withRecordedCuts(
  nodes: readonly string[],
  links: readonly LinkStates[],
  faultPeriods: readonly FaultPeriod[],
): LinkStates[] {
  const times = [
    ...links.map(({ atMs }) => atMs),
    ...faultPeriods.map(({ fromMs }) => Math.max(0, fromMs)),
  ];
  return [...new Set(times)]
    .sort((a, b) => a - b)
    .map((atMs) => {
      const seen = links.findLast((it) => it.atMs <= atMs)?.marks;
      const grudge = faultPeriods.findLast(({ fromMs }) => fromMs <= atMs)?.grudge;
      const marks = nodes.map((from, sender) => {
        const outgoing = nodes.map((to, receiver) => {
          if (grudge?.get(to)?.has(from)) return cut;
          return seen?.[sender]?.[receiver] === carrying ? carrying : idle;
        });
        return outgoing.join('');
      });
      return { atMs, marks };
    });
}
