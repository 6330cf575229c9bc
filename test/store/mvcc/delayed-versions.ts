/** In-memory keyspace storage whose reads are all asynchronous, as disk reads can be. */

import type { Entries, OrderedMap, View } from '../../../src/store/mvcc/ordered-map.ts';
import type { Versions } from '../../../src/store/mvcc/versions.ts';
import { versionsInMemory } from './in-memory.ts';

const later = <Value>(value: Value | Promise<Value>): Promise<Value> =>
  new Promise((resolve) => setImmediate(resolve, value));

const delayedMap = <Value>(map: OrderedMap<Value>): OrderedMap<Value> => ({
  get: (key) => later(map.get(key)),
  set: (key, value) => map.set(key, value),
  delete: (key) => map.delete(key),
});

const delayedView = <Value>(view: View<Value>): View<Value> => ({
  get: (key) => later(view.get(key)),
  read(range, limit, isReverse, maxBytes) {
    // Truncate the read as if each entry's size were half of `maxBytes`.
    const isCut = maxBytes !== undefined && limit > 2;
    const entries = view.read(range, isCut ? 2 : limit, isReverse) as Entries<Value>;
    return later(Object.assign([...entries], { isCut: isCut && entries.length === 2 }));
  },
  count: (range) => later(view.count(range)),
});

export function delayedVersions(): Versions {
  const versions = versionsInMemory();
  return {
    live: delayedMap(versions.live),
    old: delayedMap(versions.old),
    changes: delayedMap(versions.changes),
    values: delayedMap(versions.values),
    view() {
      const { live, old, changes, values, release } = versions.view();
      return {
        live: delayedView(live),
        old: delayedView(old),
        changes: delayedView(changes),
        values: delayedView(values),
        release,
      };
    },
  };
}
