/** Stores with seeded bugs in snapshot handling, which appear even without crashes. */

import type { LogStore, MemoryStore, SnapshotPart } from '../../src/persistence/index.ts';
import type { SnapshotMeta } from '../../src/raft/index.ts';
import {
  asIndex,
  type Chunk,
  loading,
  type Read,
  reading,
  receiving,
  saving,
  type Wrong,
  withOverrides,
} from './wrong-store.ts';

/** Concatenates all chunks since the last complete snapshot, ignoring their offsets. */
function gathering(startsNewSnapshot: (chunk: Chunk, before: Chunk | null) => boolean) {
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

const wrongReceivers: readonly Wrong[] = [
  { defect: 'never discards the chunks of an abandoned snapshot', create: gathering(() => false) },
  {
    defect: 'distinguishes snapshots only by their index',
    create: gathering(({ snapshot }, before) => snapshot.index !== before?.snapshot.index),
  },
  receiving('treats every snapshot chunk as the last', (chunk) => ({ ...chunk, isLast: true })),
  receiving('keeps only the last snapshot chunk', (chunk) => ({ ...chunk, offset: 0 })),
  receiving('stores the whole underlying buffer of a snapshot chunk', (chunk) => ({
    ...chunk,
    data: new Uint8Array(chunk.data.buffer),
  })),
  receiving('truncates snapshot chunks to 1 MiB', (chunk) => ({
    ...chunk,
    data: chunk.data.subarray(0, 2 ** 20 - 1),
  })),
  receiving('loses the membership of a received snapshot', (chunk) => {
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

const wrongSavers: readonly Wrong[] = [
  saving('stores the whole underlying buffer of a saved snapshot', (data) => {
    return new Uint8Array(data.buffer);
  }),
  saving('truncates a saved snapshot', (data) => data.subarray(0, 4 * 2 ** 20)),
  saving('zeroes the input buffer of a saved snapshot', (data) => {
    const copy = data.slice();
    data.fill(0);
    return copy;
  }),
  loading('treats an empty snapshot as missing', (state) => ({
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
function answering(
  defect: string,
  change: (part: SnapshotPart, ...read: Read) => SnapshotPart,
): Wrong {
  return reading(defect, (inner, ...read) => {
    const [index, offset, maxBytes, done] = read;
    inner.readSnapshot(index, offset, maxBytes, (part) =>
      done(part && change(part, index, offset, maxBytes, done)),
    );
  });
}

const wrongReaders: readonly Wrong[] = [
  answering('never sets isLast on a snapshot chunk', ({ data }) => ({ data, isLast: false })),
  answering('sets isLast only on a short snapshot chunk', ({ data, isLast }, _, __, maxBytes) => ({
    data,
    isLast: isLast && data.length < maxBytes,
  })),
  answering('reads no more than 64 KiB', ({ data }) => ({
    data: data.subarray(0, 65_536),
    isLast: data.length <= 65_536,
  })),
  reading(
    'cannot read a snapshot with an infinite maxBytes',
    (inner, index, offset, maxBytes, done) =>
      inner.readSnapshot(index, offset, Number.isFinite(maxBytes) ? maxBytes : 0, done),
  ),
  reading('ignores the offset of a snapshot read', (inner, index, _, maxBytes, done) =>
    inner.readSnapshot(index, 0, maxBytes, done),
  ),
  reading('ignores the index of a snapshot read', async (inner, _, offset, maxBytes, done) => {
    const { snapshot } = await inner.load();
    inner.readSnapshot(snapshot?.meta.index ?? asIndex(0), offset, maxBytes, done);
  }),
  reading('lets a snapshot read see later writes', (inner, ...read) => {
    setImmediate(() => inner.readSnapshot(...read));
  }),
];

function compacting(
  defect: string,
  compact: (inner: LogStore<string>, index: number) => void,
): Wrong {
  return {
    defect,
    create: (inner) => withOverrides(inner, { compact: (index) => compact(inner, index) }),
  };
}

const wrongCompactors: readonly Wrong[] = [
  compacting('compacts one entry too many', (inner, index) => inner.compact(asIndex(index + 1))),
  compacting('compacts all entries', (inner) => inner.compact(asIndex(Number.MAX_SAFE_INTEGER))),
  compacting('compacts the end of the log', (inner, index) => {
    const nothing = { hardState: null, snapshotChunk: null, entries: [] };
    inner.write({ ...nothing, truncateFrom: asIndex(index) }, () => {});
  }),
  loading('loads entries with a gap', (state) => ({
    ...state,
    entries: state.entries.filter(({ index }) => index !== state.snapshot?.meta.index),
  })),
];

export const wrongSnapshotStores: readonly Wrong[] = [
  ...wrongReceivers,
  ...wrongSavers,
  ...wrongReaders,
  ...wrongCompactors,
];
