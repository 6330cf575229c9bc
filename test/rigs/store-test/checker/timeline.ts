/** The reference model of a store's history: the state after each revision. */

import { addToGroup, firstAbove } from '../../../../src/lab/model/collections.ts';

export interface Write {
  readonly key: string;
  /**
   * The value to put, or null to delete the key. Each value is unique, and starts with the ID of the request that wrote
   * it.
   */
  readonly value: string | null;
  /** The ID of the lease to attach the key to, if any. */
  readonly lease?: bigint;
}

export interface StoreEvent extends Write {
  readonly revision: number;
  /** The previous value reported by the watch, or null for none. Omitted if it may have been compacted. */
  readonly before?: string | null;
  /** The previous key-value pair reported by the watch, with its metadata. `before` holds only its value. */
  readonly previous?: Pair | null;
  /** The full key-value that the watch received for a put. */
  readonly pair?: Pair;
}

/** A key-value pair with its MVCC metadata. */
export interface Pair {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
  /** The ID of the lease that the key is attached to, if any. */
  readonly lease?: bigint;
}

export const showPair = ({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: Pair): string =>
  `${key} = ${value} (version ${version}, created ${createRevision}, modified ${modRevision}${lease ? `, lease ${lease}` : ''})`;

export class Timeline {
  /** The events of each revision. */
  readonly revisions: Map<number, StoreEvent[]> = new Map();
  /** Each key's versions, oldest first. A null `pair` marks a deletion. */
  readonly #keys = new Map<string, { readonly revision: number; readonly pair: Pair | null }[]>();
  readonly #sorted: string[] = [];
  #sortedCount = 0;

  /** @param events the store's put and delete events, sorted by revision */
  constructor(events: readonly StoreEvent[] = []) {
    for (const event of events) this.add(event);
  }

  /** Applies the next event. Returns the resulting key-value pair, or null for a deletion. */
  add(event: StoreEvent): Pair | null {
    const { key, value, lease, revision } = event;
    addToGroup(this.revisions, revision, event);
    if (!this.#keys.has(key)) this.#sorted.push(key);
    const before = this.#keys.get(key)?.at(-1)?.pair;
    const pair = value !== null && {
      key,
      value,
      modRevision: revision,
      createRevision: before?.createRevision ?? revision,
      version: (before?.version ?? 0) + 1,
      ...(lease && { lease }),
    };
    addToGroup(this.#keys, key, { revision, pair: pair || null });
    return pair || null;
  }

  pairAt(key: string, revision: number): Pair | null {
    const states = this.#keys.get(key) ?? [];
    return states[firstIndexFromRevision(states, revision + 1) - 1]?.pair ?? null;
  }

  /** The value of a key as of a revision; null if there is none. */
  valueAt(key: string, revision: number): string | null {
    return this.pairAt(key, revision)?.value ?? null;
  }

  /** Returns all key-value pairs as of a revision, sorted by key. */
  stateAt(revision: number): readonly Pair[] {
    if (this.#sortedCount < this.#sorted.length) this.#sortedCount = this.#sorted.sort().length;
    return this.#sorted.flatMap((key) => this.pairAt(key, revision) ?? []);
  }
}

/** Returns the index of the first element whose revision is at least `revision`. */
export function firstIndexFromRevision(
  sorted: readonly { readonly revision: number }[],
  revision: number,
): number {
  return firstAbove(sorted.length, (at) => (sorted[at]?.revision ?? 0) >= revision);
}
