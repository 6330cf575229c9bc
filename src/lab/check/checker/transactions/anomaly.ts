/** The anomalies found in a history of transactions. */

import type { AnomalyName } from './models.ts';
import type { Reason, VersionReason } from './reason.ts';

interface AnomalyBase {
  readonly name: AnomalyName;
  /** The indexes of the transactions involved. Reports refer to them as T1, T2 and so on. */
  readonly transactions: readonly number[];
}

/** An anomaly without a cycle, described by one sentence. */
export interface PlainAnomaly extends AnomalyBase {
  readonly kind: 'plain';
  readonly problem: string;
}

/**
 * A dependency cycle: each transaction must precede the next, and the last must precede the first. The first
 * `steps.length` transactions form the cycle. Any others occur only in `decided`.
 */
export interface CycleAnomaly extends AnomalyBase {
  readonly kind: 'cycle';
  readonly steps: readonly CycleStep[];
  /** The justification for each inferred write order that the cycle depends on. */
  readonly decided?: readonly DecidedOrder[];
  /** Whether it is known that no cycle of this class is shorter. */
  readonly isShortest: boolean;
}

/** The order of two writes to a key, decided because the other order would close this cycle. */
export interface DecidedOrder {
  readonly key: string;
  readonly before: string;
  readonly after: string;
  readonly transactions: readonly number[];
  readonly steps: readonly CycleStep[];
}

/** Each version of a key must come before the next, and the last before the first. */
export interface VersionCycle extends AnomalyBase {
  readonly kind: 'versions';
  readonly key: string;
  readonly steps: readonly VersionStep[];
}

/** An anomaly in a history of transactions. */
export type Anomaly = PlainAnomaly | CycleAnomaly | VersionCycle;

/** The dependency between two transactions in a cycle. Undefined for a pure real-time edge. */
export type CycleStep = Reason | undefined;

/** Why one version precedes another. Versions are canonical strings; null is the initial state. */
export interface VersionStep {
  readonly before: string | null;
  readonly after: string | null;
  readonly reason: VersionReason;
}

/** The number of examples kept per anomaly type. A few are enough to show whether they follow a pattern. */
const maxExamplesPerType = 3;

/** Anomalies by name: the first few of each are kept, all are counted. */
export class Findings {
  #kept: Anomaly[] = [];
  readonly #counts = new Map<AnomalyName, number>();

  /** The number of anomalies of each type. */
  get counts(): ReadonlyMap<AnomalyName, number> {
    return this.#counts;
  }

  get anomalies(): readonly Anomaly[] {
    return this.#kept;
  }

  add(anomaly: Exclude<Anomaly, PlainAnomaly>): void {
    if (this.#count(anomaly.name)) this.#kept.push(anomaly);
  }

  /** @param problem called only when the anomaly is among those that are kept */
  addPlain(name: AnomalyName, transactions: readonly number[], problem: () => string): void {
    if (!this.#count(name)) return;
    this.#kept.push({ kind: 'plain', name, transactions, problem: problem() });
  }

  /** Removes all anomalies of one type. */
  drop(name: AnomalyName): void {
    this.#counts.delete(name);
    this.#kept = this.#kept.filter((it) => it.name !== name);
  }

  /** Counts an anomaly, and returns whether to keep it as an example. */
  #count(name: AnomalyName): boolean {
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    return count < maxExamplesPerType;
  }
}
