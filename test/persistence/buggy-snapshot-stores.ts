/** Stores with seeded bugs in snapshot handling, which appear even without crashes. */

import type { LogStore, MemoryStore, SnapshotPart } from '../../src/persistence/index.ts';
import type { SnapshotMeta } from '../../src/raft/index.ts';
import {
  asIndex,
  type BuggyMemoryStore,
  type Chunk,
  chunkBug,
  loadBug,
  type Read,
  readBug,
  saveBug,
  withOverrides,
} from './buggy-store.ts';

/** Concatenates all chunks since the last complete snapshot, ignoring their offsets. */
function concatenateChunks(startsNewSnapshot: (chunk: Chunk, before: Chunk | null) => boolean) {
  return (inner: MemoryStore<string>): LogStore<string> => {
    let before: Chunk | null = null;
    return withOverrides(inner, {
      write(write, done) {
        const { snapshotChunk: chunk } = write;
        if (chunk === null) return inner.write(write, done);
        const isFirst = before === null || startsNewSnapshot(chunk, before);
        before = chunk.isLast ? null : chunk;
        inner.write(
          { ...write, snapshotChunk: { ...chunk, offset: isFirst ? 0 : chunk.offset || 1 } },
          done,
        );
      },
    });
  };
}

const receiveBugs: readonly BuggyMemoryStore[] = [
  {
    defect: 'never discards the chunks of an abandoned snapshot',
    create: concatenateChunks(() => false),
  },
  {
    defect: 'distinguishes snapshots only by their index',
    create: concatenateChunks(({ snapshot }, before) => snapshot.index !== before?.snapshot.index),
  },
  chunkBug('treats every snapshot chunk as the last', (chunk) => ({ ...chunk, isLast: true })),
  chunkBug('keeps only the last snapshot chunk', (chunk) => ({ ...chunk, offset: 0 })),
  chunkBug('stores the whole underlying buffer of a snapshot chunk', (chunk) => ({
    ...chunk,
    data: new Uint8Array(chunk.data.buffer),
  })),
  chunkBug('truncates snapshot chunks to 1 MiB', (chunk) => ({
    ...chunk,
    data: chunk.data.subarray(0, 2 ** 20 - 1),
  })),
  chunkBug('loses the membership of a received snapshot', (chunk) => {
    const members = { voters: [], outgoing: [], learners: [] };
    const membership = { index: asIndex(0), membership: members };
    return { ...chunk, snapshot: { ...chunk.snapshot, membership } };
  }),
  {
    defect: 'keeps entries beyond a received snapshot',
    create: (inner) =>
      withOverrides(inner, {
        async write(write, done) {
          const { snapshotChunk } = write;
          if (snapshotChunk?.isLast !== true) return inner.write(write, done);
          const { entries } = await inner.load();
          const beyond = entries.filter(({ index }) => index > snapshotChunk.snapshot.index);
          inner.write({ ...write, entries: [...beyond, ...write.entries] }, done);
        },
      }),
  },
  {
    defect: 'installs a received snapshot after the entries of the same write',
    create: (inner) =>
      withOverrides(inner, {
        write({ snapshotChunk, ...write }, done) {
          inner.write({ ...write, snapshotChunk: null }, () => {});
          const nothing = { hardState: null, truncateFrom: null, entries: [] };
          inner.write({ ...nothing, snapshotChunk }, done);
        },
      }),
  },
];

const saveBugs: readonly BuggyMemoryStore[] = [
  saveBug('stores the whole underlying buffer of a saved snapshot', (data) => {
    return new Uint8Array(data.buffer);
  }),
  saveBug('truncates a saved snapshot', (data) => data.subarray(0, 4 * 2 ** 20)),
  saveBug('zeroes the input buffer of a saved snapshot', (data) => {
    const copy = data.slice();
    data.fill(0);
    return copy;
  }),
  loadBug('treats an empty snapshot as missing', (state) => ({
    ...state,
    snapshot: state.snapshot?.data.length === 0 ? null : state.snapshot,
  })),
  {
    defect: 'deletes all entries when a snapshot is saved',
    create: (inner) =>
      withOverrides(inner, {
        saveSnapshot(meta, data, done) {
          inner.compact(asIndex(Number.MAX_SAFE_INTEGER));
          inner.saveSnapshot(meta, data, done);
        },
      }),
  },
  {
    defect: 'replaces a newer snapshot with an older one',
    create(inner) {
      let last: { readonly meta: SnapshotMeta; readonly data: Uint8Array } | null = null;
      return withOverrides(inner, {
        saveSnapshot(meta, data, done) {
          last = { meta, data };
          inner.saveSnapshot(meta, data, done);
        },
        load: async () => {
          const state = await inner.load();
          return { ...state, snapshot: last ?? state.snapshot };
        },
      });
    },
  },
  {
    defect: 'refuses to save an older snapshot',
    create(inner) {
      let newest = 0;
      return withOverrides(inner, {
        saveSnapshot(meta, data, done) {
          if (meta.index < newest) return done(new Error('there is a newer one'));
          newest = meta.index;
          inner.saveSnapshot(meta, data, done);
        },
      });
    },
  },
  {
    defect: 'mixes up a saved snapshot with one that is being received',
    create: (inner) =>
      withOverrides(inner, {
        saveSnapshot(meta, data, done) {
          const snapshotChunk = { snapshot: meta, offset: 0, data, isLast: false };
          const nothing = { hardState: null, truncateFrom: null, entries: [] };
          inner.write({ ...nothing, snapshotChunk }, () => {});
          inner.saveSnapshot(meta, data, done);
        },
      }),
  },
];

/** A store whose snapshot reads return a modified chunk. */
function readResultBug(
  defect: string,
  change: (part: SnapshotPart, ...read: Read) => SnapshotPart,
): BuggyMemoryStore {
  return readBug(defect, (inner, ...read) => {
    const [index, offset, maxBytes, done] = read;
    inner.readSnapshot(index, offset, maxBytes, (part) =>
      done(part && change(part, index, offset, maxBytes, done)),
    );
  });
}

const readBugs: readonly BuggyMemoryStore[] = [
  readResultBug('never sets isLast on a snapshot chunk', ({ data }) => ({ data, isLast: false })),
  readResultBug(
    'sets isLast only on a short snapshot chunk',
    ({ data, isLast }, _, __, maxBytes) => ({
      data,
      isLast: isLast && data.length < maxBytes,
    }),
  ),
  readResultBug('reads no more than 64 KiB', ({ data }) => ({
    data: data.subarray(0, 65_536),
    isLast: data.length <= 65_536,
  })),
  readBug(
    'cannot read a snapshot with an infinite maxBytes',
    (inner, index, offset, maxBytes, done) =>
      inner.readSnapshot(index, offset, Number.isFinite(maxBytes) ? maxBytes : 0, done),
  ),
  readBug('ignores the offset of a snapshot read', (inner, index, _, maxBytes, done) =>
    inner.readSnapshot(index, 0, maxBytes, done),
  ),
  readBug('ignores the index of a snapshot read', async (inner, _, offset, maxBytes, done) => {
    const { snapshot } = await inner.load();
    inner.readSnapshot(snapshot?.meta.index ?? asIndex(0), offset, maxBytes, done);
  }),
  readBug('lets a snapshot read see later writes', (inner, ...read) => {
    setImmediate(() => inner.readSnapshot(...read));
  }),
];

function compactBug(
  defect: string,
  compact: (inner: LogStore<string>, index: number) => void,
): BuggyMemoryStore {
  return {
    defect,
    create: (inner) => withOverrides(inner, { compact: (index) => compact(inner, index) }),
  };
}

const compactionBugs: readonly BuggyMemoryStore[] = [
  compactBug('compacts one entry too many', (inner, index) => inner.compact(asIndex(index + 1))),
  compactBug('compacts all entries', (inner) => inner.compact(asIndex(Number.MAX_SAFE_INTEGER))),
  compactBug('compacts the end of the log', (inner, index) => {
    const nothing = { hardState: null, snapshotChunk: null, entries: [] };
    inner.write({ ...nothing, truncateFrom: asIndex(index) }, () => {});
  }),
  loadBug('loads entries with a gap', (state) => ({
    ...state,
    entries: state.entries.filter(({ index }) => index !== state.snapshot?.meta.index),
  })),
];

export const buggySnapshotStores: readonly BuggyMemoryStore[] = [
  ...receiveBugs,
  ...saveBugs,
  ...readBugs,
  ...compactionBugs,
];
