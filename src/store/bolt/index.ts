/** Writes and reads bbolt files, the format of etcd's databases and snapshots. */

export { entryBytes, type FilePlan, Planner } from './plan.ts';
export { BoltFault, BoltReader, type BoltSource, type PlacedEntry } from './reader.ts';
export { BoltWriter, type Entry } from './writer.ts';
