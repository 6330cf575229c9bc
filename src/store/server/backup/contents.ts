/** The contents of a backup, bucket by bucket, as etcd would have them in its database. */

import type { Member as MemberMessage } from '../../api/maintenance.ts';
import type { Entry } from '../../bolt/index.ts';
import type { AccessState } from '../../mvcc/access.ts';
import type { HistoryState } from '../../mvcc/history.ts';
import type { Lease, LeaseReader } from '../../mvcc/leases.ts';
import type { Releasable } from '../../mvcc/ordered-map.ts';
import type { Steps } from '../../mvcc/steps.ts';
import type { KeyReader } from '../machine/readers.ts';
import type { ExternalSort } from './external-sort.ts';
import { type EntryVisitor, sortPairs, visitKeyBucket } from './key-bucket.ts';
import {
  type BucketName,
  encodeInt64,
  metaKeys,
  revisionKey,
  storageVersion,
  storedLease,
} from './schema.ts';
import { userEntries } from './users.ts';

export interface BackupOptions {
  readonly keys: KeyReader;
  readonly leases: LeaseReader;
  /** Users and roles. */
  readonly access: AccessState;
  readonly members: readonly MemberMessage[];
  /** The last applied entry of the log, and its term. */
  readonly appliedIndex: number;
  readonly term: number;
  readonly createSort: () => ExternalSort;
}

/** The number of leases to process before yielding to other work. */
const leasesPerStep = 200;

/** A point-in-time view of the store, taken at construction. Later writes do not change it. */
export class BackupContents {
  readonly #options: Omit<BackupOptions, 'keys' | 'leases'>;
  readonly #state: HistoryState & Releasable;
  readonly #leases: Lease[];
  readonly #users: ReturnType<typeof userEntries>;
  readonly #sortedPairs: ExternalSort;
  readonly #sortedLeases: ExternalSort;

  constructor({ keys, leases, ...options }: BackupOptions) {
    this.#options = options;
    this.#state = keys.view();
    this.#users = userEntries(options.access, keys.revision);
    this.#leases = [...leases.all()];
    this.#sortedPairs = options.createSort();
    this.#sortedLeases = options.createSort();
  }

  /**
   * Sorts the leases and key-value pairs into backup order. Must be called once, before `visit`.
   *
   * @param maxCopiedBytes the size up to which key-value pairs are copied into the sort: see `sortPairs`
   */
  *sort(maxCopiedBytes: number): Steps<void> {
    while (this.#leases.length > 0) {
      for (const { id, ttl } of this.#leases.splice(-leasesPerStep)) {
        yield* this.#sortedLeases.add(encodeInt64(id), storedLease.encode({ ID: id, TTL: ttl }));
      }
      yield;
    }
    yield* this.#sortedLeases.finish();
    yield* sortPairs(this.#state, this.#sortedPairs, maxCopiedBytes);
  }

  /** Visits the entries of a bucket. Each call visits the same entries. */
  *visit(bucket: BucketName, visitor: EntryVisitor): Steps<void> {
    if (bucket === 'key') return yield* visitKeyBucket(this.#state, this.#sortedPairs, visitor);
    if (bucket === 'lease') return yield* this.#visitLeases(visitor);
    yield* visitor(this.#smallBucketEntries(bucket));
  }

  *#visitLeases(visitor: EntryVisitor): Steps<void> {
    const read = this.#sortedLeases.reader();
    for (let records = yield* read(); records.length > 0; records = yield* read()) {
      yield* visitor(
        records.map(({ key, bytes, start, end }) => ({ key, value: bytes.subarray(start, end) })),
      );
    }
  }

  /** Returns a small bucket's entries. The buckets `key` and `lease` are excluded, as they may not fit in memory. */
  #smallBucketEntries(bucket: BucketName): readonly Entry[] {
    if (bucket === 'cluster') return [entry('clusterVersion', storageVersion)];
    if (bucket === 'meta') return this.#meta();
    if (bucket !== 'members') return sorted(this.#users[bucket] ?? []);
    const members = this.#options.members.map(({ ID, ...member }) =>
      entry(ID.toString(16), `{"id":${ID},${JSON.stringify(member).slice(1)}`),
    );
    return sorted(members);
  }

  #meta(): readonly Entry[] {
    const { appliedIndex, term } = this.#options;
    const { compactRevision } = this.#state;
    const compactedKey = revisionKey({ main: compactRevision, sub: 0, isDeletion: false });
    const compacted = Buffer.from(compactedKey, 'latin1');
    return sorted([
      entry(metaKeys.consistentIndex, Buffer.from(encodeInt64(appliedIndex), 'latin1')),
      entry(metaKeys.term, Buffer.from(encodeInt64(term), 'latin1')),
      entry(metaKeys.storageVersion, storageVersion),
      ...(compactRevision === 0
        ? []
        : [metaKeys.finishedCompaction, metaKeys.scheduledCompaction].map((key) =>
            entry(key, compacted),
          )),
    ]);
  }

  /** Frees the temporary files. */
  async close(): Promise<void> {
    this.#state.release();
    await Promise.allSettled([this.#sortedPairs.close(), this.#sortedLeases.close()]);
  }
}

const entry = (key: string, value: string | Uint8Array): Entry => ({
  key,
  value: typeof value === 'string' ? Buffer.from(value) : value,
});

const sorted = (entries: readonly Entry[]): readonly Entry[] =>
  entries.toSorted((a, b) => (a.key < b.key ? -1 : 1));
