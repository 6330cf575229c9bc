/**
 * A reference linearizability search: Wing and Gong's (1993), which memoizes each set of linearized
 * operations with the register's value (Lowe 2017; Porcupine and Knossos do the same). It
 * knows only how to apply an operation to a register, and shares no code with src/lab/check/checker.
 */

import type { Contents, Operation } from '../../../../src/lab/check/checker/index.ts';
import { apply, endOf, isDeterminate } from './oracle.ts';

/** An invocation or completion in a linked list, from which linearized operations are unlinked. */
interface Entry {
  readonly operation: Operation | undefined;
  readonly bit: bigint;
  /** For an invocation: its completion, if it has one. */
  readonly completion: Entry | undefined;
  readonly isInvocation: boolean;
  before: Entry | undefined;
  next: Entry | undefined;
}

/**
 * Whether the operations on one key are linearizable, ignoring failed operations. Gives up and returns undefined once
 * `isTimedOut` returns true.
 */
export function wingGongSearch(
  operations: readonly Operation[],
  isTimedOut: () => boolean,
): boolean | undefined {
  const happened = operations.filter((it) => it.outcome !== 'fail');
  const head = listOf(happened);
  const seen = new Map<string, Set<bigint>>();
  const stack: { readonly entry: Entry; readonly contents: Contents }[] = [];
  let remaining = happened.filter(isDeterminate).length;
  let done = 0n;
  let contents: Contents = { kind: 'absent' };
  let entry = head.next;
  for (let steps = 1; remaining > 0; steps += 1) {
    if (steps % 1024 === 0 && isTimedOut()) return undefined;
    if (entry?.isInvocation && entry.operation !== undefined) {
      const after = apply(entry.operation, contents);
      if (after === undefined || !markVisited(seen, after, done | entry.bit)) {
        entry = entry.next;
        continue;
      }
      stack.push({ entry, contents });
      contents = after;
      done |= entry.bit;
      if (entry.completion !== undefined) remaining -= 1;
      unlink(entry);
      entry = head.next;
      continue;
    }
    // No candidate remains before the next completion or the end of the list, so backtrack.
    const last = stack.pop();
    if (last === undefined) return false;
    contents = last.contents;
    done ^= last.entry.bit;
    if (last.entry.completion !== undefined) remaining += 1;
    relink(last.entry);
    entry = last.entry.next;
  }
  return true;
}

/** Memoizes a (value, linearized set) pair. Returns false if it was already visited. */
function markVisited(seen: Map<string, Set<bigint>>, contents: Contents, done: bigint): boolean {
  const name = contents.kind === 'absent' ? 'absent' : `value ${contents.value}`;
  const sets = seen.get(name) ?? new Set<bigint>();
  if (sets.has(done)) return false;
  seen.set(name, sets.add(done));
  return true;
}

/** Builds the linked list of events, with a sentinel head. */
function listOf(operations: readonly Operation[]): Entry {
  const none = { before: undefined, next: undefined, completion: undefined };
  const ranked = operations.flatMap((operation, at) => {
    const bit = 1n << BigInt(at);
    const { rank } = operation.invoked;
    const invocation: Entry = { operation, bit, isInvocation: true, ...none };
    if (!isDeterminate(operation)) return [{ entry: invocation, rank }];
    const completion: Entry = { operation, bit, isInvocation: false, ...none };
    return [
      { entry: { ...invocation, completion }, rank },
      { entry: completion, rank: endOf(operation) },
    ];
  });
  ranked.sort((a, b) => a.rank - b.rank);
  const head: Entry = { operation: undefined, bit: 0n, isInvocation: false, ...none };
  let last = head;
  for (const { entry } of ranked) {
    entry.before = last;
    last.next = entry;
    last = entry;
  }
  return head;
}

function unlink(entry: Entry): void {
  for (const it of [entry, entry.completion]) {
    if (it?.before !== undefined) it.before.next = it.next;
    if (it?.next !== undefined) it.next.before = it.before;
  }
}

/** Undoes the last `unlink`, putting the operation back into the event list. */
function relink(entry: Entry): void {
  for (const it of [entry.completion, entry]) {
    if (it?.before !== undefined) it.before.next = it;
    if (it?.next !== undefined) it.next.before = it;
  }
}
