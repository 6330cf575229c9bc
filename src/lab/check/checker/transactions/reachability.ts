/**
 * Computes reachability between transactions, along paths that could close a forbidden cycle.
 *
 * The search runs over (node, layer) pairs. The layer records how the path so far constrains its continuation: whether
 * its last edge was rw (if rw edges must not be adjacent), or whether it has had an rw edge (if only one is allowed).
 * While there is no forbidden cycle, the pairs have a topological order, in which the transactions of one key are close
 * together. One pass over that range then finds all paths between them.
 */

import { type Graph, hasRealTime, hasWr, rwCountOf } from './graph.ts';

/** The edges that a path may use, derived from the forbidden cycle classes (`CycleRule.level`). */
export interface PathRule {
  readonly allows: (edgeLabel: number) => boolean;
  /** The rw edges allowed on a path: `none`, at most `one`, no two in a row (`apart`), or `any`. */
  readonly rw: 'none' | 'one' | 'apart' | 'any';
}

export function pathRuleOf(level: number, isOrdered: boolean): PathRule {
  const isWithin = (it: number): boolean => isOrdered || !hasRealTime(it);
  const rw = (['none', 'none', 'one', 'apart', 'any'] as const)[level - 1] ?? 'any';
  const rwMax = { none: 0, one: 1, apart: 1, any: 2 }[rw];
  const allows = (it: number): boolean =>
    isWithin(it) && rwCountOf(it) <= rwMax && (level > 1 || !hasWr(it));
  return { allows, rw };
}

/** The maximum number of source nodes per pass: one for each bit of a 32-bit integer. */
export const maxSources = 32;

/** In `#position`, marks a (node, layer) pair that is on the current path of the depth-first search. */
const onPath = -1;

export class Reachability {
  readonly #graph: Graph<unknown>;
  readonly #pathRule: PathRule;
  /** The (node, layer) pairs in topological order, and the inverse mapping. */
  readonly #order: Int32Array;
  readonly #position: Int32Array;
  /** For each (node, layer) pair, a bitset of the source nodes that reach it. */
  readonly #sources: Uint32Array;
  #touched: number[] = [];
  /** How many edges were followed. */
  steps = 0;
  /** Whether there is a cycle, and therefore no topological order. */
  readonly isCyclic: boolean;

  constructor(graph: Graph<unknown>, pathRule: PathRule) {
    this.#graph = graph;
    this.#pathRule = pathRule;
    const size = graph.nodeCount * (pathRule.rw === 'one' || pathRule.rw === 'apart' ? 2 : 1);
    this.#order = new Int32Array(size);
    this.#position = new Int32Array(size);
    this.#sources = new Uint32Array(size);
    this.isCyclic = !this.#sort();
  }

  /**
   * Computes which of the `from` nodes (at most `maxSources`) reach each of the `ends` nodes. `sourcesOf` returns the
   * result.
   */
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
      if (sources !== 0) this.#propagate(pair, sources, last);
    }
  }

  /** Returns a bitset of the source nodes that reach `node`, as computed by the last `follow` call. */
  sourcesOf(node: number): number {
    const { nodeCount } = this.#graph;
    return (this.#sources[node] ?? 0) | (this.#sources[node + nodeCount] ?? 0);
  }

  /** Like `sourcesOf`, but counts only paths that one more rw edge could turn into a forbidden cycle. */
  sourcesBeforeRw(node: number): number {
    const isSecondLayer = this.#pathRule.rw === 'one';
    return this.#sources[isSecondLayer ? node + this.#graph.nodeCount : node] ?? 0;
  }

  #mark(pair: number, sources: number): void {
    const before = this.#sources[pair] ?? 0;
    if (before === 0) this.#touched.push(pair);
    this.#sources[pair] = before | sources;
  }

  #propagate(pair: number, sources: number, last: number): void {
    const { nodeCount, start } = this.#graph;
    const node = pair % nodeCount;
    const end = start[node + 1] ?? 0;
    for (let edge = start[node] ?? 0; edge < end; edge++) {
      this.steps++;
      const next = this.#next(pair, edge);
      if (next >= 0 && (this.#position[next] ?? 0) <= last) this.#mark(next, sources);
    }
  }

  /**
   * Returns the (node, layer) pair that `edge` leads to from `pair`, or a negative number if the path rule forbids the
   * edge.
   */
  #next(pair: number, edge: number): number {
    const { nodeCount, to, labels } = this.#graph;
    const edgeLabel = labels[edge] ?? 0;
    if (!this.#pathRule.allows(edgeLabel)) return -1;
    const target = to[edge] ?? 0;
    const { rw } = this.#pathRule;
    if (rw === 'none' || rw === 'any') return target;
    const isSecondLayer = pair >= nodeCount;
    if (rwCountOf(edgeLabel) > 0) return isSecondLayer ? -1 : target + nodeCount;
    return isSecondLayer && rw === 'one' ? target + nodeCount : target;
  }

  /**
   * Sorts topologically by depth-first search, starting at the last transaction so that the result is close to history
   * order. Returns false if there is a cycle.
   */
  #sort(): boolean {
    const { nodeCount, start } = this.#graph;
    const size = this.#order.length;
    const position = this.#position;
    const nextEdge = new Int32Array(size);
    let free = size;
    const path: number[] = [];
    const enter = (pair: number): void => {
      position[pair] = onPath;
      nextEdge[pair] = start[pair % nodeCount] ?? 0;
      path.push(pair);
    };
    const isVisited = new Uint8Array(size);
    for (let root = size - 1; root >= 0; root--) {
      // Visit all layers of a node consecutively, so that they end up close together in the topological order.
      const layers = size / nodeCount;
      const first = Math.floor(root / layers) + (root % layers) * nodeCount;
      if (isVisited[first] === 1) continue;
      isVisited[first] = 1;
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
        if (isVisited[next] === 0) {
          isVisited[next] = 1;
          enter(next);
        } else if (position[next] === onPath) return false;
      }
    }
    return true;
  }
}
