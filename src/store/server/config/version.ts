/** The version of etcd whose API the store speaks. Clients switch features on by it. */
export const apiVersion = '3.6.17';

/** etcd's name for the features that all members have. The last number is the cluster's level. */
export const clusterVersion = (level: number): string => `3.6.${level}`;

/**
 * The level of commands and snapshots that this version understands: see cluster/levels.ts. Raise it
 * with the first new kind of command, or the first new entry of snapshots, of each version.
 */
export const ownLevel = 5;

/** From this level on, snapshots may have large values apart from their keys, and deferred deletions. */
export const newFormsLevel = 5;

/** @throws Error when the cluster's level is higher than this version understands */
export function checkLevel(level: number): void {
  if (level <= ownLevel) return;
  throw new Error(
    'this version is too old for the cluster: start this member with the version of the others',
  );
}
