/** Known bugs of networked stores, mostly in watches and leases. */

import type { SeededBug } from '../seeded-bug.ts';

const restarts =
  'store/server/machine/store-machine.test: ' +
  'a member that crashes while it applies commands recovers the same revisions and keys';

const watches =
  'store/server/watches/watch-hub.test: ' +
  'a watch sees every event of its keys once and in order, on whichever member it resumes';

export const store: readonly SeededBug[] = [
  {
    number: 175,
    title: 'a watch that begins at the compacted revision loses the events of that revision',
    note: 'etcd lost deletions in this way until 3.4.34 and 3.5.16.',
    file: 'store/mvcc/collector.ts',
    find: 'from: this.#collectedUntil, to: compacted }',
    replace: 'from: this.#collectedUntil, to: sortable(until + 1) }',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: ' +
        'applying the events of a revision to the previous state gives the next state',
    },
  },
  {
    number: 176,
    title: 'a deposed leader expires a lease',
    note: 'The new leader has renewed the lease since then.',
    seen: 'https://github.com/etcd-io/etcd/issues/12528',
    file: 'store/mvcc/keyspace.ts',
    find: '    if (term < this.leases.term) return this.#revision;\n',
    replace: '',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: ' +
        'ending a lease deletes its keys in one revision, and an expiry command from an earlier Raft term is ignored',
    },
  },
  {
    number: 177,
    title: 'a progress notification overtakes the events of a lagging watch',
    note: 'Kubernetes would serve an old state as the newest one.',
    file: 'store/server/watches/watch-hub.ts',
    find: 'return !this.#behind.has(watch) && watch.next <= this.#liveRevision + 1;',
    replace: 'return watch.next <= this.#liveRevision + 1;',
    caughtBy: { 'stories of the store': watches },
  },
  {
    number: 178,
    title: 'watches silently miss the events that their member skips by restoring a snapshot',
    note: 'The watches stay open, so their clients do not notice.',
    file: 'store/server/watches/watch-hub.ts',
    find: 'const isReplaced = keyspace !== this.#keyspace;',
    replace: 'const isReplaced = false;',
    caughtBy: {
      'stories of the store':
        'store/server/watches/watch-hub.test: ' +
        'restoring a member from a snapshot cancels the watches that have missed events',
    },
  },
  {
    number: 179,
    title: 'a stalled leader expires leases whose renewals are waiting in its sockets',
    note: 'All clients lose their locks at once.',
    seen: 'https://github.com/etcd-io/etcd/issues/15247',
    file: 'store/server/leases/lease-clock.ts',
    find: 'Math.min(sinceMs, 2 * pollMs)',
    replace: 'sinceMs',
    caughtBy: {
      'stories of the store':
        'store/server/leases/lease-clock.test: ' +
        "time during which the leader is stalled does not count towards a lease's TTL",
    },
  },
  {
    number: 180,
    title: 'a member that crashes while it applies commands recovers with different revisions',
    note: 'Its snapshot has a later revision than its index implies, so replayed commands are applied twice.',
    seen: 'https://github.com/etcd-io/etcd/issues/13766',
    file: 'store/server/machine/store-machine.ts',
    find: 'const parts = snapshotParts(this.#keyspace);',
    replace:
      'const parts = { [Symbol.iterator]: () => snapshotParts(this.#keyspace)[Symbol.iterator]() };',
    caughtBy: { 'stories of the store': restarts },
  },
  {
    number: 181,
    title: 'keys are not attached to their lease after a restart',
    note: 'When the lease expires, only members that were not restarted delete its keys.',
    file: 'store/server/machine/snapshot-format.ts',
    find: 'leases.restoreKey(key, lease);',
    replace: 'void [leases, key, lease];',
    caughtBy: { 'stories of the store': restarts },
  },
  {
    number: 182,
    title: 'a watch on a future revision gets earlier events when its member restores a snapshot',
    note: 'Its client has reconnected from a member that was further ahead, and sees these events twice.',
    seen: 'https://github.com/etcd-io/etcd/issues/20221',
    file: 'store/server/watches/watch-hub.ts',
    find: 'watch.next = Math.max(watch.next, revision);',
    replace: 'watch.next = revision;',
    caughtBy: { 'stories of the store': watches },
  },
  {
    number: 183,
    title: 'a key that has moved to another lease still expires with the first',
    note: 'Its new owner loses it, although it renews its lease.',
    file: 'store/mvcc/leases.ts',
    find: 'this.#leases.get(before)?.keys.delete(key)',
    replace: 'this.#leases.get(before)?.keys.has(key)',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: ' +
        'ending a lease deletes its keys in one revision, and an expiry command from an earlier Raft term is ignored',
    },
  },
  {
    number: 184,
    title: 'a compaction deletes versions that are still visible at the compacted revision',
    note: 'A range read at that revision lacks the keys that the next revision changed.',
    file: 'store/mvcc/collector.ts',
    find: 'const last = yield* changesIn(state, { from, to: sortable(until + 1) }, limit);',
    replace: 'const last = yield* changesIn(state, { from, to: sortable(until + 2) }, limit);',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: ' +
        'applying the events of a revision to the previous state gives the next state',
    },
  },
];
