/** The reasons for which a member under test may exit. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stateFile } from '../../../src/cluster/identity/index.ts';

/**
 * Whether a log line reports a fatal I/O error (EIO). Such an exit is expected even if the injected disk fault has
 * ended since. A full disk is never a valid reason to exit.
 */
export const isFatalDiskError = (line: string): boolean =>
  /^\{"level":"fatal",.*\bEIO: /.test(line);

/** The fatal errors of a member that has lost data, or that contacted a foreign cluster with an empty directory. */
const rejectionPatterns = [
  /directory is empty/,
  /runs on an older copy/,
  /another directory has taken the place/,
  /the cluster has no member at/,
  /start this (one|member) when/,
];

/** Whether a log line is a fatal error that explains why the cluster rejected the member. */
export const isRejection = (line: string): boolean =>
  line.startsWith('{"level":"fatal",') && rejectionPatterns.some((reason) => reason.test(line));

/**
 * Whether a data directory records which cluster it belongs to. A member without that record exits if any cluster
 * rejects it.
 */
export function hasCluster(directory: string): boolean {
  const file = join(directory, stateFile);
  return existsSync(file) && !readFileSync(file, 'utf8').includes('"cluster":null');
}
