/** Puts without a lease or options, each in its own revision. They cannot be refused, and have no result. */

import type { Leases } from './leases.ts';
import type { KeyValue } from './requests.ts';
import { changeKey, oldKey, type Versions } from './versions.ts';

export type PlainPut = Pick<KeyValue, 'key' | 'value'>;

export interface PlainPuts {
  readonly puts: readonly PlainPut[];
  /** The revision of the first. */
  readonly first: number;
  /** `old` may have an entry already for a version up to this revision. */
  readonly restoredRevision: number;
}

/** Does to the maps what `KeyValueStore.put` would, without the cases that these puts do not have. */
export function writePuts(
  { live, old, changes }: Versions,
  leases: Leases,
  { puts, first, restoredRevision }: PlainPuts,
): void {
  for (let at = 0; at < puts.length; at++) {
    const { key: given, value } = puts[at] as PlainPut;
    const revision = first + at;
    const before = live.get(given);
    // All versions share one text.
    const key = before?.key ?? given;
    const replaced = before?.modRevision ?? 0;
    const createRevision = before?.createRevision ?? revision;
    const version = (before?.version ?? 0) + 1;
    live.set(key, { key, value, createRevision, modRevision: revision, version, lease: 0n });
    changes.set(changeKey(revision, 0), { key, replaced, isDeletion: false });
    if (before === undefined) continue;
    leases.move(key, before.lease, 0n);
    if (replaced > restoredRevision) old.add(oldKey(key, replaced), before);
    else old.set(oldKey(key, replaced), before);
  }
}
