/**
 * Infers which links deliver messages by comparing each sender's byte counter with the receiver's. Nodes are not
 * notified of partitions, and send no probes for the page.
 *
 * A link is *cut* if bytes were sent in one sampling interval (step), and none arrived in that step or the next. Nodes
 * soon stop using a cut link, so the counters may never show that it works again. All cuts are therefore assumed to be
 * healed as soon as any cut link delivers a message again.
 */

import type { NodeSample, SamplesByNode } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';
import { stepsOf } from './steps.ts';

export const carrying = '>';
export const cut = 'x';
export const idle = '.';

/** The state of every link between nodes, from `atMs` until the next change. */
export interface LinkStates {
  readonly atMs: number;
  /** `marks[from][to]` is `carrying`, `cut` or `idle`, where `from` and `to` are indices into the list of nodes. */
  readonly marks: readonly string[];
}

/**
 * Cut links are assumed to have healed after a period without lost messages. The period is this many sampling intervals
 * plus twice the time for which losses were seen. The added time allows for the nodes' retry backoff.
 */
const quietSteps = 6;

/** A message that takes more than this many sampling intervals to arrive counts as lost. */
const lookAheadSteps = 10;

/** A node's first metric sample in each sampling interval; undefined for intervals without a sample. */
type Series = readonly (NodeSample | undefined)[];

/** A directed network link from one node to another. */
class Link {
  /** The link's state (`carrying`, `cut` or `idle`) in each sampling interval. */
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

  /** The bytes sent on this link in a sampling interval. NaN if the sender was not running for the whole interval. */
  sent(step: number): number {
    return counterIncrease(this.#sender[step], this.#sender[step + 1], 'sentBytes', this.#to);
  }

  received(step: number): number {
    return counterIncrease(
      this.#receiver[step],
      this.#receiver[step + 1],
      'receivedBytes',
      this.#from,
    );
  }

  losesAll(step: number): boolean {
    if (!(this.sent(step) > 0) || this.received(step) + this.received(step + 1) !== 0) return false;
    // If the receiver took its sample after the sender did, it may have counted the bytes in the previous interval.
    const isLate = (this.#receiver[step]?.atMs ?? 0) >= (this.#sender[step]?.atMs ?? 0);
    return (!isLate || this.received(step - 1) === 0) && !this.#catchesUp(step, step);
  }

  /**
   * Whether traffic on the link stopped before all sent bytes had arrived. The two nodes do not sample at exactly the
   * same time, so the bytes are compared four times, starting from each of the last four intervals. Every comparison
   * must show missing bytes.
   */
  endsWithLoss(step: number): boolean {
    if (this.received(step) !== 0 || !(this.sent(step - 1) > 0)) return false;
    const starts = [1, 2, 3, 4].map((back) => step - back);
    return starts.every((start) => !this.#catchesUp(start, step));
  }

  /** Whether bytes arrived in a sampling interval. If that interval is incomplete, the previous one is used. */
  carries(step: number): boolean {
    return this.received(Number.isNaN(this.received(step)) ? step - 1 : step) > 0;
  }

  /** Whether all bytes sent since interval `start` arrive within the look-ahead, meaning the link is slow, not cut. */
  #catchesUp(start: number, step: number): boolean {
    const [sent, received] = [this.#sender[start], this.#receiver[start]];
    for (let end = step + 1; end <= step + lookAheadSteps; end++) {
      const arrived = counterIncrease(received, this.#receiver[end], 'receivedBytes', this.#from);
      if (arrived >= counterIncrease(sent, this.#sender[end], 'sentBytes', this.#to)) return true;
    }
    return false;
  }

  /** Marks the link as cut in the intervals before `step`, back to the interval in which it began to lose bytes. */
  backdateCut(step: number, earliest: number): void {
    for (let before = step - 1; before >= earliest; before--) {
      if (!(this.sent(before) > this.received(before))) return;
      this.marks[before] = cut;
      if (this.received(before) > 0) return;
    }
  }
}

function counterIncrease(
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
  for (const [node, nodeSamples] of samples) {
    const firsts = new Map(nodeSamples.toReversed().map((sample) => [stepOf(sample.atMs), sample]));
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
    // Ignore losses in the interval in which a partition heals, because they may have occurred before it healed.
    const losing = isHealed ? [] : links.filter((link) => link.losesAll(step));
    if (losing.length > 0) {
      if (cuts.size === 0) firstLoss = step;
      lastLoss = step;
    }
    // `endsWithLoss` is weak evidence of a cut, so use it only at the start of a partition that other links confirm.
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
