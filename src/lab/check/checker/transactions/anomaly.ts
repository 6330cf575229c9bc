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

/** An inferred order of two writes to a key, with the dependency cycle that the opposite order would create. */
export interface DecidedOrder {
  readonly key: string;
  readonly before: string;
  readonly after: string;
  readonly transactions: readonly number[];
  readonly steps: readonly CycleStep[];
}

/** A cycle in one key's version order: each version must precede the next, and the last must precede the first. */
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

/** Collects anomalies. Counts all of them by type, and keeps the first few of each type as examples. */
export class Findings {
  #examples: Anomaly[] = [];
  readonly #counts = new Map<AnomalyName, number>();

  /** The number of anomalies of each type. */
  get counts(): ReadonlyMap<AnomalyName, number> {
    return this.#counts;
  }

  get anomalies(): readonly Anomaly[] {
    return this.#examples;
  }

  add(anomaly: Exclude<Anomaly, PlainAnomaly>): void {
    if (this.#count(anomaly.name)) this.#examples.push(anomaly);
  }

  /**
   * Records an anomaly that is not a cycle. `problem` builds its description, and is called only if it is kept as an
   * example.
   */
  addPlain(name: AnomalyName, transactions: readonly number[], problem: () => string): void {
    if (!this.#count(name)) return;
    this.#examples.push({ kind: 'plain', name, transactions, problem: problem() });
  }

  /** Removes all anomalies of one type. */
  drop(name: AnomalyName): void {
    this.#counts.delete(name);
    this.#examples = this.#examples.filter((it) => it.name !== name);
  }

  /** Counts an anomaly, and returns whether to keep it as an example. */
  #count(name: AnomalyName): boolean {
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    return count < maxExamplesPerType;
  }
}
