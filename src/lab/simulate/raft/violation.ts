/** The violation that a simulated run ends with. */

/** The check that has found it. */
export type Net =
  /** An invariant of the whole cluster, checked after each step. */
  | 'invariants'
  /** A transition that the specification does not allow. */
  | 'specification'
  /** No order of the operations explains the results of the clients. */
  | 'linearizability'
  /** State machines differ after the same commands. */
  | 'machine'
  /** A node has halted itself, as when its machine throws, or sent a message that no node may send. */
  | 'node'
  /** The cluster did not come to rest after the faults. */
  | 'liveness';

export const allNets: readonly Net[] = [
  'invariants',
  'specification',
  'linearizability',
  'machine',
  'node',
  'liveness',
];

/** The first violation of a run, which ends it. */
export interface Violation {
  /** The check that has found it. */
  readonly net: Net;
  /** The rule, in the same words for every run that breaks it. */
  readonly rule: string;
  /** The nodes and values involved. */
  readonly detail: string;
  /** The node that broke the rule, if there is a single one. */
  readonly node: string | null;
  /** In simulation time. */
  readonly timeMs: number;
}
