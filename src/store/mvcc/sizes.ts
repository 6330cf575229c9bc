/**
 * Tracks a keyspace's memory size and database size. Both are sums over all key versions, including versions that were
 * overwritten within their own transaction.
 *
 * The quota applies to the *database size*, which depends only on the applied commands. Each put adds the size of its
 * key-value pair. A compaction subtracts the pairs that were overwritten or deleted up to the compacted revision. A
 * deletion adds nothing, so it never uses up the quota, and deferring it does not affect the size. The space for
 * tombstones is still bounded, because each tombstone corresponds to a put that was counted.
 */

import type { Thresholds } from '../tuning/thresholds.ts';
import type { HistoryState } from './history.ts';
import { Scan } from './scan.ts';
import type { Steps } from './steps.ts';
import { bytesOf, lengthOf, type Version } from './versions.ts';

/**
 * The overhead counted per key-value pair. It is just below etcd's minimum overhead of 41 bytes: 16 in the bbolt page,
 * 17 for the revision, and 8 for protobuf fields.
 */
const pairOverheadBytes = 40;

/** The bytes that a lease adds to the database size. This is just below etcd's minimum of 28 bytes. */
export const leaseDatabaseBytes = 24;

/** The bytes that a version adds to the database size. */
export const databaseBytesOf = ({ key, value, version }: Version): number =>
  version === 0 ? 0 : key.length + lengthOf(value) + pairOverheadBytes;

export class Sizes {
  /** The approximate memory that all key versions would occupy if loaded. The value may differ between members. */
  memoryBytes = 0;
  databaseBytes = 0;
  /** The total memory size of all key-value pairs written since this member started. */
  writtenBytes = 0;
  /**
   * Whether the database size is known. Snapshots stored by 0.3.0 or older do not record it. After loading such a
   * snapshot, `databaseBytes` is too low until `measure` has finished.
   */
  isMeasured = true;

  /** Restores the sizes recorded in a snapshot whose key versions are stored separately. */
  restore(memoryBytes: number, databaseBytes: number | undefined): void {
    this.memoryBytes = memoryBytes;
    this.databaseBytes = databaseBytes ?? 0;
    this.isMeasured = databaseBytes !== undefined;
  }

  /**
   * Recomputes the sizes by scanning all versions. Commands may be applied during the scan.
   *
   * @param views a snapshot of the maps, taken at the time of the call
   */
  *measure(
    views: Pick<HistoryState, 'live' | 'old' | 'changes'>,
    thresholds: Thresholds,
  ): Steps<void> {
    thresholds.onMode?.('the size is measured');
    const { memoryBytes, databaseBytes } = this;
    const found = new Sizes();
    for (const view of [views.live, views.old]) {
      for (const scan = new Scan(view, thresholds); !scan.isAtEnd;) {
        for (const [, version] of yield* scan.next()) found.add(version);
      }
    }
    for (const scan = new Scan(views.changes, thresholds); !scan.isAtEnd;) {
      for (const [, { hidden }] of yield* scan.next()) if (hidden !== undefined) found.add(hidden);
    }
    this.memoryBytes += found.memoryBytes - memoryBytes;
    this.databaseBytes += found.databaseBytes - databaseBytes;
    this.isMeasured = true;
  }

  add(version: Version): void {
    const bytes = bytesOf(version);
    this.memoryBytes += bytes;
    this.databaseBytes += databaseBytesOf(version);
    if (version.version > 0) this.writtenBytes += bytes;
  }

  remove(version: Version): void {
    this.memoryBytes -= bytesOf(version);
    this.databaseBytes -= databaseBytesOf(version);
  }
}
