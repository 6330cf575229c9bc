/** Known defects of networked stores: what watches and leases must not do. */

import type { Exhibit } from '../exhibit.ts';

const restarts =
  'store/server/machine/store-machine.test: a member that crashes while it applies commands comes back to the same ' +
  'revisions and keys';

const watches =
  'store/server/watches/watch-hub.test: a watch sees every event of its keys once and in order, wherever it goes on';

export const store: readonly Exhibit[] = [
  {
    number: 175,
    title: 'a watch that begins at the compacted revision loses the events of that revision',
    note: 'etcd lost deletions in this way until 3.4.34 and 3.5.16.',
    file: 'store/mvcc/collector.ts',
    find: 'from: this.#collectedUntil, to: compacted }',
    replace: 'from: this.#collectedUntil, to: sortable(until + 1) }',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: the events of each revision lead from the state before to the state after',
    },
  },
  {
    number: 176,
    title: 'a leader that was deposed ends a lease',
    note: 'The new leader has renewed the lease since then.',
    seen: 'https://github.com/etcd-io/etcd/issues/12528',
    file: 'store/mvcc/keyspace.ts',
    find: '    if (term < this.leases.term) return this.#revision;\n',
    replace: '',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: a lease takes its keys with it in one revision, and an earlier leader ends ' +
        'none',
    },
  },
  {
    number: 177,
    title: 'a notice of progress overtakes the events of a watch that is behind',
    note: 'Kubernetes would serve an old state as the newest one.',
    file: 'store/server/watches/watch-hub.ts',
    find: 'return !this.#behind.has(watch) && watch.next <= this.#seen + 1;',
    replace: 'return watch.next <= this.#seen + 1;',
    caughtBy: { 'stories of the store': watches },
  },
  {
    number: 178,
    title:
      'a member that was restored from a snapshot tells its watches nothing of what it skipped',
    note: 'The watches stay open, so their clients do not notice.',
    file: 'store/server/watches/watch-hub.ts',
    find: 'const isReplaced = keyspace !== this.#keyspace;',
    replace: 'const isReplaced = false;',
    caughtBy: {
      'stories of the store':
        'store/server/watches/watch-hub.test: a member that is restored from a snapshot ends watches that have ' +
        'missed something',
    },
  },
  {
    number: 179,
    title: 'a leader that has stalled ends leases whose renewals wait in its sockets',
    note: 'All clients lose their locks at once.',
    seen: 'https://github.com/etcd-io/etcd/issues/15247',
    file: 'store/server/leases/lease-clock.ts',
    find: 'Math.min(sinceMs, 2 * lookMs)',
    replace: 'sinceMs',
    caughtBy: {
      'stories of the store':
        'store/server/leases/lease-clock.test: a leader that stalls does not count the time in which it could not be ' +
        'asked',
    },
  },
  {
    number: 180,
    title: 'a member that crashes while it applies commands has other revisions afterwards',
    note: 'Its state is stored with a later revision than its own, and the next commands count again.',
    seen: 'https://github.com/etcd-io/etcd/issues/13766',
    file: 'store/server/machine/store-machine.ts',
    find: 'const parts = snapshotParts(this.#keyspace);',
    replace:
      'const parts = { [Symbol.iterator]: () => snapshotParts(this.#keyspace)[Symbol.iterator]() };',
    caughtBy: { 'stories of the store': restarts },
  },
  {
    number: 181,
    title: 'a lease does not know its keys after a restart',
    note: 'When it ends, only members that were not restarted delete them.',
    file: 'store/server/machine/snapshot-format.ts',
    find: 'leases.restoreKey(key, lease);',
    replace: 'void [leases, key, lease];',
    caughtBy: { 'stories of the store': restarts },
  },
  {
    number: 182,
    title: 'a watch that begins in the future is told earlier events when its member is restored',
    note: 'Its client comes from another member, which was ahead of this one, and sees them again.',
    seen: 'https://github.com/etcd-io/etcd/issues/20221',
    file: 'store/server/watches/watch-hub.ts',
    find: 'watch.next = Math.max(watch.next, revision);',
    replace: 'watch.next = revision;',
    caughtBy: { 'stories of the store': watches },
  },
  {
    number: 183,
    title: 'a key that has moved to another lease still ends with the first',
    note: 'Its new owner loses it, although it renews its lease.',
    file: 'store/mvcc/leases.ts',
    find: 'this.#leases.get(before)?.keys.delete(key)',
    replace: 'this.#leases.get(before)?.keys.has(key)',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: a lease takes its keys with it in one revision, and an earlier leader ends ' +
        'none',
    },
  },
  {
    number: 184,
    title: 'a compaction deletes versions that the compacted revision still has',
    note: 'A range of this revision lacks the keys that the next one has changed.',
    file: 'store/mvcc/collector.ts',
    find: 'const last = yield* changesIn(state, { from, to: sortable(until + 1) }, limit);',
    replace: 'const last = yield* changesIn(state, { from, to: sortable(until + 2) }, limit);',
    caughtBy: {
      'stories of the store':
        'store/mvcc/history.test: the events of each revision lead from the state before to the state after',
    },
  },
];
