/** Classifies a member's log lines by their level and their problem key, which do not depend on wording. */

import type { Log, LogLevel } from '../../../src/store/server/log/logger.ts';
import { kindOf } from '../../../src/store/server/log/problems.ts';

export interface LogLine {
  readonly level: LogLevel;
  /** The key of the problem, or null if the line reports none. */
  readonly key: string | null;
  readonly kind: string | null;
  readonly cause: string;
}

export function classify(level: LogLevel, fields: Parameters<Log>[2] = {}): LogLine {
  const key = typeof fields['problem-key'] === 'string' ? fields['problem-key'] : null;
  return { level, key, kind: key && kindOf(key), cause: `${fields['cause'] ?? ''}` };
}

/**
 * The kinds of problem that describe load, space, the network or other members. Other rules check their causes. A
 * kind that is not listed counts as a failure, so a new one is never ignored by accident.
 */
const expectedKinds: ReadonlySet<string> = new Set([
  'alarm',
  'connections',
  'consent',
  'damage',
  'disk',
  'elections',
  'join',
  'joining',
  'large-revision',
  'leader',
  'leases',
  'link',
  'majority',
  'no-space',
  'nospace',
  'overload',
  'peer',
  'quota',
  'repaired',
  'space',
  'stalled',
  'stalled-client',
]);

/** Whether a line reports that the member itself has failed at something. */
export function isFailure({ level, kind }: LogLine): boolean {
  if (level === 'debug' || level === 'info') return false;
  return level !== 'warn' || (kind !== null && !expectedKinds.has(kind));
}
