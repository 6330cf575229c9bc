/**
 * Decides exactly whether a grow-only set is linearizable.
 *
 * In any linearization the set only grows, so the read results must form a chain under inclusion. This assigns a level
 * to every operation. A read's level is the position of its result in the chain. An add gets the level of the first
 * read that contains its element. An acknowledged add that no read contains comes last, and an add that was neither
 * read nor acknowledged is ignored. Within a level, adds precede reads, and the order is otherwise free. So the history
 * is linearizable if and only if no operation completes before one with a lower level begins.
 *
 * If an element is added several times, this holds for the add that began first. The others change
 * nothing, so they may come at any later level.
 */

import { type Call, endRank, isBefore } from './calls.ts';
import type { SetAdd, SetHistory, SetRead } from './grow-only-set.ts';

/** A linearizability violation of a grow-only set. */
export type SetDisorder =
  /** Each of two reads contains an element that the other lacks, so neither can be ordered first. */
  | {
      readonly kind: 'apart';
      readonly reads: readonly [SetRead, SetRead];
      /** One element that only the first read has, and one that only the second has. */
      readonly elements: readonly [string, string];
    }
  /** The add was acknowledged before the read began, and the read does not have the element. */
  | { readonly kind: 'stale'; readonly add: SetAdd; readonly read: SetRead }
  /** The first read completed before the second began, but only the first contains `element`. */
  | {
      readonly kind: 'back';
      readonly reads: readonly [SetRead, SetRead];
      readonly element: string;
    }
  /** The first add was acknowledged before the second began, but the read contains only the second element. */
  | {
      readonly kind: 'overtaken';
      readonly adds: readonly [SetAdd, SetAdd];
      readonly read: SetRead;
    }
  /** The read contains an element whose add began after the read had completed. */
  | { readonly kind: 'early'; readonly add: SetAdd; readonly read: SetRead };

interface CallWithLevel {
  readonly call: Call;
  readonly level: number;
  /**
   * Whether an earlier operation added the same element. If so, this add may be linearized at `level` or any later
   * level.
   */
  readonly isRepeated: boolean;
  readonly what:
    | { readonly kind: 'add'; readonly add: SetAdd }
    | { readonly kind: 'read'; readonly read: SetRead };
}

/**
 * Returns a linearizability violation, or null if there is none. Failed adds are ignored. Reads of failed or
 * never-added elements are detected by `checkGrowOnlySet` instead.
 */
export function findSetDisorder({ adds, reads }: SetHistory): SetDisorder | null {
  const chain = reads
    .map((read) => ({ read, size: new Set(read.elements).size }))
    .sort((a, b) => a.size - b.size);
  const incomparable = findIncomparableReads(chain.map(({ read }) => read));
  if (incomparable !== null) return incomparable;
  const firstWith = new Map<string, SetRead>();
  const levelOf = new Map<SetRead, number>();
  let level = 0;
  let sizeBefore = -1;
  for (const { read, size } of chain) {
    // Each read is a subset of the next, so two reads of the same size have the same elements.
    if (size > sizeBefore) level += 2;
    sizeBefore = size;
    levelOf.set(read, level);
    for (const element of read.elements) {
      if (!firstWith.has(element)) firstWith.set(element, read);
    }
  }
  const calls: CallWithLevel[] = reads.map((read) => ({
    call: read,
    level: levelOf.get(read) ?? 0,
    isRepeated: false,
    what: { kind: 'read', read },
  }));
  const added = new Set<string>();
  for (const add of adds) {
    const read = firstWith.get(add.element);
    if (add.outcome === 'fail' || (read === undefined && add.outcome !== 'ok')) continue;
    const isRepeated = added.has(add.element);
    added.add(add.element);
    const first = read === undefined ? undefined : levelOf.get(read);
    const level = first === undefined ? Number.POSITIVE_INFINITY : first - 1;
    calls.push({ call: add, level, isRepeated, what: { kind: 'add', add } });
  }
  return findInversion(calls, firstWith);
}

/** Finds two reads of which neither is a subset of the other. `chain` must be sorted by increasing result size. */
function findIncomparableReads(chain: readonly SetRead[]): SetDisorder | null {
  for (const [index, larger] of chain.entries()) {
    const smaller = chain[index - 1];
    if (smaller === undefined) continue;
    const present = new Set(larger.elements);
    const missing = smaller.elements.find((element) => !present.has(element));
    if (missing === undefined) continue;
    if (isBefore(smaller, larger)) {
      return { kind: 'back', reads: [smaller, larger], element: missing };
    }
    const smallerElements = new Set(smaller.elements);
    // The larger set must have an element that the smaller one lacks.
    const other = larger.elements.find((element) => !smallerElements.has(element)) ?? '';
    return isBefore(larger, smaller)
      ? { kind: 'back', reads: [larger, smaller], element: other }
      : { kind: 'apart', reads: [smaller, larger], elements: [missing, other] };
  }
  return null;
}

/** Finds a real-time violation: A completed before B began, but the read results require B to be linearized first. */
function findInversion(
  calls: readonly CallWithLevel[],
  firstWith: ReadonlyMap<string, SetRead>,
): SetDisorder | null {
  const ends = calls
    .filter(({ call }) => endRank(call) < Number.POSITIVE_INFINITY)
    .sort((a, b) => endRank(a.call) - endRank(b.call));
  let ended = 0;
  let highest: CallWithLevel | undefined;
  for (const it of calls.toSorted((a, b) => a.call.invoked.rank - b.call.invoked.rank)) {
    for (let end = ends[ended]; end !== undefined; end = ends[ended]) {
      if (endRank(end.call) > it.call.invoked.rank) break;
      if (highest === undefined || end.level > highest.level) highest = end;
      ended++;
    }
    if (it.isRepeated || highest === undefined || highest.level <= it.level) continue;
    return explain(highest, it, firstWith);
  }
  return null;
}

function explain(
  { what: before }: CallWithLevel,
  { what: after }: CallWithLevel,
  firstWith: ReadonlyMap<string, SetRead>,
): SetDisorder {
  if (before.kind === 'add' && after.kind === 'read') {
    return { kind: 'stale', add: before.add, read: after.read };
  }
  if (before.kind === 'read' && after.kind === 'read') {
    const present = new Set(after.read.elements);
    const element = before.read.elements.find((it) => !present.has(it)) ?? '';
    return { kind: 'back', reads: [before.read, after.read], element };
  }
  const add = after.kind === 'add' ? after.add : undefined;
  const read = add === undefined ? undefined : firstWith.get(add.element);
  if (add === undefined || read === undefined)
    throw new Error('expected an add whose element was read');
  return before.kind === 'read'
    ? { kind: 'early', add, read: before.read }
    : { kind: 'overtaken', adds: [before.add, add], read };
}
