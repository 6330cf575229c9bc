/**
 * Which transactions lead to which, by ways that close a cycle that is ruled out.
 *
 * A way is followed through pairs of a node and a layer, which says what of the way so far limits the
 * rest of it: whether its last edge was rw, where no two may follow each other; whether it had one,
 * where no more than one is allowed. While nothing is ruled out these pairs have a topological order,
 * in which the transactions of one key lie close together: so one pass over that part finds all ways
 * between them.
 */

import { type Graph, hasRealTime, hasWr, rwCountOf } from './graph.ts';

/** How far cycles may go, by how many of the classes are ruled out (`CycleRule.level`). */
export interface Reach {
  readonly allows: (edgeLabel: number) => boolean;
  /** `one`: with one rw edge at most; `apart`: no two of them in a row. */
  readonly rw: 'none' | 'one' | 'apart' | 'any';
}

export function reachOf(level: number, isOrdered: boolean): Reach {
  const isWithin = (it: number): boolean => isOrdered || !hasRealTime(it);
  const rw = (['none', 'none', 'one', 'apart', 'any'] as const)[level - 1] ?? 'any';
  const rwMax = { none: 0, one: 1, apart: 1, any: 2 }[rw];
  const allows = (it: number): boolean =>
    isWithin(it) && rwCountOf(it) <= rwMax && (level > 1 || !hasWr(it));
  return { allows, rw };
}

/** How many nodes are followed at once: the bits of a number. */
export const maxSources = 32;

const open = -1;

export class Ways {
  readonly #graph: Graph<unknown>;
  readonly #reach: Reach;
  /** Pairs in topological order, and where each stands. */
  readonly #order: Int32Array;
  readonly #position: Int32Array;
  /** For each pair, the sources that reach it: one bit each. */
  readonly #sources: Uint32Array;
  #touched: number[] = [];
  /** How many edges were followed. */
  steps = 0;
  /** Whether some way leads back to where it began, so that there is no topological order. */
  readonly isCyclic: boolean;

  constructor(graph: Graph<unknown>, reach: Reach) {
    this.#graph = graph;
    this.#reach = reach;
    const size = graph.nodeCount * (reach.rw === 'one' || reach.rw === 'apart' ? 2 : 1);
    this.#order = new Int32Array(size);
    this.#position = new Int32Array(size);
    this.#sources = new Uint32Array(size);
    this.isCyclic = !this.#sort();
  }

  /** Follows ways from these nodes, `maxSources` at most, as far as any of the ends. */
  follow(from: readonly number[], isAfterRw: boolean, ends: readonly number[]): void {
    for (const it of this.#touched) this.#sources[it] = 0;
    this.#touched = [];
    const { nodeCount } = this.#graph;
    const layers = this.#sources.length / nodeCount;
    let first = Number.POSITIVE_INFINITY;
    let last = -1;
    for (const [bit, node] of from.entries()) {
      const pair = isAfterRw && layers > 1 ? node + nodeCount : node;
      this.#mark(pair, 1 << bit);
      first = Math.min(first, this.#position[pair] ?? 0);
    }
    for (const node of ends) {
      for (let pair = node; pair < this.#sources.length; pair += nodeCount) {
        last = Math.max(last, this.#position[pair] ?? 0);
      }
    }
    for (let it = first; it < last; it++) {
      const pair = this.#order[it] ?? 0;
      const sources = this.#sources[pair] ?? 0;
      if (sources !== 0) this.#pass(pair, sources, last);
    }
  }

  /** From which of the nodes that were followed last a way leads here that ends with any edge. */
  sourcesOf(node: number): number {
    const { nodeCount } = this.#graph;
    return (this.#sources[node] ?? 0) | (this.#sources[node + nodeCount] ?? 0);
  }

  /** The same where an rw edge is to follow, and is allowed to. */
  sourcesBeforeRw(node: number): number {
    const isSecond = this.#reach.rw === 'one';
    return this.#sources[isSecond ? node + this.#graph.nodeCount : node] ?? 0;
  }

  #mark(pair: number, sources: number): void {
    const before = this.#sources[pair] ?? 0;
    if (before === 0) this.#touched.push(pair);
    this.#sources[pair] = before | sources;
  }

  #pass(pair: number, sources: number, last: number): void {
    const { nodeCount, start } = this.#graph;
    const node = pair % nodeCount;
    const end = start[node + 1] ?? 0;
    for (let edge = start[node] ?? 0; edge < end; edge++) {
      this.steps++;
      const next = this.#next(pair, edge);
      if (next >= 0 && (this.#position[next] ?? 0) <= last) this.#mark(next, sources);
    }
  }

  /** The pair to which an edge leads from another; negative when it may not be taken there. */
  #next(pair: number, edge: number): number {
    const { nodeCount, to, labels } = this.#graph;
    const edgeLabel = labels[edge] ?? 0;
    if (!this.#reach.allows(edgeLabel)) return -1;
    const target = to[edge] ?? 0;
    const { rw } = this.#reach;
    if (rw === 'none' || rw === 'any') return target;
    const isSecond = pair >= nodeCount;
    if (rwCountOf(edgeLabel) > 0) return isSecond ? -1 : target + nodeCount;
    return isSecond && rw === 'one' ? target + nodeCount : target;
  }

  /**
   * Depth first, from the last transaction to the first, so that the order is close to that of the
   * history; false when there is a cycle.
   */
  #sort(): boolean {
    const { nodeCount, start } = this.#graph;
    const size = this.#order.length;
    const position = this.#position;
    const nextEdge = new Int32Array(size);
    let free = size;
    const path: number[] = [];
    const enter = (pair: number): void => {
      position[pair] = open;
      nextEdge[pair] = start[pair % nodeCount] ?? 0;
      path.push(pair);
    };
    const isMet = new Uint8Array(size);
    for (let root = size - 1; root >= 0; root--) {
      // Layers of a node lie next to each other in the order, too.
      const layers = size / nodeCount;
      const first = Math.floor(root / layers) + (root % layers) * nodeCount;
      if (isMet[first] === 1) continue;
      isMet[first] = 1;
      enter(first);
      for (let pair = path.at(-1); pair !== undefined; pair = path.at(-1)) {
        const edge = nextEdge[pair] ?? 0;
        if (edge === (start[(pair % nodeCount) + 1] ?? 0)) {
          path.pop();
          free--;
          this.#order[free] = pair;
          position[pair] = free;
          continue;
        }
        nextEdge[pair] = edge + 1;
        const next = this.#next(pair, edge);
        if (next < 0) continue;
        if (isMet[next] === 0) {
          isMet[next] = 1;
          enter(next);
        } else if (position[next] === open) return false;
      }
    }
    return true;
  }
}
