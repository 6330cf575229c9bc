/** An in-memory keyspace for tests, whose reads are all synchronous. */

import type { DiskState } from '../../../src/store/mvcc/deferred-deletions.ts';
import { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import { MemoryMap } from '../../../src/store/mvcc/memory-map.ts';
import type { Bytes } from '../../../src/store/mvcc/requests.ts';
import type { ChangeRecord, Version, Versions } from '../../../src/store/mvcc/versions.ts';
import type { Thresholds } from '../../../src/store/tuning/thresholds.ts';

/** Like the storage engine, stores only the `ChangeRecord` fields, and drops the extra fields meant for watches. */
class Changes extends MemoryMap<ChangeRecord> {
  override set(at: string, { key, replaced, isDeletion, hidden }: ChangeRecord): void {
    super.set(at, { key, replaced, isDeletion, ...(hidden && { hidden }) });
  }
}

export function versionsInMemory(): Versions {
  const [live, old] = [new MemoryMap<Version>(), new MemoryMap<Version>()];
  const [changes, values] = [new Changes(), new MemoryMap<Bytes>()];
  const view: Versions['view'] = () => ({
    live: live.view(),
    old: old.view(),
    changes: changes.view(),
    values: values.view(),
    release() {},
  });
  return { live, old, changes, values, view };
}

export const keyspaceInMemory = (thresholds?: Thresholds, disk?: DiskState): Keyspace =>
  new Keyspace(versionsInMemory(), thresholds, disk);
