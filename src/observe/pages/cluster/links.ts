/**
 * Infers which links deliver messages by comparing each sender's byte counter with the receiver's. Nodes are not
 * notified of partitions, and send no probes for the page.
 *
 * A link is *cut* if something was sent in one step, and nothing arrived in that step or the next.
 * Nodes soon stop using such a link, so it counts as cut until some cut link carries a message again.
 */

import type { NodeSample, SamplesByNode } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';
import { stepsOf } from './steps.ts';

export const carrying = '>';
export const cut = 'x';
export const idle = '.';

/** The links from this time on. */
export interface LinkStates {
  readonly atMs: number;
  /** `marks[from][to]` is `carrying`, `cut` or `idle`, by the positions of the nodes. */
  readonly marks: readonly string[];
}

/** Cuts are forgotten after this many steps without a loss, plus twice their age: retries back off. */
const quietSteps = 6;

/** A message that takes more steps counts as lost. */
const lookAheadSteps = 10;

/** A node's first sample in each step. */
type Series = readonly (NodeSample | undefined)[];

/** One direction between two nodes. */
class Link {
  /** The link's state in each step. */
  readonly marks: string[] = [];
  readonly #from: string;
  readonly #to: string;
  readonly #sender: Series;
  readonly #receiver: Series;

  constructor(from: string, to: string, series: ReadonlyMap<string, Series>) {
    this.#from = from;
    this.#to = to;
    this.#sender = series.get(from) ?? [];
    this.#receiver = series.get(to) ?? [];
  }

  /** The bytes sent in a step. NaN if the node did not run throughout the step. */
  sent(step: number): number {
    return growth(this.#sender[step], this.#sender[step + 1], 'sentBytes', this.#to);
  }

  received(step: number): number {
    return growth(this.#receiver[step], this.#receiver[step + 1], 'receivedBytes', this.#from);
  }

  losesAll(step: number): boolean {
    if (!(this.sent(step) > 0) || this.received(step) + this.received(step + 1) !== 0) return false;
    // A receiver whose sample was late may have counted the message in the step before.
    const isLate = (this.#receiver[step]?.atMs ?? 0) >= (this.#sender[step]?.atMs ?? 0);
    return (!isLate || this.received(step - 1) === 0) && !this.#catchesUp(step, step);
  }

  /**
   * Whether the link fell silent with bytes missing. Samples are not quite simultaneous, so the bytes
   * must be missing since each of several steps.
   */
  endsWithLoss(step: number): boolean {
    if (this.received(step) !== 0 || !(this.sent(step - 1) > 0)) return false;
    const starts = [1, 2, 3, 4].map((back) => step - back);
    return starts.every((start) => !this.#catchesUp(start, step));
  }

  /** Whether bytes arrived in a step. For an unfinished step, the previous one decides. */
  carries(step: number): boolean {
    return this.received(Number.isNaN(this.received(step)) ? step - 1 : step) > 0;
  }

  /** Whether all that was sent from `start` on arrives soon, as on a slow or overloaded network. */
  #catchesUp(start: number, step: number): boolean {
    const [sent, received] = [this.#sender[start], this.#receiver[start]];
    for (let end = step + 1; end <= step + lookAheadSteps; end++) {
      const arrived = growth(received, this.#receiver[end], 'receivedBytes', this.#from);
      if (arrived >= growth(sent, this.#sender[end], 'sentBytes', this.#to)) return true;
    }
    return false;
  }

  /** Marks the steps before this one, back to the one in which the losses began. */
  backdateCut(step: number, earliest: number): void {
    for (let before = step - 1; before >= earliest; before--) {
      if (!(this.sent(before) > this.received(before))) return;
      this.marks[before] = cut;
      if (this.received(before) > 0) return;
    }
  }
}

function growth(
  before: NodeSample | undefined,
  after: NodeSample | undefined,
  counter: 'sentBytes' | 'receivedBytes',
  peer: string,
): number {
  if (before === undefined || before.startedMs !== after?.startedMs) return Number.NaN;
  return (after[counter][peer] ?? 0) - (before[counter][peer] ?? 0);
}

/** The states of the links over time, with one entry for each change. */
export function linksOf(samples: SamplesByNode, zeroMs: number, shown: Span): LinkStates[] {
  const { spans, stepOf } = stepsOf(zeroMs, shown);
  const series = new Map<string, Series>();
  for (const [node, own] of samples) {
    const firsts = new Map(own.toReversed().map((sample) => [stepOf(sample.atMs), sample]));
    series.set(
      node,
      Array.from({ length: spans.length + 1 }, (_, step) => firsts.get(step)),
    );
  }
  const nodes = [...samples.keys()];
  const links = nodes.map((from) => nodes.map((to) => new Link(from, to, series)));
  markLinks(links.flat(), spans.length);
  return spans
    .map(({ fromMs }, step) => ({
      atMs: Math.max(fromMs, shown.fromMs),
      marks: links.map((outgoing) => outgoing.map(({ marks }) => marks[step]).join('')),
    }))
    .filter(({ marks }, step, all) => marks.join() !== all[step - 1]?.marks.join());
}

function markLinks(links: readonly Link[], steps: number): void {
  const cuts = new Set<Link>();
  let firstLoss = 0;
  let lastLoss = 0;
  let lastHealing = -1;
  for (let step = 0; step < steps; step++) {
    const isHealed = [...cuts].some((link) => link.received(step) > 0);
    if (isHealed) lastHealing = step;
    if (isHealed || step - lastLoss > quietSteps + 2 * (lastLoss - firstLoss)) cuts.clear();
    // Ignore losses in the step in which a partition heals: they may precede the healing.
    const losing = isHealed ? [] : links.filter((link) => link.losesAll(step));
    if (losing.length > 0) {
      if (cuts.size === 0) firstLoss = step;
      lastLoss = step;
    }
    // This weaker sign counts only at the beginning of a partition that other links have shown.
    if (cuts.size + losing.length > 0 && step <= firstLoss + 1 && step > lastHealing + 1) {
      losing.push(...links.filter((link) => link.endsWithLoss(step)));
    }
    for (const link of losing) {
      if (!cuts.has(link)) link.backdateCut(step, lastHealing + 1);
      cuts.add(link);
    }
    for (const link of links) {
      link.marks.push(cuts.has(link) ? cut : link.carries(step) ? carrying : idle);
    }
  }
}
