/** The kinds of faults in a test of a store. */

/** Those in which a name or an address is not what it was. */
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

/** Those that only this package's own store can be given. */
export const ownStoreFaults: readonly StoreFault[] = [
  'partition',
  'slow',
  'thin',
  'disk',
  'corrupt',
  'space',
  'clock',
  ...identityFaults,
];

/** Those that need a majority without their member, so at least three members. */
export const minorityFaults: readonly StoreFault[] = [
  'corrupt',
  'member',
  'wipe',
  'rollback',
  'clone',
];
