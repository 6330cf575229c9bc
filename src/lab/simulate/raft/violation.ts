/** The violation that a simulated run ends with. */

/** The kind of checker ("safety net") that detected a violation. */
export type Net =
  /** An invariant of the whole cluster, checked after each step. */
  | 'invariants'
  /** A transition that the specification does not allow. */
  | 'specification'
  /** No order of the operations is consistent with the results that the clients received. */
  | 'linearizability'
  /** State machines differ after the same commands, or break their invariant. */
  | 'machine'
  /** A node halted unexpectedly, for example because its state machine threw, or it sent an invalid message. */
  | 'node'
  /** The cluster did not recover after the faults. */
  | 'liveness';

export const allDetectors: readonly Net[] = [
  'invariants',
  'specification',
  'linearizability',
  'machine',
  'node',
  'liveness',
];

/** The rule that a user's `invariant` checks. */
export const invariantRule = 'the invariant of the state machine holds';

/** The first violation of a run, which ends it. */
export interface Violation {
  /** The checker that detected the violation. */
  readonly net: Net;
  /** The name of the violated rule. It is identical in every run that violates that rule. */
  readonly rule: string;
  /** The nodes and values involved. */
  readonly detail: string;
  /** If an exception is the cause: its stack, with one frame on each line. */
  readonly stack?: string;
  /** The node that broke the rule, if there is a single one. */
  readonly node: string | null;
  /** The virtual time of the violation. */
  readonly timeMs: number;
}
