/** A memory store with streaming snapshots, and variants of it with seeded bugs. */

import type { LogStore, MemoryStore, OpenSnapshot } from '../../src/persistence/index.ts';
import { type BuggyMemoryStore, withOverrides } from './buggy-store.ts';

function openSnapshot(data: Uint8Array): OpenSnapshot {
  return {
    bytes: data.length,
    read: async (offset, maxBytes) => data.subarray(offset, offset + maxBytes),
    close() {},
  };
}

export function withStreamingSnapshots(
  inner: MemoryStore<string>,
  overrides: Partial<LogStore<string>> = {},
): LogStore<string> {
  return withOverrides(inner, {
    async loadLog() {
      const { snapshot, ...log } = await inner.load();
      return { ...log, snapshot: snapshot?.meta ?? null };
    },
    async openSnapshot(index) {
      const { snapshot } = await inner.load();
      return snapshot?.meta.index === index ? openSnapshot(snapshot.data) : null;
    },
    saveSnapshotParts(meta, parts, done) {
      try {
        inner.saveSnapshot(meta, Buffer.concat([...parts]), done);
      } catch (error) {
        done(error as Error);
      }
    },
    ...overrides,
  });
}

const streamingBug = (
  defect: string,
  overrides: (inner: MemoryStore<string>) => Partial<LogStore<string>>,
) => ({
  defect,
  create: (inner: MemoryStore<string>) => withStreamingSnapshots(inner, overrides(inner)),
});

export const buggyStreamingStores: readonly BuggyMemoryStore[] = [
  streamingBug('omits the snapshot from loadLog', (inner) => ({
    loadLog: async () => ({ ...(await inner.load()), snapshot: null }),
  })),
  streamingBug('reads the newest snapshot, whichever was opened', (inner) => ({
    async openSnapshot(index) {
      const { snapshot } = await inner.load();
      if (snapshot?.meta.index !== index) return null;
      return {
        ...openSnapshot(snapshot.data),
        read: async (offset, maxBytes) =>
          (await inner.load()).snapshot?.data.subarray(offset, offset + maxBytes) ??
          new Uint8Array(0),
      };
    },
  })),
  streamingBug('ignores the index in openSnapshot', (inner) => ({
    openSnapshot: async () =>
      openSnapshot((await inner.load()).snapshot?.data ?? new Uint8Array(0)),
  })),
  streamingBug('saves only the first part of a snapshot', (inner) => ({
    saveSnapshotParts(meta, [first = new Uint8Array(0)], done) {
      inner.saveSnapshot(meta, first, done);
    },
  })),
  streamingBug('saves a partial snapshot when producing a part fails', (inner) => ({
    saveSnapshotParts(meta, parts, done) {
      const taken: Uint8Array[] = [];
      try {
        for (const part of parts) taken.push(part);
      } catch {}
      inner.saveSnapshot(meta, Buffer.concat(taken), done);
    },
  })),
];
