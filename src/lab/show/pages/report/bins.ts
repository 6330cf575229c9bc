/** Counts events per time interval: rates, and shares of operations. */

import { outcomeOf, type ReportInput } from './input.ts';
import { niceCeiling } from './words.ts';

/** One number for each stretch, from the beginning of the run on. */
export interface Bins {
  readonly widthMs: number;
  /** The last stretch ends with the run: it is longer or shorter than the others by up to a half. */
  readonly endMs: number;
  /** Operations that ended in it. */
  readonly ok: readonly number[];
  readonly no: readonly number[];
  readonly fail: readonly number[];
  readonly info: readonly number[];
  /** Operations that were invoked in it; and of these, */
  readonly invoked: readonly number[];
  /** those that were answered, whenever, be it with no, */
  readonly answered: readonly number[];
  /** and those that any protocol could have answered, or perhaps could. */
  readonly attainable: readonly number[] | null;
  readonly conceivable: readonly number[] | null;
  /** Messages that servers sent each other in it. */
  readonly sent: readonly number[] | null;
}

/** The approximate number of bins in a run: wide enough for useful counts, narrow enough to show changes. */
const stretches = 60;

export function binsOf({ durationMs, operations, bound, sends }: ReportInput): Bins {
  const widthMs = niceCeiling(Math.max(durationMs, 100) / stretches);
  const count = Math.max(1, Math.round(durationMs / widthMs));
  const zeros = (): number[] => new Array<number>(count).fill(0);
  const add = (bins: number[], timeMs: number): void => {
    const at = Math.min(count - 1, Math.max(0, Math.floor(timeMs / widthMs)));
    bins[at] = (bins[at] ?? 0) + 1;
  };
  const ended = { ok: zeros(), no: zeros(), fail: zeros(), info: zeros() };
  const [invoked, answered] = [zeros(), zeros()];
  const [attainable, conceivable] = [zeros(), zeros()];
  for (const operation of operations) {
    const { startMs, durationMs: ms, isAnswered, attainability } = operation;
    add(ended[outcomeOf(operation)], startMs + ms);
    add(invoked, startMs);
    if (isAnswered) add(answered, startMs);
    if (attainability === 'attainable') add(attainable, startMs);
    if (attainability !== 'unattainable') add(conceivable, startMs);
  }
  const sent = sends === null ? null : zeros();
  if (sent !== null) for (const timeMs of sends?.timesMs ?? []) if (timeMs >= 0) add(sent, timeMs);
  return {
    widthMs,
    endMs: durationMs,
    ...ended,
    invoked,
    answered,
    attainable: bound === null ? null : attainable,
    conceivable: bound === null ? null : conceivable,
    sent,
  };
}

/** The stretch with this number. */
export function stretchAt(
  { widthMs, endMs, ok }: Bins,
  at: number,
): { readonly fromMs: number; readonly toMs: number } {
  return { fromMs: at * widthMs, toMs: at === ok.length - 1 ? endMs : (at + 1) * widthMs };
}
