/**
 * Checks a grow-only set by its reads. The guarantee is eventual: an added element must become
 * visible at some time. So the final reads decide, after all faults have ended and a recovery period
 * has passed.
 *
 * An element is *known* once its add was acknowledged, or a read returned it. It is
 *
 * - *lost* when a final read that began after that does not have it;
 * - *stale* when an earlier read that began after that does not have it. This is allowed, and the
 *   time until every read had it is reported (the stable latency in Jepsen's `set-full`);
 * - *never read* when no read began after that, so that it cannot be checked;
 * - *unexpected* when a read has it before any add of it was invoked, or although all its adds
 *   failed;
 * - *duplicated* when one read has it more than once;
 * - *disputed* when some final reads have it and others do not, but none of them is wrong for
 *   certain, because the outcome of its add is unknown.
 */

import { countByName } from '../../model/collections.ts';
import type { AnsweredCall, Call } from './calls.ts';

/** An add operation. Elements are canonical strings, so equal elements have equal strings. */
export interface SetAdd extends Call {
  readonly element: string;
}

/** A successful read of the whole set. */
export interface SetRead extends AnsweredCall {
  /** The elements, in the order returned. */
  readonly elements: readonly string[];
}

/** All operations on one set. */
export interface SetHistory {
  /** All adds, with any outcome, in invocation order. */
  readonly adds: readonly SetAdd[];
  /** The successful reads, in invocation order. */
  readonly reads: readonly SetRead[];
}

/** An element that was acknowledged or read, but is missing from a final read. */
export interface LostElement {
  readonly element: string;
  readonly adds: readonly SetAdd[];
  /** The first read that returned the element, or null if no read did. */
  readonly firstSeen: SetRead | null;
  /** The final reads that lack the element, although they began after it was acknowledged or read. */
  readonly missingIn: readonly SetRead[];
  /** The final reads that returned the element. */
  readonly presentIn: readonly SetRead[];
}

/** An element that was acknowledged or read, but was missing from a later, non-final read. */
export interface StaleElement {
  readonly element: string;
  readonly adds: readonly SetAdd[];
  /** The time from the element's first acknowledgement or read until the start of the last read without it. */
  readonly latencyMs: number;
  readonly lastWithout: SetRead;
}

/** An element that a read returned, although no add operation could have put it into the set by then. */
export interface UnexpectedElement {
  readonly element: string;
  /** `failed`: all adds of the element definitely failed. `early`: the first add was invoked after the read. */
  readonly why: 'never-added' | 'failed' | 'early';
  readonly adds: readonly SetAdd[];
  readonly read: SetRead;
}

/** An element that occurred more than once in a single read. */
export interface DuplicatedElement {
  readonly element: string;
  readonly times: number;
  readonly read: SetRead;
}

/** An element whose add has an unknown outcome, and that only some of the final reads contain. */
export interface DisputedElement {
  readonly element: string;
  readonly adds: readonly SetAdd[];
  readonly missingIn: readonly SetRead[];
  readonly presentIn: readonly SetRead[];
}

/** The anomalies of a grow-only set, and how long it took until elements were seen. */
export interface SetFindings {
  readonly attempted: number;
  readonly acknowledged: number;
  readonly finalReads: number;
  readonly lost: readonly LostElement[];
  /** The stale elements, highest latency first. */
  readonly stale: readonly StaleElement[];
  /** Acknowledged elements that could not be checked, because no read started after they were added. */
  readonly neverRead: readonly string[];
  readonly unexpected: readonly UnexpectedElement[];
  readonly duplicated: readonly DuplicatedElement[];
  readonly disputed: readonly DisputedElement[];
  /**
   * The stable latency of each element that became visible, in ascending order. It runs from when the element was first
   * acknowledged or read to the start of the last read that lacked it, and is 0 if no later read lacked it.
   */
  readonly visibleAfterMs: readonly number[];
}

interface Element {
  readonly element: string;
  readonly adds: SetAdd[];
  /** When the element was first acknowledged or read, as a history position and in nanoseconds. */
  knownRank: number;
  knownNs: number;
  firstSeen: SetRead | null;
  /** The last read that missed the element although it started after the element had been acknowledged or read. */
  lastWithout: SetRead | null;
  isRead: boolean;
  unexpectedIn: SetRead | null;
  missingIn: SetRead[];
  presentIn: SetRead[];
}

/** Checks a set for eventual consistency. Use `findSetDisorder` to check linearizability. */
export function checkGrowOnlySet({ adds, reads }: SetHistory): SetFindings {
  const elements = new Map<string, Element>();
  for (const add of adds) recordAdd(elementOf(elements, add.element), add);
  const duplicated: DuplicatedElement[] = [];
  for (const read of reads) {
    for (const [element, times] of countByName(read.elements)) {
      recordSeen(elementOf(elements, element), read);
      if (times > 1) duplicated.push({ element, times, read });
    }
  }
  const all = [...elements.values()];
  for (const read of reads) recordRead(all, read);
  // Elements that should never have been in the set are not also reported as lost.
  const expected = all.filter(({ unexpectedIn }) => unexpectedIn === null);
  return {
    attempted: new Set(adds.map(({ element }) => element)).size,
    acknowledged: all.filter((it) => it.adds.some(({ outcome }) => outcome === 'ok')).length,
    finalReads: reads.filter(({ isFinal }) => isFinal).length,
    lost: expected.filter(isLost),
    stale: expected.flatMap(toStaleElements).sort((a, b) => b.latencyMs - a.latencyMs),
    neverRead: all.filter(isNeverRead).map(({ element }) => element),
    unexpected: all.flatMap(toUnexpectedElements),
    duplicated: onePerElement(duplicated),
    disputed: expected.filter((it) => !isLost(it) && isDisputed(it, reads)).map(disputeOf(reads)),
    visibleAfterMs: expected
      .filter((it) => it.isRead && it.missingIn.length === 0)
      .map((it) => latencyMsOf(it))
      .sort((a, b) => a - b),
  };
}

function elementOf(elements: Map<string, Element>, element: string): Element {
  const existing = elements.get(element);
  if (existing !== undefined) return existing;
  const created: Element = {
    element,
    adds: [],
    knownRank: Number.POSITIVE_INFINITY,
    knownNs: 0,
    firstSeen: null,
    lastWithout: null,
    isRead: false,
    unexpectedIn: null,
    missingIn: [],
    presentIn: [],
  };
  elements.set(element, created);
  return created;
}

function recordAdd(it: Element, add: SetAdd): void {
  it.adds.push(add);
  if (add.outcome === 'ok' && add.completed !== undefined) recordKnown(it, add as AnsweredCall);
}

function recordKnown(it: Element, { completed }: AnsweredCall): void {
  if (completed.rank >= it.knownRank) return;
  it.knownRank = completed.rank;
  it.knownNs = completed.timeNs ?? 0;
}

function recordSeen(it: Element, read: SetRead): void {
  recordKnown(it, read);
  if (it.firstSeen === null || read.completed.rank < it.firstSeen.completed.rank) {
    it.firstSeen = read;
  }
  if (read.isFinal) it.presentIn.push(read);
  // The element's add must have been invoked before the read ended.
  const isPossible = it.adds.some(
    ({ outcome, invoked }) => outcome !== 'fail' && invoked.rank < read.completed.rank,
  );
  if (!isPossible) it.unexpectedIn ??= read;
}

function recordRead(all: readonly Element[], read: SetRead): void {
  const present = new Set(read.elements);
  for (const it of all) {
    if (it.knownRank >= read.invoked.rank) continue;
    it.isRead = true;
    if (present.has(it.element)) continue;
    if (read.isFinal) it.missingIn.push(read);
    // Reads are processed in invocation order, so this ends up as the last read that missed the element.
    it.lastWithout = read;
  }
}

function isLost({ missingIn }: Element): boolean {
  return missingIn.length > 0;
}

function isNeverRead({ knownRank, isRead, firstSeen }: Element): boolean {
  return knownRank < Number.POSITIVE_INFINITY && !isRead && firstSeen === null;
}

function toStaleElements(it: Element): StaleElement[] {
  const { element, adds, lastWithout } = it;
  if (lastWithout === null || isLost(it)) return [];
  return [{ element, adds, latencyMs: latencyMsOf(it), lastWithout }];
}

function latencyMsOf({ lastWithout, knownNs }: Element): number {
  return lastWithout === null ? 0 : Math.max(0, (lastWithout.invoked.timeNs ?? 0) - knownNs) / 1e6;
}

function toUnexpectedElements({ element, adds, unexpectedIn: read }: Element): UnexpectedElement[] {
  if (read === null) return [];
  if (adds.length === 0) return [{ element, why: 'never-added', adds, read }];
  const haveFailed = adds.every(({ outcome }) => outcome === 'fail');
  return [{ element, why: haveFailed ? 'failed' : 'early', adds, read }];
}

function isDisputed({ presentIn }: Element, reads: readonly SetRead[]): boolean {
  if (presentIn.length === 0) return false;
  return presentIn.length < reads.filter(({ isFinal }) => isFinal).length;
}

function disputeOf(reads: readonly SetRead[]): (it: Element) => DisputedElement {
  return ({ element, adds, presentIn }) => {
    const present = new Set(presentIn);
    const missingIn = reads.filter((read) => read.isFinal && !present.has(read));
    return { element, adds, missingIn, presentIn };
  };
}

/** For each duplicated element, keeps only the read that contained the most copies. */
function onePerElement(duplicated: readonly DuplicatedElement[]): DuplicatedElement[] {
  const worst = new Map<string, DuplicatedElement>();
  for (const it of duplicated) {
    if (it.times > (worst.get(it.element)?.times ?? 1)) worst.set(it.element, it);
  }
  return [...worst.values()];
}
