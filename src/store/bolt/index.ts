/** Writes and reads bbolt files, the format of etcd's databases and snapshots. */

export { ChangingReader } from './changing-reader.ts';
export { entryBytes, type FilePlan, Planner } from './plan.ts';
export {
  type BoltContents,
  BoltError,
  BoltReader,
  type BoltSource,
  type EntryWithOffset,
} from './reader.ts';
export { BoltWriter, type Entry } from './writer.ts';
