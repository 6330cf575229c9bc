/** The fault types that the store test can inject. */

/**
 * The faults that run a process with the wrong data (empty, stale, cloned or from another cluster) under a member's
 * name or address.
 */
export type IdentityFault = 'wipe' | 'rollback' | 'clone' | 'stranger';
export const identityFaults: readonly IdentityFault[] = ['wipe', 'rollback', 'clone', 'stranger'];

export const storeFaults: readonly StoreFault[] = [
  'partition',
  'slow',
  'thin',
  'kill',
  'pause',
  'disk',
  'corrupt',
  'space',
  'member',
  'clock',
  ...identityFaults,
];

export type ProcessFault = 'kill' | 'pause' | 'disk';
export type StoreFault =
  | 'partition'
  | 'slow'
  | 'thin'
  | 'corrupt'
  | 'space'
  | 'member'
  | 'clock'
  | ProcessFault
  | IdentityFault;

/** The faults that work only with raftwright's store, not with etcd. */
export const raftwrightOnlyFaults: readonly StoreFault[] = [
  'partition',
  'slow',
  'thin',
  'disk',
  'corrupt',
  'space',
  'clock',
  ...identityFaults,
];

/** The faults that need at least three members, because the unaffected members must still form a quorum. */
export const minorityFaults: readonly StoreFault[] = [
  'corrupt',
  'member',
  'wipe',
  'rollback',
  'clone',
];
