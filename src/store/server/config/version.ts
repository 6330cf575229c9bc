/** The versions and levels of members: which commands they support, and how messages name them. */

import { PhrasedError } from '../../../common/phrased-error.ts';
import { version } from '../../../common/version.ts';

/** The version of etcd whose API the store speaks. Clients switch features on by it. */
export const apiVersion = '3.6.17';

/** etcd's name for the features that all members have. The last number is the cluster's level. */
export const clusterVersion = (level: number): string => `3.6.${level}`;

/**
 * The level of commands and snapshots that this version understands: see cluster/levels.ts. Raise it
 * with the first new kind of command, or the first new entry of snapshots, of each version, and add
 * the former level to `firstVersionWith`.
 */
export const ownLevel = 5;

/** From this level on, snapshots may have large values apart from their keys, and deferred deletions. */
export const newFormsLevel = 5;

/** The oldest version that understands a level, which is at most `ownLevel`. */
export function firstVersionWith(level: number): string {
  if (level <= 2) return '0.2.0';
  if (level <= 5) return '0.3.0';
  return version;
}

/**
 * The version that a member runs, from the version and level that it sends. 0.2.0 and 0.3.0 both send "0.1.0", a
 * version that had no store.
 */
export const trueVersion = (sent: { readonly version: string; readonly level: number }): string =>
  sent.version === '0.1.0' ? firstVersionWith(sent.level) : sent.version;

/** @throws Error when the cluster's level is higher than this version understands */
export function checkLevel(level: number): void {
  if (level <= ownLevel) return;
  throw new PhrasedError(
    `this version (${version}, level ${ownLevel}) is too old for the cluster (level ${level}): ` +
      'start this member with the version of the others',
    { code: 'VERSION_TOO_OLD' },
  );
}
