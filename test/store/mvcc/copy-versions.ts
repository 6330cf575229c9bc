import { type Entries, everything, type OrderedMap } from '../../../src/store/mvcc/ordered-map.ts';
import type { Version, Versions } from '../../../src/store/mvcc/versions.ts';
import { versionsInMemory } from './in-memory.ts';

/** A copy in memory, which stands for the tables of a snapshot. The versions must not wait for a disk. */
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
