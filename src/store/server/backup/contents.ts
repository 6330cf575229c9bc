/** The contents of a backup, bucket by bucket, as etcd would have them in its database. */

import { keyValue } from '../../api/kv.ts';
import type { Member as MemberMessage } from '../../api/maintenance.ts';
import type { Entry } from '../../bolt/index.ts';
import type { AccessState } from '../../mvcc/access.ts';
import { oldestVersions, versionsOf } from '../../mvcc/backup.ts';
import { allEvents, type History, type HistoryState, readHistory } from '../../mvcc/history.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Lease } from '../../mvcc/leases.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { sortSteps } from '../../mvcc/sorting.ts';
import { type Steps, stepByStep } from '../../mvcc/steps.ts';
import {
  type BucketName,
  bucketNames,
  metaKeys,
  number64,
  parse64,
  revisionKey,
  storageVersion,
  storedLease,
} from './schema.ts';
import { userEntries } from './users.ts';

export interface BackupOptions {
  readonly keyspace: Keyspace;
  /** Users and roles. */
  readonly access: AccessState;
  readonly members: readonly MemberMessage[];
  /** The last applied entry of the log, and its term. */
  readonly appliedIndex: number;
  readonly term: number;
  /** Called between steps; see `stepByStep`. */
  readonly pause: () => Promise<void> | null;
}

export interface EntryOf<Value> {
  readonly key: string;
  readonly value: Value | Uint8Array;
}

export interface BucketEntries<Value> {
  readonly bucket: BucketName;
  readonly entries: Iterable<EntryOf<Value>>;
}

/** How many pairs are read in one step. */
const stepPairs = 200;

/** The state at the time of its creation. Later writes do not change it. */
export class BackupContents {
  readonly #options: Omit<BackupOptions, 'keyspace'>;
  readonly #state: HistoryState;
  readonly #leases: readonly Lease[];
  readonly #users: ReturnType<typeof userEntries>;
  /** The versions that the first pass has found. */
  #found: readonly (readonly KeyValue[])[] | null = null;

  constructor({ keyspace, ...options }: BackupOptions) {
    this.#options = options;
    this.#state = keyspace.historyView();
    this.#users = userEntries(options.access);
    this.#leases = [...keyspace.leases.all()];
  }

  /**
   * All entries in their order, a few at a time, made when they are read. Each call gives the same.
   *
   * @param encode makes the value of an entry from a version; `sizeOf` if only sizes are wanted
   */
  async *entries<Value>(encode: (kv: KeyValue) => Value): AsyncIterable<BucketEntries<Value>> {
    for (const bucket of bucketNames) {
      yield { bucket, entries: this.#small(bucket) };
      if (bucket === 'lease') {
        for await (const entries of this.#storedLeases()) yield { bucket, entries };
      }
      if (bucket === 'key') {
        for await (const entries of this.#changes(encode)) yield { bucket, entries };
      }
    }
  }

  /** The entries of the buckets that are small. */
  #small(bucket: BucketName): readonly Entry[] {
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
      entry(metaKeys.consistentIndex, Buffer.from(number64(appliedIndex), 'latin1')),
      entry(metaKeys.term, Buffer.from(number64(term), 'latin1')),
      entry(metaKeys.storageVersion, storageVersion),
      ...(compactRevision === 0
        ? []
        : [metaKeys.finishedCompaction, metaKeys.scheduledCompaction].map((key) =>
            entry(key, compacted),
          )),
    ]);
  }

  async *#storedLeases(): AsyncIterable<readonly Entry[]> {
    const texts: string[] = [];
    for (const { id, ttl } of this.#leases) {
      texts.push(number64(id) + number64(ttl));
      if (texts.length % stepPairs === 0) await this.#options.pause();
    }
    const inOrder = await stepByStep(sortSteps(texts), this.#options.pause);
    for (let at = 0; at < inOrder.length; at += stepPairs) {
      yield inOrder.slice(at, at + stepPairs).map((text) => {
        const lease = { ID: parse64(text, 0), TTL: Number(parse64(text, 8)) };
        return { key: text.slice(0, 8), value: storedLease.encode(lease) };
      });
    }
  }

  /** All versions of keys that are known, a few at a time. Those of deletions have the version 0. */
  async *#versions(): AsyncIterable<readonly KeyValue[]> {
    const run = <Result>(steps: Steps<Result>): Promise<Result> =>
      stepByStep(steps, this.#options.pause);
    const groups = await run(oldestVersions(this.#state));
    for (const group of groups) yield await run(versionsOf(this.#state, group));
    for (let next: number | null = this.#state.compactRevision; next !== null; ) {
      const read: History = await run(
        readHistory(this.#state, next, { ...allEvents, wants: () => 'event' }),
      );
      yield read.revisions.flatMap(({ events }) => events.map(({ kv }) => kv));
      next = read.next;
    }
  }

  async *#changes<Value>(encode: (kv: KeyValue) => Value): AsyncIterable<Iterable<EntryOf<Value>>> {
    // If the versions are in memory anyway, keep the result for the second pass.
    const isInMemory = this.#state.live.get !== undefined;
    const found = this.#found ?? this.#versions();
    const kept: (readonly KeyValue[])[] = [];
    const last = { main: 0, sub: 0 };
    for await (const versions of found) {
      if (isInMemory) kept.push(versions);
      yield changeEntries(versions, last, encode);
    }
    if (isInMemory) this.#found = kept;
  }
}

/** @param last the revision and position of the version before these */
function* changeEntries<Value>(
  versions: readonly KeyValue[],
  last: { main: number; sub: number },
  encode: (kv: KeyValue) => Value,
): Iterable<EntryOf<Value>> {
  for (const kv of versions) {
    last.sub = kv.modRevision === last.main ? last.sub + 1 : 0;
    last.main = kv.modRevision;
    const isDeletion = kv.version === 0;
    const value = encode(isDeletion ? keyValue.create({ key: kv.key }) : kv);
    yield { key: revisionKey({ ...last, isDeletion }), value };
  }
}

const entry = (key: string, value: string | Uint8Array): Entry => ({
  key,
  value: typeof value === 'string' ? Buffer.from(value) : value,
});

const sorted = (entries: readonly Entry[]): readonly Entry[] =>
  entries.toSorted((a, b) => (a.key < b.key ? -1 : 1));
