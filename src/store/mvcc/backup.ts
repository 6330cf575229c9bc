/**
 * Selects the key versions to include in a backup and, on restore, decides which keyspace map each version belongs in.
 * A backup is ordered by revision and a keyspace by key; the caller does the sorting.
 */

import type { HistoryState } from './history.ts';
import { valueAt } from './ordered-map.ts';
import type { KeyValue } from './requests.ts';
import { Scan } from './scan.ts';
import type { Steps } from './steps.ts';
import type { ChangeRecord, Version } from './versions.ts';

/** Calls `take` for each version that a read can still see, at any revision. */
export function* visitVersions(
  { live, old, compactRevision, thresholds }: HistoryState,
  take: (kv: Version) => Steps<void>,
): Steps<void> {
  for (const scan = new Scan(live, thresholds); !scan.isAtEnd;) {
    for (const [, kv] of yield* scan.next()) yield* take(kv);
  }
  /**
   * Handles a version that is older than the compacted revision: visits it only if it was still the key's current
   * version at that revision.
   */
  function* takeEarly(kv: Version, following?: Version): Steps<void> {
    const next = following?.key === kv.key ? following : yield* valueAt(live, kv.key);
    if (next !== undefined && next.modRevision > compactRevision) yield* take(kv);
  }
  let early: Version | null = null;
  for (const scan = new Scan(old, thresholds); !scan.isAtEnd;) {
    for (const [, kv] of yield* scan.next()) {
      if (early !== null) yield* takeEarly(early, kv);
      early = null;
      if (kv.version === 0) continue;
      if (kv.modRevision < compactRevision) early = kv;
      else yield* take(kv);
    }
  }
  if (early !== null) yield* takeEarly(early);
}

/** A put or a deletion in a backup. */
export interface BackupEvent {
  readonly key: string;
  readonly revision: number;
  readonly isDeletion: boolean;
}

/**
 * Whether a backup event is a key's current version, and so belongs in the `live` map.
 *
 * @param next the next event for the same key
 */
export const isLive = (event: BackupEvent, next: BackupEvent | undefined): boolean =>
  next === undefined && !event.isDeletion;

/**
 * Whether a backup event belongs in the `old` map, which holds overwritten versions and tombstones until compaction.
 *
 * @param next the next event for the same key
 */
export function isOld(
  event: BackupEvent,
  next: BackupEvent | undefined,
  compactRevision: number,
): boolean {
  // Skip a version that was overwritten within its own transaction, because no read can observe it.
  if (next?.revision === event.revision) return false;
  if (event.isDeletion) return event.revision >= compactRevision;
  return next !== undefined && next.revision > compactRevision;
}

/**
 * Converts a backup event to a record for the `changes` map.
 *
 * @param previous the previous event for the same key
 * @param pairOf reads the key-value pair that a put event wrote
 */
export function changeOf<Event extends BackupEvent>(
  { key, revision, isDeletion }: Event,
  previous: Event | undefined,
  pairOf: (event: Event) => KeyValue,
): ChangeRecord {
  if (previous === undefined || previous.isDeletion) return { key, replaced: 0, isDeletion };
  const change = { key, replaced: previous.revision, isDeletion };
  return previous.revision === revision ? { ...change, hidden: pairOf(previous) } : change;
}
