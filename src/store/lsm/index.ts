/**
 * An ordered key-value engine on disk, for replicated state machines: a log-structured merge tree
 * that uses your log as its write-ahead log.
 *
 * ```ts
 * import { Engine, nodeDisk } from 'raftwright/lsm';
 *
 * const engine = await Engine.open(nodeDisk('/var/lib/my-service/state'));
 * const [key, value] = ['color', 'blue'].map((text) => new TextEncoder().encode(text));
 * const position = { index: engine.position.index + 1, metadata: new Uint8Array() };
 * if (key !== undefined) engine.write([[key, value]], position);
 * await engine.close();
 * ```
 */

export { nodeDisk } from '../../persistence/disk/node-disk.ts';
export type { KeyRange } from './cursor.ts';
export { Engine } from './engine.ts';
export { EngineFault, type EngineProblem } from './fault.ts';
export type {
  Change,
  Entries,
  Loaded,
  Needs,
  Receiving,
  Snapshot,
  SnapshotFile,
  View,
} from './handles.ts';
export { LoadTooLarge } from './loaded.ts';
export { MachineEngine } from './machine-engine.ts';
export type { Position } from './manifest.ts';
export type { EngineOptions } from './options.ts';
export type { EngineSpace, SpaceClaim } from './space.ts';
