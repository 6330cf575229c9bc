/** Timeline data types for the report and the cluster page. Times are milliseconds since the start of the run. */

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Fault {
  /** The kind of fault, such as `partition`, `kill` or `pause`. */
  readonly kind: string;
  readonly fromMs: number;
  /** The fault's end time. Equals `fromMs` for an instantaneous fault. */
  readonly toMs: number;
  /** The affected nodes, in a few words. */
  readonly text: string;
}

/** One node's timeline: its Raft roles, and the periods in which it was down, paused or cut off. */
export interface NodeLane {
  readonly node: string;
  /** The node's roles, sorted by time and without overlaps. During a gap, the role is unknown. */
  readonly roles: readonly RoleSpan[];
  readonly conditions: readonly ConditionSpan[];
}

export interface RoleSpan {
  readonly fromMs: number;
  readonly toMs: number;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  /** Why the node entered this role; empty if unknown. */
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

const faultLabels: { readonly [kind: string]: string } = {
  kill: 'killed',
  pause: 'paused',
  changeMembership: 'membership change',
  transferLeadership: 'leadership transfer',
  rot: 'disk corruption',
};

export function faultLabel(kind: string): string {
  return faultLabels[kind] ?? kind;
}

export const faultClasses: readonly string[] = ['partition', 'kill', 'pause', 'other-fault'];

/** The CSS class and colour name for a kind of fault. */
export function faultClass(kind: string): string {
  return faultClasses.includes(kind) ? kind : 'other-fault';
}

/** The colour name for a node index or a term. Cycles through the eight colours that `theme` defines. */
export function seriesColour(number: number): string {
  return `series-${number % 8}`;
}

/** The style that gives an element the colour of a term. */
export const termStyle = (term: number): string => `--term: var(--${seriesColour(term)})`;
