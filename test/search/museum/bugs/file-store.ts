/** Bugs in writing the write-ahead log. See docs/internals/log-on-disk.md. */

import type { SeededBug } from '../seeded-bug.ts';

export const fileStore: readonly SeededBug[] = [
  {
    number: 75,
    title: 'a write is acknowledged before its sync',
    note: 'A power failure loses entries that a quorum has counted.',
    seen: 'https://github.com/tikv/tikv/issues/994',
    file: 'persistence/file-store.ts',
    find: `    this.#append(group, (failure) => {
      for (const { done } of group) done(failure);
    });`,
    replace: `    for (const { done } of group) done(null);
    this.#append(group, () => {});`,
    caughtBy: { crashes: 'crash' },
  },
  {
    number: 76,
    title: 'writes that arrive during a sync are acknowledged with it',
    note: 'With group commit, a sync covers only writes that were complete at its start.',
    file: 'persistence/file-store.ts',
    find: `    this.#append(group, (failure) => {
      for (const { done } of group) done(failure);
    });`,
    replace: `    this.#append(group, (failure) => {
      for (const { done } of group) done(failure);
      for (const [at, task] of this.#tasks.entries()) {
        if (task.kind !== 'write') break;
        task.done(failure);
        this.#tasks[at] = { ...task, done: () => {} };
      }
    });`,
    caughtBy: {
      stories:
        'persistence/file-store-order.test: ' +
        'a write that arrives during an fsync waits for the next fsync',
    },
  },
  {
    number: 77,
    title: 'writes that wait for one sync are acknowledged in any order',
    note: 'The core assumes that the last acknowledged write is the latest durable one.',
    file: 'persistence/file-store.ts',
    find: 'for (const { done } of group) done(failure);',
    replace: 'for (const { done } of group.reverse()) done(failure);',
    caughtBy: {
      stories:
        'persistence/file-store-conformance.integration.test: ' +
        'in segments of 64 KiB: queued writes are acknowledged once each, in order',
    },
  },
  {
    number: 78,
    title: 'the file store accepts writes after a failed sync',
    note: 'The lost data stays lost, and later writes are acknowledged.',
    seen: 'https://github.com/cockroachdb/cockroach/pull/37102',
    file: 'persistence/file-store.ts',
    find: 'if (this.#failure !== null || this.#isOutdated(next)) {',
    replace: 'if (this.#isOutdated(next)) {',
    caughtBy: {
      stories:
        'persistence/file-store-conformance.integration.test: ' +
        'FileStore on a failing disk: after a failure, every later write fails even if the medium has recovered',
    },
  },
  {
    number: 79,
    title: 'a failed sync is retried, and its success is trusted',
    note: 'The kernel drops pages that it could not write, so the next sync has nothing to write.',
    seen: 'https://github.com/tikv/raft-engine/pull/131',
    file: 'persistence/disk/node-disk.ts',
    find: `      fs.fdatasync(this.#fd, (failure) => {
        if (failure !== null) return done(failure);
`,
    replace: `      fs.fdatasync(this.#fd, (failure) => {
        if (failure !== null) return fs.fdatasync(this.#fd, done);
`,
    caughtBy: { stories: 'persistence/node-disk.test: nodeDisk does not retry a failed fsync' },
  },
  {
    number: 80,
    title: 'small writes are not synced',
    note: 'The synchronous write path lacks its fdatasync.',
    file: 'persistence/disk/node-disk.ts',
    find: '      fs.fdatasyncSync(this.#fd);\n',
    replace: '',
    caughtBy: {
      stories:
        'persistence/node-disk.test: ' +
        'nodeDisk fsyncs every write, on the main thread or in the thread pool',
    },
  },
  {
    number: 81,
    title: 'a short write is treated as a complete one',
    note: 'write(2) may write fewer bytes than requested without reporting an error.',
    seen: 'https://github.com/HarperFast/rocksdb-js/issues/572',
    file: 'persistence/disk/node-disk.ts',
    find: 'else writeFrom(written + count);',
    replace: 'else done(null);',
    caughtBy: { stories: 'persistence/node-disk.test: nodeDisk continues after a short write' },
  },
  {
    number: 82,
    title: 'the directory is never synced',
    note: 'The data of new files is durable, but their names are not. (Pillai and others, 2014)',
    seen: 'https://github.com/baidu/braft/issues/254',
    file: 'persistence/disk/node-disk.ts',
    find: 'syncNames: () => syncDirectory(directory),',
    replace: 'syncNames: async () => {},',
    caughtBy: {
      stories: 'persistence/node-disk.test: syncNames fsyncs the directory of the disk',
    },
  },
  {
    number: 83,
    title: 'the parent directory is not synced after the data directory is created',
    note: 'A power failure loses the whole store.',
    file: 'persistence/disk/node-disk.ts',
    find: '    await syncDirectory(dirname(created));\n',
    replace: '',
    caughtBy: {
      stories:
        'persistence/node-disk.test: nodeDisk fsyncs the parent of each directory that it creates',
    },
  },
  {
    number: 84,
    title: 'the directory is not synced after a segment is created',
    note: "The segment's data is durable, but its directory entry is not.",
    seen: 'https://github.com/apache/kafka/pull/10405',
    file: 'persistence/log/segment-file.ts',
    find: '  await disk.syncNames();\n',
    replace: '',
    caughtBy: { crashes: 'crash' },
  },
  {
    number: 85,
    title: 'the end of a segment is not durable before the next begins',
    note: 'A crash leaves records after an incomplete segment.',
    file: 'persistence/log/segmented-log.ts',
    find: `        this.#file.persist(batch.bytes, this.#offset, (failure) => {
          if (failure !== null) return done(failure);
          const full`,
    replace: `        this.#file.write(Buffer.from(batch.bytes), this.#offset).then(() => {
          const full`,
    caughtBy: { crashes: 'crash' },
  },
  {
    number: 87,
    title: 'old segments are removed before the new one has begun',
    note: 'A crash between the two leaves a log without a beginning.',
    file: 'persistence/log/segment-last-indices.ts',
    find: 'if (segment === this.#current || last > index) break;',
    replace: 'if (last > index) break;',
    caughtBy: {
      stories:
        'persistence/file-store-order.test: ' +
        'a segment is not removed before the next one has its first record',
    },
  },
  {
    number: 88,
    title: 'segments are removed newest first',
    note: 'A crash leaves a gap.',
    seen: 'https://github.com/apache/ratis/pull/801',
    file: 'persistence/log/segmented-log.ts',
    find: 'of this.#lastIndices.takeObsolete(index)) {',
    replace: 'of this.#lastIndices.takeObsolete(index).reverse()) {',
    caughtBy: {
      stories:
        'persistence/file-store-order.test: ' +
        'compacted segments are removed oldest first, each durably before the next',
    },
  },
  {
    number: 89,
    title: 'segments are removed without a sync between them',
    note: 'After a crash, the first may be there again and the second not.',
    file: 'persistence/log/segmented-log.ts',
    find: '      await disk.syncNames();\n',
    replace: '',
    caughtBy: {
      stories:
        'persistence/file-store-order.test: ' +
        'compacted segments are removed oldest first, each durably before the next',
    },
  },
  {
    number: 90,
    title: 'a segment is removed although it has an entry after the snapshot',
    note: 'The snapshot does not cover the last entry of the segment.',
    file: 'persistence/log/segment-last-indices.ts',
    find: 'last > index) break;',
    replace: 'last > index + 1) break;',
    caughtBy: {
      stories:
        'persistence/file-store-order.test: ' +
        'compacted segments are removed oldest first, each durably before the next',
    },
  },
  {
    number: 91,
    title: 'term and vote are left in a segment that is removed',
    note: 'The next segment does not begin with them, so they are lost.',
    file: 'persistence/log/segmented-log.ts',
    find: '        hardState: this.#hardState,\n        lastIndex',
    replace: `        hardState: { ...this.#hardState, votedFor: null },
        lastIndex`,
    caughtBy: { crashes: 'crash' },
  },
  {
    number: 92,
    title: 'a truncation is written only when entries follow',
    note: 'Entries that were only truncated are there again after a restart.',
    file: 'persistence/log/log-record.ts',
    find: 'if (truncateFrom !== null) {',
    replace: 'if (truncateFrom !== null && entries.length > 0) {',
    caughtBy: { crashes: 'crash' },
  },
  {
    number: 93,
    title: 'a truncation is written after the entries',
    note: 'It also removes the new entries.',
    file: 'persistence/log/log-record.ts',
    find: `  if (truncateFrom !== null) {
    batch.add(codes.truncate, 8, (_, at, view) => writeU64(view, at, truncateFrom));
  }
  for (const entry of entries) addEntry(batch, entry, format);
`,
    replace: `  for (const entry of entries) addEntry(batch, entry, format);
  if (truncateFrom !== null) {
    batch.add(codes.truncate, 8, (_, at, view) => writeU64(view, at, truncateFrom));
  }
`,
    caughtBy: { crashes: 'crash' },
  },
  {
    number: 94,
    title: 'the term is written after the entries',
    note: 'An incomplete write leaves entries of a term that the node does not know.',
    file: 'persistence/log/log-record.ts',
    find: `  if (hardState !== null) addHardState(batch, hardState);
  if (installed !== null) addSnapshot(batch, 'snapshotInstalled', installed);
  if (truncateFrom !== null) {
    batch.add(codes.truncate, 8, (_, at, view) => writeU64(view, at, truncateFrom));
  }
  for (const entry of entries) addEntry(batch, entry, format);
`,
    replace: `  if (installed !== null) addSnapshot(batch, 'snapshotInstalled', installed);
  if (truncateFrom !== null) {
    batch.add(codes.truncate, 8, (_, at, view) => writeU64(view, at, truncateFrom));
  }
  for (const entry of entries) addEntry(batch, entry, format);
  if (hardState !== null) addHardState(batch, hardState);
`,
    caughtBy: { crashes: 'crash' },
  },
];
