/**
 * Checks the responses to proposals. The Raft papers leave them to the implementation, but they must be correct:
 * success only if the entry is committed, and a definite rejection only if it never will be.
 */

import type { Node, World } from './node.ts';
import type { EntryView } from './view.ts';
import { demand } from './violation.ts';

/** Checks the requests completed by applied entries. `requestIds[i]` belongs to `entries[i]`, or is null. */
export function judgeAnswered(
  { id, proposals }: Node,
  entries: readonly EntryView[],
  requestIds: readonly (number | null)[],
): void {
  entries.forEach((entry, i) => {
    const requestId = requestIds[i] ?? null;
    // A change of membership is answered by its outcome, not by an entry of its own.
    if (requestId === null || entry.kind !== 'command') return;
    const proposed = proposals.get(requestId);
    const isIts = proposed?.index === entry.index && proposed.term === entry.term;
    demand(isIts, id, 'a request is answered when its own entry is applied', requestId);
    proposals.delete(requestId);
  });
}

export function judgeRefusal(
  { history }: World,
  { id, proposals, reads }: Node,
  requestId: number,
  { definite, kind }: { readonly definite: boolean; readonly kind: string },
): void {
  reads.delete(requestId);
  const proposed = proposals.get(requestId);
  if (proposed === undefined) return;
  proposals.delete(requestId);
  const { index, term } = proposed;
  const { committedIndex } = history;
  // Terms never decrease along the log, so the entry cannot be committed after one from a later term.
  const isPassed = (history.committedTerm(committedIndex) ?? 0) > term;
  const isLost = index <= committedIndex ? history.committedTerm(index) !== term : isPassed;
  demand(isLost || !definite, id, 'what may still be committed is not refused', requestId, kind);
}
