/**
 * File-backed and in-memory log stores, and a conformance suite for testing your own store.
 *
 * ```ts
 * import { FileStore, nodeDisk } from 'raftwright/storage';
 *
 * export const store = new FileStore<string>({
 *   disk: nodeDisk('/var/lib/my-service/n1'),
 *   node: 'n1',
 *   format: {
 *     encode: (command) => new TextEncoder().encode(command),
 *     decode: (bytes) => new TextDecoder().decode(bytes),
 *   },
 * });
 * ```
 */

export type { FailingStoreHarness } from './conformance/failing.ts';
export type { StoreRule } from './conformance/rule.ts';
export type { StoreHarness } from './conformance/store-tester.ts';
export { failingStoreConformance, storeConformance } from './conformance.ts';
export type { Disk, DiskFile, ReadableFile } from './disk/disk.ts';
export { type DiskObserver, type NodeDiskOptions, nodeDisk } from './disk/node-disk.ts';
export { FileStore } from './file-store.ts';
export type { FileCorruption, ScrubStep } from './integrity/file-corruption.ts';
export type { CommandFormat } from './log/log-record.ts';
export type { LogUsage } from './log/segment-sizes.ts';
export type {
  LogStore,
  OpenSnapshot,
  SnapshotPart,
  StoredLog,
  StoredState,
  StoreWrite,
} from './log-store.ts';
export { MemoryStore } from './memory.ts';
export type { FileStoreOptions, StoreRepair } from './open-store.ts';
export { type StoreProblem, StoreRefusal } from './refusal.ts';
