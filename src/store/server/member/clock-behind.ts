/**
 * Detects a system clock that is behind. Such a clock would give a restored cluster too low a first revision.
 */

import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { revisionAt } from '../machine/restored-revision.ts';

/** A time known to be in the past, in milliseconds since 1970. */
export interface PastTime {
  readonly timeMs: number;
  /** Completes "the clock is before …". */
  readonly event: string;
}

/** A date before this code was written. A clock that shows an earlier one is wrong. */
const earliestValidMs = Date.UTC(2026, 0, 1);

/**
 * How far a timestamp may be in the future, because of another machine's clock or a file system's time zone. In
 * milliseconds.
 */
const toleranceMs = 24 * 3_600_000;

const dayOf = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);

let programMs: number | undefined;

function programDate(): PastTime {
  programMs ??= statSync(fileURLToPath(import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return { timeMs: Math.max(earliestValidMs, programMs), event: 'the date of this program' };
}

/**
 * Returns the evidence that the clock is behind, or null if there is none.
 *
 * @param revision the highest revision that is known to have existed
 */
export function whyClockIsBehind(
  nowMs: number,
  revision: number,
  past: readonly PastTime[] = [],
): string | null {
  const later = [...past, programDate()].find(({ timeMs }) => timeMs > nowMs + toleranceMs);
  const shown = `it shows ${dayOf(nowMs)}`;
  if (later !== undefined)
    return `${shown}, which is before ${later.event}, ${dayOf(later.timeMs)}`;
  if (revisionAt(nowMs) > revision) return null;
  return `${shown}, which gives a revision below ${revision}`;
}
