/**
 * A graph of dependencies: which transaction must come before which, and why.
 *
 * The edge kinds follow Adya's item dependencies (1999, section 4.4):
 *
 * - ww: a transaction wrote the version after one that another wrote;
 * - wr: a transaction read what another wrote;
 * - rw: a transaction read a version, and another wrote a later one, which it thus did not see;
 * - rt: a transaction had ended before another began.
 *
 * Each edge has a bit-field label, and a cycle's labels together determine its anomaly class. Most edges have a single
 * kind. An edge based on an inferred version order also carries the labels of the dependencies that the inference used.
 */

/** The two lowest bits of a label count rw edges, saturating at two. */
const rwMask = 3;

export const label: {
  readonly ww: number;
  readonly rw: number;
  readonly wr: number;
  /** The edge depends on real-time order. */
  readonly realTime: number;
  /** The edge represents only real-time order, without a data dependency. This value includes the `realTime` bit. */
  readonly onlyRealTime: number;
} = { ww: 0, rw: 1, wr: 4, realTime: 8, onlyRealTime: 16 | 8 };

export function rwCountOf(it: number): number {
  return it & rwMask;
}

export function hasWr(it: number): boolean {
  return (it & label.wr) !== 0;
}

export function hasRealTime(it: number): boolean {
  return (it & label.realTime) !== 0;
}

export function isOnlyRealTime(it: number): boolean {
  return it >= 16;
}

/** Combines two labels: merges their flags, and adds their rw counts. */
export function combineLabels(a: number, b: number): number {
  return ((a | b) & ~rwMask) | Math.min(2, rwCountOf(a) + rwCountOf(b));
}

/** A graph in compressed sparse row form: the edges of `node` are at `start[node]` up to `start[node + 1]`. */
export interface Graph<Reason> {
  readonly nodeCount: number;
  readonly start: Int32Array;
  readonly to: Int32Array;
  readonly labels: Uint8Array;
  /** The explanation of each edge; undefined if the label is sufficient. */
  readonly reasons: readonly (Reason | undefined)[];
}

/** Collects edges. Ignores self-loops, which do not constrain the order. */
export class GraphBuilder<Reason> {
  readonly #nodeCount: number;
  readonly #from: number[] = [];
  readonly #to: number[] = [];
  readonly #labels: number[] = [];
  readonly #reasons: (Reason | undefined)[] = [];

  constructor(nodeCount: number) {
    this.#nodeCount = nodeCount;
  }

  /** Creates a builder with the edges of `graph` whose labels satisfy `isKept`. */
  static from<Reason>(
    graph: Graph<Reason>,
    isKept: (edgeLabel: number) => boolean = () => true,
  ): GraphBuilder<Reason> {
    const { nodeCount, start, to, labels, reasons } = graph;
    const builder = new GraphBuilder<Reason>(nodeCount);
    for (let node = 0; node < nodeCount; node++) {
      for (let edge = start[node] ?? 0; edge < (start[node + 1] ?? 0); edge++) {
        const edgeLabel = labels[edge] ?? 0;
        if (isKept(edgeLabel)) builder.add(node, to[edge] ?? 0, edgeLabel, reasons[edge]);
      }
    }
    return builder;
  }

  add(from: number, to: number, edgeLabel: number, reason?: Reason): void {
    if (from === to) return;
    this.#from.push(from);
    this.#to.push(to);
    this.#labels.push(edgeLabel);
    this.#reasons.push(reason);
  }

  build(): Graph<Reason> {
    const nodeCount = this.#nodeCount;
    const edgeCount = this.#from.length;
    const start = new Int32Array(nodeCount + 1);
    for (const from of this.#from) start[from + 1] = (start[from + 1] ?? 0) + 1;
    for (let node = 0; node < nodeCount; node++) {
      start[node + 1] = (start[node + 1] ?? 0) + (start[node] ?? 0);
    }
    const next = start.slice();
    const to = new Int32Array(edgeCount);
    const labels = new Uint8Array(edgeCount);
    const reasons = new Array<Reason | undefined>(edgeCount);
    for (let it = 0; it < edgeCount; it++) {
      const from = this.#from[it] ?? 0;
      const slot = next[from] ?? 0;
      next[from] = slot + 1;
      to[slot] = this.#to[it] ?? 0;
      labels[slot] = this.#labels[it] ?? 0;
      reasons[slot] = this.#reasons[it];
    }
    return { nodeCount, start, to, labels, reasons };
  }
}
