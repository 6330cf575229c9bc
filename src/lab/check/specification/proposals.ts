/**
 * Checks the responses to proposals. The Raft papers leave them to the implementation, but they must be correct:
 * success only if the entry is committed, and a definite rejection only if it never will be.
 */

import type { ClusterState, Node } from './node.ts';
import type { EntryView } from './view.ts';
import { assertRule } from './violation.ts';

/** Checks the requests completed by applied entries. `requestIds[i]` belongs to `entries[i]`, or is null. */
export function checkCompletedProposals(
  { id, proposals }: Node,
  entries: readonly EntryView[],
  requestIds: readonly (number | null)[],
): void {
  entries.forEach((entry, i) => {
    const requestId = requestIds[i] ?? null;
    // Check only commands. A membership change request is not tied to a single log entry.
    if (requestId === null || entry.kind !== 'command') return;
    const proposed = proposals.get(requestId);
    const isOwnEntry = proposed?.index === entry.index && proposed.term === entry.term;
    assertRule(isOwnEntry, id, 'a request completes only when its own entry is applied', requestId);
    proposals.delete(requestId);
  });
}

export function checkRejection(
  { history }: ClusterState,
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
  // Terms never decrease along the log. Once an entry of a later term is committed, the proposal's entry can no longer
  // be committed at a higher index.
  const isSuperseded = (history.committedTerm(committedIndex) ?? 0) > term;
  const isLost = index <= committedIndex ? history.committedTerm(index) !== term : isSuperseded;
  assertRule(
    isLost || !definite,
    id,
    'a proposal that may still commit is not definitely rejected',
    requestId,
    kind,
  );
}
