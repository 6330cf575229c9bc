/** The identity of clusters and directories: see guard.ts. */

export type { RejoinRole } from './former-roles.ts';
export { type ForeignPeer, Guard, type GuardOptions } from './guard.ts';
export { isLoneFounder, isUnused, type OwnCluster } from './lone-founder.ts';
export { bindingOf, type ClusterRecord } from './record.ts';
export type { RepairApproval } from './repair-approval.ts';
export { RepairRequest, readSurvivingIdentity, type SurvivingIdentity } from './repair-request.ts';
export type { Standing } from './standing.ts';
export { examineState, type GuardState, readState, stateFile, writeState } from './state-file.ts';
export { hasWorkingMajority, isResponsive } from './working-majority.ts';
