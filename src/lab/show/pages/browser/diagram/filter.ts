/** Selects the messages that pass the filters and lie in a time range. */

import { firstAbove } from '../../../../model/collections.ts';
import { fates } from '../../diagram/format.ts';
import { groups } from './groups.ts';
import type { Messages, Model } from './model.ts';

export interface Filter {
  /** The indexes of hidden groups and nodes. */
  readonly hiddenGroups: ReadonlySet<number>;
  readonly hiddenNodes: ReadonlySet<number>;
  readonly term: number | null;
  readonly onlyLost: boolean;
  /** For each message, whether it matches the search; null without a search. */
  readonly matches: Uint8Array | null;
}

export const lostFate: number = fates.indexOf('lost');
export const inFlightFate: number = fates.indexOf('inFlight');

export const defaultFilter = (): Filter => ({
  ...noFilter,
  hiddenGroups: new Set(
    groups.flatMap(({ isHiddenByDefault }, group) => (isHiddenByDefault === true ? [group] : [])),
  ),
});

export const noFilter: Filter = {
  hiddenGroups: new Set(),
  hiddenNodes: new Set(),
  term: null,
  onlyLost: false,
  matches: null,
};

/** Messages that pass the filter, by group. */
export function applyFilter(model: Model, filter: Filter): readonly TimeIndex[] {
  const { messages } = model;
  const passing: number[][] = groups.map(() => []);
  const { hiddenGroups, hiddenNodes, term, onlyLost, matches } = filter;
  for (let message = 0; message < messages.count; message++) {
    const group = messages.group[message] ?? 0;
    const isHidden =
      hiddenGroups.has(group) ||
      (term !== null && messages.term[message] !== term) ||
      (onlyLost && messages.fate[message] !== lostFate) ||
      (matches !== null && matches[message] === 0) ||
      hiddenNodes.has(messages.from[message] ?? 0) ||
      hiddenNodes.has(messages.to[message] ?? 0);
    if (!isHidden) passing[group]?.push(message);
  }
  return passing.map((of) => new TimeIndex(messages, Int32Array.from(of)));
}

const blockSize = 64;

/** Messages sorted by send time, indexed to find those in flight during a time range. */
export class TimeIndex {
  /** The indexed messages, as positions in `Messages`. */
  readonly members: Int32Array;
  readonly #messages: Messages;
  /** For each block of `blockSize` messages, the latest time at which one of them was received or lost. */
  readonly #blockEnds: Float64Array;

  constructor(messages: Messages, members: Int32Array) {
    this.#messages = messages;
    this.members = members;
    this.#blockEnds = new Float64Array(Math.ceil(members.length / blockSize));
    for (let at = 0; at < members.length; at++) {
      const block = Math.floor(at / blockSize);
      const endMs = messages.endMs[members[at] ?? 0] ?? 0;
      if (endMs > (this.#blockEnds[block] ?? 0)) this.#blockEnds[block] = endMs;
    }
  }

  /** The position in `members` of the first message that was sent at or after `atMs`. */
  firstSent(atMs: number): number {
    const { sentMs } = this.#messages;
    return firstAbove(this.members.length, (at) => (sentMs[this.members[at] ?? 0] ?? 0) >= atMs);
  }

  countSent(fromMs: number, toMs: number): number {
    return this.firstSent(toMs) - this.firstSent(fromMs);
  }

  /** Appends the messages that were in flight between `fromMs` and `toMs` to `into`, until it holds `limit` items. */
  collect(fromMs: number, toMs: number, into: number[], limit: number): void {
    const { endMs } = this.#messages;
    const end = this.firstSent(toMs);
    const begin = this.firstSent(fromMs);
    for (let block = 0; block * blockSize < begin; block++) {
      if ((this.#blockEnds[block] ?? 0) < fromMs) continue;
      const blockEnd = Math.min(begin, (block + 1) * blockSize);
      for (let at = block * blockSize; at < blockEnd; at++) {
        const message = this.members[at] ?? 0;
        if ((endMs[message] ?? 0) >= fromMs && into.length < limit) into.push(message);
      }
    }
    for (let at = begin; at < end && into.length < limit; at++) into.push(this.members[at] ?? 0);
  }
}
