/** Counts a run's operations and messages per time interval (bin), for the report's plots. */

import { roundUp } from '../../../../observe/pages/format.ts';
import { outcomeOf, type ReportInput } from './input.ts';

/** Each array has one count per time bin, from the start of the run. */
export interface Bins {
  readonly widthMs: number;
  /** The last bin ends with the run, so it may be up to half a width longer or shorter than the others. */
  readonly endMs: number;
  /** Operations that completed in the bin, by outcome. */
  readonly ok: readonly number[];
  readonly no: readonly number[];
  readonly fail: readonly number[];
  readonly info: readonly number[];
  /** Operations that were invoked in the bin. */
  readonly invoked: readonly number[];
  /** Invoked operations that were eventually served, including negative replies. */
  readonly answered: readonly number[];
  /**
   * `attainable` counts the invoked operations that the cluster could certainly have served despite the faults.
   * `conceivable` also counts those that it might have been able to serve.
   */
  readonly attainable: readonly number[] | null;
  readonly conceivable: readonly number[] | null;
  /** Messages that servers sent each other in the bin. */
  readonly sent: readonly number[] | null;
}

/** The approximate number of bins in a run: wide enough for useful counts, narrow enough to show changes. */
const targetBinCount = 60;

export function binsOf({ durationMs, operations, bound, sends }: ReportInput): Bins {
  const widthMs = roundUp(Math.max(durationMs, 100) / targetBinCount);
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

/** The time range of the bin with index `at`. */
export function binRange(
  { widthMs, endMs, ok }: Bins,
  at: number,
): { readonly fromMs: number; readonly toMs: number } {
  return { fromMs: at * widthMs, toMs: at === ok.length - 1 ? endMs : (at + 1) * widthMs };
}
