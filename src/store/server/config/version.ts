/** Software versions and feature levels. A feature level determines which log commands are supported. */

import { PhrasedError } from '../../../common/phrased-error.ts';
import { version } from '../../../common/version.ts';

/** The version of etcd whose API the store speaks. Clients use it to enable features. */
export const apiVersion = '3.6.17';

/** The etcd cluster version to report. Its patch number is the cluster's feature level. */
export const clusterVersion = (level: number): string => `3.6.${level}`;

/**
 * The feature level that every accepted peer supports. Its commands and snapshot entries are used without a check, even
 * while the log or a stored snapshot still records a lower level.
 */
export const minSupportedLevel = 5;

/**
 * The highest feature level that this version supports: see cluster/levels.ts. Increment it once in each release that
 * adds a new kind of command or snapshot entry.
 */
export const maxSupportedLevel = 5;

/** @throws Error when the cluster's feature level is higher than this version supports */
export function checkLevel(level: number): void {
  if (level <= maxSupportedLevel) return;
  throw new PhrasedError(
    `this version (${version}, feature level ${maxSupportedLevel}) is too old for the cluster (feature level ${level}): ` +
      'start this member with the same version as the others',
    { code: 'VERSION_TOO_OLD' },
  );
}
