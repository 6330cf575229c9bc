/**
 * The memory size and the database size of a keyspace. Both are sums over all versions, including hidden ones.
 *
 * The quota applies to the *database size*, which depends only on the applied commands: each put adds its pair, and a
 * compaction subtracts the pairs that were replaced or deleted up to its revision. A deletion adds nothing, so it never
 * uses up the quota, and deferring it does not affect the size. Tombstones are still bounded, because each follows a
 * pair that is counted.
 */

import type { Thresholds } from '../tuning/thresholds.ts';
import type { HistoryState } from './history.ts';
import { Scan } from './scan.ts';
import type { Steps } from './steps.ts';
import { bytesOf, lengthOf, type Version } from './versions.ts';

/** etcd needs at least 41 bytes besides a pair's key and value: 16 in its page, 17 for its revision, and 8 for fields. */
const pairOverheadBytes = 40;

/** etcd needs at least 28 bytes for a lease. */
export const leaseDatabaseBytes = 24;

/** The bytes that a version adds to the database size. */
export const databaseBytesOf = ({ key, value, version }: Version): number =>
  version === 0 ? 0 : key.length + lengthOf(value) + pairOverheadBytes;

export class Sizes {
  /** About how much memory the versions would take if they were read. It differs between members. */
  memoryBytes = 0;
  databaseBytes = 0;
  /** The memory of all pairs that were added since this member started. */
  writtenBytes = 0;
  /**
   * False after a snapshot of 0.3.0 or older, which has no database size. `databaseBytes` is then too low until
   * `measure` ends.
   */
  isMeasured = true;

  /** Restores the sizes from a snapshot that does not itself contain the versions. */
  restore(memoryBytes: number, databaseBytes: number | undefined): void {
    this.memoryBytes = memoryBytes;
    this.databaseBytes = databaseBytes ?? 0;
    this.isMeasured = databaseBytes !== undefined;
  }

  /** Adds up all versions, while commands continue. @param views of the maps as they are now */
  *measure(
    views: Pick<HistoryState, 'live' | 'old' | 'changes'>,
    thresholds: Thresholds,
  ): Steps<void> {
    thresholds.onMode?.('the size is measured');
    const { memoryBytes, databaseBytes } = this;
    const found = new Sizes();
    for (const view of [views.live, views.old]) {
      for (const scan = new Scan(view, thresholds); !scan.isAtEnd; ) {
        for (const [, version] of yield* scan.next()) found.add(version);
      }
    }
    for (const scan = new Scan(views.changes, thresholds); !scan.isAtEnd; ) {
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
