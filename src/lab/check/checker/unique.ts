/** Checks that generated IDs are unique. */

import type { AnsweredCall } from './calls.ts';

/** An operation that returned an ID. IDs are canonical strings, so equal IDs have equal strings. */
export interface GivenId extends AnsweredCall {
  readonly id: string;
}

/** An ID that was returned more than once. */
export interface RepeatedId {
  readonly id: string;
  /** The operations that returned this ID, in completion order. */
  readonly calls: readonly GivenId[];
}

/** Returns the duplicate IDs, in the order of their second occurrence. */
export function findRepeatedIds(generated: readonly GivenId[]): RepeatedId[] {
  const byId = new Map<string, GivenId[]>();
  const repeated: { readonly id: string; readonly calls: GivenId[] }[] = [];
  for (const call of generated.toSorted((a, b) => a.completed.rank - b.completed.rank)) {
    const calls = byId.getOrInsert(call.id, []);
    calls.push(call);
    if (calls.length === 2) repeated.push({ id: call.id, calls });
  }
  return repeated;
}
