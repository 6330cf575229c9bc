/** The identity of clusters and directories: see guard.ts. */

export type { RejoinRole } from './greeting.ts';
export { Guard, type GuardOptions } from './guard.ts';
export type { Standing } from './knowledge.ts';
export { bindingOf, type ClusterRecord } from './record.ts';
export { afterDamage, examineState, stateFile } from './state-file.ts';
