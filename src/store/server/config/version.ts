/** Software versions and feature levels. A feature level determines which log commands are supported. */

import { PhrasedError } from '../../../common/phrased-error.ts';
import { version } from '../../../common/version.ts';

/** The version of etcd whose API the store speaks. Clients use it to enable features. */
export const apiVersion = '3.6.17';

/** The etcd cluster version to report. Its patch number is the cluster's feature level. */
export const clusterVersion = (level: number): string => `3.6.${level}`;

/**
 * The highest feature level that this version supports: see cluster/levels.ts. Increment it once in each release that
 * adds a new kind of command or snapshot entry, and add the previous level to `firstVersionWith`.
 */
export const maxSupportedLevel = 5;

/** From this feature level on, snapshots may have separately stored values and deferred deletions. */
export const extendedSnapshotLevel = 5;

/** The oldest version that supports the feature level `level`, which must not exceed `maxSupportedLevel`. */
export function firstVersionWith(level: number): string {
  if (level <= 2) return '0.2.0';
  if (level <= 5) return '0.3.0';
  return version;
}

/**
 * Infers a peer's real version from its handshake. Versions 0.2.0 and 0.3.0 both wrongly report "0.1.0", so their
 * feature level is used to distinguish them.
 */
export const actualVersion = (sent: {
  readonly version: string;
  readonly level: number;
}): string => (sent.version === '0.1.0' ? firstVersionWith(sent.level) : sent.version);

/** @throws Error when the cluster's feature level is higher than this version supports */
export function checkLevel(level: number): void {
  if (level <= maxSupportedLevel) return;
  throw new PhrasedError(
    `this version (${version}, feature level ${maxSupportedLevel}) is too old for the cluster (feature level ${level}): ` +
      'start this member with the same version as the others',
    { code: 'VERSION_TOO_OLD' },
  );
}
