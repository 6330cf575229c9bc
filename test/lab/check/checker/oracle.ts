/** A brute-force linearizability checker that tries every order. Usable only for histories with a few operations. */

import type { Contents, Operation } from '../../../../src/lab/check/checker/index.ts';
import { canBeOrdered } from './all-orders.ts';

/**
 * Whether some order of the operations respects real time and register semantics (Herlihy & Wing 1990). The order must
 * include all successful operations, may include indeterminate ones, and gives failed ones no effect.
 */
export function isLinearizable(operations: readonly Operation[], strict: boolean): boolean {
  const relevant = operations.filter(
    (it) => it.outcome !== 'fail' || (strict && it.observation !== undefined),
  );
  return canBeOrdered<Contents>(
    { kind: 'absent' },
    relevant.map((it) => ({
      from: it.invoked.rank,
      to: endOf(it),
      mayBeLeftOut: !mustHappen(it),
      after: (held) => apply(it, held),
    })),
  );
}

/**
 * Returns the register's value after an operation, or undefined if the operation's result contradicts the current
 * value.
 */
export function apply(operation: Operation, held: Contents): Contents | undefined {
  const value = held.kind === 'absent' ? null : held.value;
  if (operation.outcome === 'fail') return sees(operation, held) ? held : undefined;
  switch (operation.f) {
    case 'read':
      return operation.outcome !== 'ok' || operation.value === value ? held : undefined;
    case 'write':
      return { kind: 'value', value: operation.value };
    case 'cas':
      return operation.from === value ? { kind: 'value', value: operation.to } : undefined;
  }
}

/** Whether a failed operation's error is consistent with the register's value. */
function sees(operation: Operation, held: Contents): boolean {
  if (operation.f === 'write') return true;
  if (operation.observation === 'key-does-not-exist') return held.kind === 'absent';
  return operation.f === 'read' || (held.kind === 'value' && held.value !== operation.from);
}

/** Truncates a history at position `rank`. Later invocations are dropped, and unfinished operations become open. */
export function upTo(operations: readonly Operation[], rank: number): readonly Operation[] {
  return operations.flatMap((it) => {
    if (it.invoked.rank > rank) return [];
    if (it.completed === undefined || it.completed.rank <= rank) return [it];
    // An operation that fails later cannot take effect in the prefix either.
    if (it.outcome === 'fail') return [];
    return [{ ...it, completed: undefined, outcome: 'open' as const }];
  });
}

export function mustHappen(operation: Operation): boolean {
  return operation.outcome === 'ok' || operation.outcome === 'fail';
}

export function endOf(operation: Operation): number {
  const end = mustHappen(operation) ? operation.completed?.rank : undefined;
  return end ?? Number.POSITIVE_INFINITY;
}
