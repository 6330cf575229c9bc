/** The identity of clusters and directories: see guard.ts. */

export type { RepairApproval } from './consent.ts';
export type { RejoinRole } from './greeting.ts';
export { Guard, type GuardOptions } from './guard.ts';
export type { Standing } from './knowledge.ts';
export { RepairRequest, readSurvivingIdentity, type SurvivingIdentity } from './petition.ts';
export { bindingOf, type ClusterRecord } from './record.ts';
export { examineState, readState, stateFile, writeState } from './state-file.ts';
