/**
 * The classes of cycles: Adya's G0, G1c, G-single and G2-item (1999, section 4), G-nonadjacent
 * (Cerone and Gotsman 2016: what snapshot isolation rules out besides), and their forms with the
 * order of each client's own transactions, or the order in real time.
 *
 * A class is told by the sum of the labels on a cycle: how many rw edges, whether any is wr, whether
 * any rests on the order of transactions.
 */

import { hasRealTime, hasWr, isOnlyRealTime, rwCountOf } from './graph.ts';
import type { AnomalyName } from './models.ts';

/**
 * Which order of transactions a model keeps besides that of data: none, that of each client's own
 * transactions, or that of real time.
 */
export type TransactionOrder = 'none' | 'process' | 'realtime';

export interface CycleClass {
  readonly name: AnomalyName;
  /** An edge that each cycle of the class has, one that is seldom: where a search begins. */
  readonly begins: (edgeLabel: number) => boolean;
  /** Edges that such a cycle may have. */
  readonly allows: (edgeLabel: number) => boolean;
  /** Whether a cycle whose labels combine to this is one of the class. */
  readonly accepts: (sum: number) => boolean;
  /** How many rw edges it has at most; 2 for any number. */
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

type Shape = Pick<CycleClass, 'begins' | 'allows' | 'rwMax'> & { readonly isNonadjacent?: true };

/** Worst first: a model that rules out one of them rules out those before it, too. */
const shapes = {
  G0: { begins: any, allows: isWriteOrder, rwMax: 0 },
  G1c: { begins: hasWr, allows: hasNoRw, rwMax: 0 },
  'G-single': { begins: hasOneRw, allows: hasOneRwAtMost, rwMax: 1 },
  'G-nonadjacent': { begins: hasOneRw, allows: hasOneRwAtMost, rwMax: 2, isNonadjacent: true },
  'G2-item': { begins: hasRw, allows: any, rwMax: 2 },
} as const satisfies { readonly [name: string]: Shape };

type ShapeName = keyof typeof shapes;

const suffixes = { none: '', process: '-process', realtime: '-realtime' } as const;

/**
 * The classes that an order adds, worst first: those of data alone for `none`; for another order
 * those with at least one edge that rests on it.
 */
export function cyclesWith(order: TransactionOrder): readonly CycleClass[] {
  const isOrdered = order !== 'none';
  const within = isOrdered ? any : isData;
  return Object.entries(shapes).map(([name, shape]: [string, Shape]): CycleClass => {
    const { begins, allows, rwMax, isNonadjacent = false } = shape;
    return {
      name: `${name as ShapeName}${suffixes[order]}`,
      // The order of transactions alone makes no cycle, so each has another edge.
      begins: (it) => !isOnlyRealTime(it) && within(it) && begins(it) && allows(it),
      allows: (it) => within(it) && allows(it),
      accepts: (sum) => rwCountOf(sum) === rwMax && hasRealTime(sum) === isOrdered,
      rwMax,
      isNonadjacent,
    };
  });
}

/** A summary of the cycles that a model rules out. */
export interface CycleRule {
  readonly order: TransactionOrder;
  /** Of the classes that an order adds, how many are ruled out, from the worst on. */
  readonly level: number;
}

/** @param ruledOut all that a model rules out */
export function cycleRuleOf(ruledOut: ReadonlySet<AnomalyName>): CycleRule {
  const orders = ['realtime', 'process'] as const;
  const order = orders.find((it) => ruledOut.has(`G0${suffixes[it]}`)) ?? 'none';
  return { order, level: cyclesWith(order).filter(({ name }) => ruledOut.has(name)).length };
}

/** The class of a cycle whose labels combine to this; of those above, the worst. */
export function nameOfCycle(sum: number, order: TransactionOrder): AnomalyName {
  const suffix = suffixes[hasRealTime(sum) ? order : 'none'];
  if (rwCountOf(sum) >= 2) return `G2-item${suffix}`;
  if (rwCountOf(sum) === 1) return `G-single${suffix}`;
  return hasWr(sum) ? `G1c${suffix}` : `G0${suffix}`;
}
