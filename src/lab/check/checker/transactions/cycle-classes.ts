/**
 * The cycle classes: Adya's G0, G1c, G-single and G2-item (1999, section 4), G-nonadjacent (Cerone and Gotsman 2016),
 * which snapshot isolation also forbids, and their variants with process order or real-time order.
 *
 * A cycle's combined labels determine its class: the number of rw edges, whether it has a wr edge, and whether any edge
 * depends on process or real-time order.
 */

import { hasRealTime, hasWr, isOnlyRealTime, rwCountOf } from './graph.ts';
import type { AnomalyName } from './models.ts';

/** The order that a model enforces in addition to data dependencies: none, per-client (process), or real-time. */
export type TransactionOrder = 'none' | 'process' | 'realtime';

export interface CycleClass {
  readonly name: AnomalyName;
  /**
   * Whether the cycle search should start at an edge with this label. Selects a rare edge kind that every cycle of this
   * class contains.
   */
  readonly isStartEdge: (edgeLabel: number) => boolean;
  /** Whether a cycle of this class may contain an edge with this label. */
  readonly allows: (edgeLabel: number) => boolean;
  /** Whether a cycle belongs to this class, given its combined edge labels. */
  readonly accepts: (combinedLabel: number) => boolean;
  /** The maximum number of rw edges; 2 means unlimited. */
  readonly rwMax: number;
  /** Whether two rw edges must not follow each other. */
  readonly isNonadjacent: boolean;
}

const isData = (it: number): boolean => !hasRealTime(it);
const any = (): boolean => true;
const hasNoRw = (it: number): boolean => rwCountOf(it) === 0;
const isWriteOrder = (it: number): boolean => hasNoRw(it) && !hasWr(it);
const hasOneRw = (it: number): boolean => rwCountOf(it) === 1;
const hasOneRwAtMost = (it: number): boolean => rwCountOf(it) <= 1;
const hasRw = (it: number): boolean => rwCountOf(it) > 0;

type Shape = Pick<CycleClass, 'isStartEdge' | 'allows' | 'rwMax'> & {
  readonly isNonadjacent?: true;
};

/**
 * The basic cycle classes, most severe first. A model that forbids one class also forbids all classes listed before it.
 */
const shapes = {
  G0: { isStartEdge: any, allows: isWriteOrder, rwMax: 0 },
  G1c: { isStartEdge: hasWr, allows: hasNoRw, rwMax: 0 },
  'G-single': { isStartEdge: hasOneRw, allows: hasOneRwAtMost, rwMax: 1 },
  'G-nonadjacent': { isStartEdge: hasOneRw, allows: hasOneRwAtMost, rwMax: 2, isNonadjacent: true },
  'G2-item': { isStartEdge: hasRw, allows: any, rwMax: 2 },
} as const satisfies { readonly [name: string]: Shape };

type ShapeName = keyof typeof shapes;

const suffixes = { none: '', process: '-process', realtime: '-realtime' } as const;

/**
 * Returns the cycle classes that contain at least one edge of the given order (process or real-time), most severe
 * first. For `none`, returns the classes with only data dependencies.
 */
export function cycleClassesWith(order: TransactionOrder): readonly CycleClass[] {
  const isOrdered = order !== 'none';
  const within = isOrdered ? any : isData;
  return Object.entries(shapes).map(([name, shape]: [string, Shape]): CycleClass => {
    const { isStartEdge, allows, rwMax, isNonadjacent = false } = shape;
    return {
      name: `${name as ShapeName}${suffixes[order]}`,
      // Process and real-time order are acyclic, so every cycle has a data edge to start from.
      isStartEdge: (it) => !isOnlyRealTime(it) && within(it) && isStartEdge(it) && allows(it),
      allows: (it) => within(it) && allows(it),
      accepts: (combinedLabel) =>
        rwCountOf(combinedLabel) === rwMax && hasRealTime(combinedLabel) === isOrdered,
      rwMax,
      isNonadjacent,
    };
  });
}

/** A summary of the cycles that a model rules out. */
export interface CycleRule {
  readonly order: TransactionOrder;
  /** The model forbids the first `level` cycle classes in `cycleClassesWith(order)`. */
  readonly level: number;
}

/**
 * Returns the dependency cycles that a consistency model forbids.
 *
 * @param ruledOut the anomalies that the model forbids
 */
export function cycleRuleOf(ruledOut: ReadonlySet<AnomalyName>): CycleRule {
  const orders = ['realtime', 'process'] as const;
  const order = orders.find((it) => ruledOut.has(`G0${suffixes[it]}`)) ?? 'none';
  return { order, level: cycleClassesWith(order).filter(({ name }) => ruledOut.has(name)).length };
}

/** Returns the most severe class that matches a cycle's combined labels. */
export function nameOfCycle(combinedLabel: number, order: TransactionOrder): AnomalyName {
  const suffix = suffixes[hasRealTime(combinedLabel) ? order : 'none'];
  if (rwCountOf(combinedLabel) >= 2) return `G2-item${suffix}`;
  if (rwCountOf(combinedLabel) === 1) return `G-single${suffix}`;
  return hasWr(combinedLabel) ? `G1c${suffix}` : `G0${suffix}`;
}
