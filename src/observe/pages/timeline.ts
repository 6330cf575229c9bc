/** What the report and the cluster's page draw along a time axis. Times are milliseconds since the start of the run. */

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Fault {
  /** `partition`, `kill`, `pause`, or another word. */
  readonly kind: string;
  readonly fromMs: number;
  /** Equals `fromMs` for a fault without duration. */
  readonly toMs: number;
  /** The affected nodes, in a few words. */
  readonly text: string;
}

/** The roles and conditions of one node over time. */
export interface NodeLane {
  readonly node: string;
  /** Without overlaps, in order; gaps are times of which nothing is known. */
  readonly roles: readonly RoleSpan[];
  readonly conditions: readonly ConditionSpan[];
}

export interface RoleSpan {
  readonly fromMs: number;
  readonly toMs: number;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  /** The reason for the role; empty when it is unknown. */
  readonly reason: string;
}

export interface ConditionSpan {
  readonly fromMs: number;
  readonly toMs: number;
  readonly condition: 'down' | 'starting' | 'paused' | 'unreachable' | 'cut-off';
  readonly text: string;
}

/** A plotted series with one value per time span; null where there is no data. */
export interface Curve {
  readonly name: string;
  readonly colour: string;
  readonly isDashed?: boolean;
  readonly values: readonly (number | null)[];
}

const faultWords: { readonly [kind: string]: string } = {
  kill: 'killed',
  pause: 'paused',
  changeMembership: 'membership change',
  transferLeadership: 'leadership transfer',
  rot: 'disk corruption',
};

export function faultWord(kind: string): string {
  return faultWords[kind] ?? kind;
}

/** The CSS class and colour name for a kind of fault. */
export function faultClass(kind: string): string {
  return ['partition', 'kill', 'pause'].includes(kind) ? kind : 'other-fault';
}

/** The colour of a node by its position, or of a term. `momentStyle` has eight. */
export function seriesColour(number: number): string {
  return `series-${number % 8}`;
}
