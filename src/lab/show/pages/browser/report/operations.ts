/** The operations of a run, decoded for drawing and searching. */

import { firstAbove } from '../../../../model/collections.ts';
import { describeProcess } from '../../../../model/workload/manual-process.ts';
import { outcomes, type ReportData } from '../../report/data.ts';
import { outcomeLabels } from '../../report/formatting.ts';
import type { Outcome } from '../../report/input.ts';

export class Operations {
  readonly count: number;
  /** Invocation times, ascending. */
  readonly startMs: Float64Array;
  readonly durationMs: Float64Array;
  readonly #data: ReportData;

  constructor(data: ReportData) {
    this.#data = data;
    const { sinceUs, durationUs } = data.operations;
    this.count = sinceUs.length;
    this.durationMs = Float64Array.from(durationUs, (us) => us / 1000);
    let atUs = 0;
    this.startMs = Float64Array.from(sinceUs, (us) => {
      atUs += us;
      return atUs / 1000;
    });
  }

  /** The index of the first operation that was invoked at or after a time. */
  firstFrom(timeMs: number): number {
    return firstAbove(this.count, (at) => (this.startMs[at] ?? 0) >= timeMs);
  }

  outcomeOf(at: number): Outcome {
    return outcomes[this.#data.operations.outcome[at] ?? 0] ?? 'ok';
  }

  isMissed(at: number): boolean {
    return this.#data.operations.missed[at] === 1;
  }

  /** The URL of an operation in the diagram; null if there is no diagram. */
  diagramUrlOf(at: number): string | null {
    const { diagram, operations } = this.#data;
    if (diagram === null) return null;
    return `${diagram}#ms=${(this.startMs[at] ?? 0).toFixed(1)}&operation=${operations.id[at]}`;
  }

  describe(at: number): string {
    const { process, node, f, key, value, error } = this.#data.operations;
    const text = (column: readonly number[]): string => this.#data.texts[column[at] ?? -1] ?? '';
    const startMs = this.startMs[at] ?? 0;
    const where = text(node) === '' ? '' : ` via ${text(node)}`;
    const lines = [
      `${text(f)}${text(key) === '' ? '' : ` key ${text(key)}`}: ${text(value)}`,
      `${outcomeLabels[this.outcomeOf(at)]} after ${(this.durationMs[at] ?? 0).toFixed(2)} ms`,
      `${describeProcess(text(process))}${where} at ${(startMs / 1000).toFixed(3)} s`,
    ];
    if (text(error) !== '') lines.splice(2, 0, text(error));
    if (this.isMissed(at)) lines.push('missed: servable, but not served');
    return lines.join('\n');
  }
}
