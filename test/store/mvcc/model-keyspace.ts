/** A reference model of the keyspace, which keeps the full state of every revision. */

import type { KeyValue } from '../../../src/store/mvcc/requests.ts';
import type { TextPut } from './requests.ts';

export type ModelState = ReadonlyMap<string, KeyValue>;

/** A put, or a deletion of one key. */
export type ModelChange = TextPut | { readonly key: string; readonly value?: never };

export class ModelKeyspace {
  /** The state at each revision. */
  readonly states: ModelState[] = [new Map(), new Map()];

  get revision(): number {
    return this.states.length - 1;
  }

  /** Commits these changes as one revision. Without changes, no revision is created. */
  commit(changes: readonly ModelChange[]): void {
    if (changes.length > 0) this.states.push(this.after(changes));
  }

  /** Returns the state that would result from applying these changes to the latest revision. */
  after(changes: readonly ModelChange[]): ModelState {
    const state = new Map(this.states.at(-1));
    const modRevision = this.states.length;
    for (const change of changes) {
      const before = state.get(change.key);
      if (change.value === undefined) {
        state.delete(change.key);
        continue;
      }
      state.set(change.key, {
        key: change.key,
        value: change.ignoreValue && before ? before.value : change.value,
        createRevision: before?.createRevision ?? modRevision,
        modRevision,
        version: (before?.version ?? 0) + 1,
        lease: change.ignoreLease && before ? before.lease : change.lease,
      });
    }
    return state;
  }

  /** Returns the key-value pairs in a range, in key order. A null end means no upper bound. */
  range(revision: number, from: string, to: string | null): KeyValue[] {
    return pairsIn(this.states[revision] ?? new Map(), from, to);
  }
}

export function pairsIn(state: ModelState, from: string, to: string | null): KeyValue[] {
  const found = [...state.values()].filter(({ key }) => key >= from && (to === null || key < to));
  return found.sort((a, b) => (a.key < b.key ? -1 : 1));
}
