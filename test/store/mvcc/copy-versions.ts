import { type Entries, everything, type OrderedMap } from '../../../src/store/mvcc/ordered-map.ts';
import type { Version, Versions } from '../../../src/store/mvcc/versions.ts';
import { versionsInMemory } from './in-memory.ts';

/** An in-memory copy that substitutes for a snapshot's SSTables. The source must be readable synchronously. */
export function copyVersions(versions: Versions): Versions {
  const [copy, views] = [versionsInMemory(), versions.view()];
  const entriesOf = (name: 'live' | 'old' | 'changes' | 'values'): Entries<unknown> =>
    views[name].read(everything, Number.POSITIVE_INFINITY) as Entries<unknown>;
  for (const name of ['live', 'old', 'changes', 'values'] as const) {
    const map: OrderedMap<unknown> = copy[name];
    for (const [key, value] of entriesOf(name)) map.set(key, value);
  }
  const leased = (entriesOf('live') as Entries<Version>).map(
    ([key, { lease }]) => [key, lease] as const,
  );
  views.release();
  return { ...copy, leasedKeys: () => leased };
}
