/** Writes and reads bbolt files, the format of etcd's databases and snapshots. */

export { type FilePlan, Planner } from './plan.ts';
export { BoltFault, BoltReader, type BoltSource } from './reader.ts';
export { BoltWriter, type Entry } from './writer.ts';
