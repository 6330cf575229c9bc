/**
 * Finds a shortest dependency cycle of a given class (G0, G1c and so on), by breadth-first search from each candidate
 * start edge within a strongly connected component.
 *
 * A search state is a node plus a summary of the path to it: the combined edge labels, and the kind of the last edge.
 * Consecutive real-time edges count as one edge, because real-time order is transitive.
 */

import { componentsOf, noComponent } from './components.ts';
import type { CycleClass } from './cycle-classes.ts';
import {
  combineLabels,
  type Graph,
  hasRealTime,
  isOnlyRealTime,
  label,
  rwCountOf,
} from './graph.ts';

/** A cycle: `edges[i]` leads from `nodes[i]` to the next node, and the last edge leads back to the first node. */
export interface Cycle {
  readonly nodes: readonly number[];
  /** Indexes into the graph's edge arrays. Undefined represents a chain of real-time edges. */
  readonly edges: readonly (number | undefined)[];
  /** The combined labels of all edges in the cycle. */
  readonly combinedLabel: number;
}

export interface CycleSearchResult {
  readonly cycle: Cycle | undefined;
  /** Whether all start edges were tried. If so, `cycle` is a shortest one, or none exists. */
  readonly isExhaustive: boolean;
}

/**
 * The maximum number of edges to follow per cycle class. At this limit, the search returns the shortest cycle found so
 * far.
 */
const maxSteps = 5_000_000;

/**
 * Search states per node: 3 rw counts (0, 1, more) × whether the path uses real-time order × whether its last edge is a
 * real-time edge (or, for G-nonadjacent, an rw edge).
 */
const statesPerNode = 12;

/** The properties of a path that determine whether it can close a cycle of the requested class. */
interface PathSummary {
  readonly combinedLabel: number;
  readonly isLastSpecial: boolean;
}

const pathSummaries: readonly PathSummary[] = Array.from({ length: statesPerNode }, (_, it) => ({
  combinedLabel: (it % 3) | (it % 6 >= 3 ? label.realTime : 0),
  isLastSpecial: it >= 6,
}));

function summaryIndex(combinedLabel: number, isLastSpecial: boolean): number {
  return rwCountOf(combinedLabel) + (hasRealTime(combinedLabel) ? 3 : 0) + (isLastSpecial ? 6 : 0);
}

/** Scratch arrays, reused across searches. An entry is valid only if its stamp is the current one. */
interface Scratch {
  readonly stamps: Int32Array;
  readonly parents: Int32Array;
  readonly viaEdge: Int32Array;
  readonly distances: Int32Array;
  stamp: number;
}

export class CycleSearch<Reason> {
  readonly #graph: Graph<Reason>;
  readonly #scratch: Scratch;
  /** The node from which each edge leads. */
  readonly #from: Int32Array;
  /** Whether transaction `a` completed before transaction `b` began. */
  readonly #isBefore: (a: number, b: number) => boolean;

  constructor(graph: Graph<Reason>, isBefore: (a: number, b: number) => boolean) {
    this.#graph = graph;
    this.#isBefore = isBefore;
    const size = graph.nodeCount * statesPerNode;
    this.#scratch = {
      stamps: new Int32Array(size),
      parents: new Int32Array(size),
      viaEdge: new Int32Array(size),
      distances: new Int32Array(size),
      stamp: 0,
    };
    this.#from = new Int32Array(graph.to.length);
    for (let node = 0; node < graph.nodeCount; node++) {
      this.#from.fill(node, graph.start[node], graph.start[node + 1]);
    }
  }

  shortest(cycleClass: CycleClass): CycleSearchResult {
    const { labels, to } = this.#graph;
    const components = componentsOf(this.#graph, cycleClass.allows);
    const startEdges: number[] = [];
    for (let edge = 0; edge < labels.length; edge++) {
      const component = components[this.#from[edge] ?? 0];
      if (component === noComponent || component !== components[to[edge] ?? 0]) continue;
      if (cycleClass.isStartEdge(labels[edge] ?? 0)) startEdges.push(edge);
    }
    let best = this.#closedByRealTime(cycleClass, startEdges);
    let steps = 0;
    for (const edge of startEdges) {
      // No cycle is shorter than two transactions.
      if (best?.nodes.length === 2) break;
      if (steps > maxSteps) return { cycle: best, isExhaustive: false };
      const found = this.#shortestFromEdge(cycleClass, edge, components, best?.nodes.length);
      steps += found.steps;
      best = found.cycle ?? best;
    }
    return { cycle: best, isExhaustive: true };
  }

  /** Returns a shortest cycle of any class through a node. */
  through(node: number, components: Int32Array, allows: (edgeLabel: number) => boolean): Cycle {
    const { start, labels } = this.#graph;
    const anyClass = { accepts: () => true, allows, isNonadjacent: false, rwMax: 2 };
    let best: Cycle | undefined;
    for (let edge = start[node] ?? 0; edge < (start[node + 1] ?? 0); edge++) {
      if (!allows(labels[edge] ?? 0)) continue;
      best = this.#shortestFromEdge(anyClass, edge, components, best?.nodes.length).cycle ?? best;
    }
    if (best === undefined)
      throw new Error(`found no cycle in the strongly connected component of graph node ${node}`);
    return best;
  }

  /** Finds the simplest cycle: a single edge whose target completed before its source began. */
  #closedByRealTime(cycleClass: CycleClass, startEdges: readonly number[]): Cycle | undefined {
    const { to, labels } = this.#graph;
    for (const edge of startEdges) {
      const from = this.#from[edge] ?? 0;
      const target = to[edge] ?? 0;
      const combinedLabel = (labels[edge] ?? 0) | label.realTime;
      if (!cycleClass.accepts(combinedLabel) || !this.#isBefore(target, from)) continue;
      return { nodes: [from, target], edges: [edge, undefined], combinedLabel };
    }
    return undefined;
  }

  /**
   * Finds a shortest cycle that starts with edge `first`, if it is shorter than `bestLength`.
   *
   * @returns the cycle, and the number of edges followed
   */
  #shortestFromEdge(
    cycleClass: Pick<CycleClass, 'accepts' | 'allows' | 'isNonadjacent' | 'rwMax'>,
    first: number,
    components: Int32Array,
    bestLength: number = Number.POSITIVE_INFINITY,
  ): { readonly cycle: Cycle | undefined; readonly steps: number } {
    const { start, to, labels } = this.#graph;
    const { stamps, parents, viaEdge, distances } = this.#scratch;
    const stamp = ++this.#scratch.stamp;
    const origin = this.#from[first] ?? 0;
    const component = components[origin];
    if (components[to[first] ?? 0] !== component) return { cycle: undefined, steps: 0 };
    const isSpecial = cycleClass.isNonadjacent
      ? (it: number): boolean => rwCountOf(it) > 0
      : isOnlyRealTime;
    /** Records a state if it is new or reached by a shorter path. Returns undefined otherwise. */
    const mark = (combinedLabel: number, edge: number, parent: number, length: number) => {
      const node = to[edge] ?? 0;
      const state =
        node * statesPerNode + summaryIndex(combinedLabel, isSpecial(labels[edge] ?? 0));
      if (stamps[state] === stamp && (distances[state] ?? 0) <= length) return undefined;
      stamps[state] = stamp;
      distances[state] = length;
      parents[state] = parent;
      viaEdge[state] = edge;
      return state;
    };
    const firstState = mark(labels[first] ?? 0, first, -1, 1);
    let level = firstState === undefined ? [] : [firstState];
    let steps = 0;
    for (let length = 1; level.length > 0 && length < bestLength; length++) {
      const next: number[] = [];
      for (let state = level.pop(); state !== undefined; state = level.pop()) {
        const node = Math.floor(state / statesPerNode);
        const summary = pathSummaries[state % statesPerNode];
        if (summary === undefined) continue;
        if (node === origin) {
          if (!this.#closes(cycleClass, summary, first)) continue;
          const cycle = this.#cycleOf(state, first);
          if (cycle !== undefined) return { cycle, steps };
          continue;
        }
        for (let edge = start[node] ?? 0; edge < (start[node + 1] ?? 0); edge++) {
          steps++;
          const edgeLabel = labels[edge] ?? 0;
          const target = to[edge] ?? 0;
          if (components[target] !== component || !cycleClass.allows(edgeLabel)) continue;
          const isFree = summary.isLastSpecial && isSpecial(edgeLabel);
          if (isFree && cycleClass.isNonadjacent) continue;
          const combinedLabel = combineLabels(summary.combinedLabel, edgeLabel);
          if (rwCountOf(combinedLabel) > cycleClass.rwMax) continue;
          const reached = mark(combinedLabel, edge, state, isFree ? length : length + 1);
          if (reached !== undefined) (isFree ? level : next).push(reached);
        }
      }
      level = next;
    }
    return { cycle: undefined, steps };
  }

  #closes(
    cycleClass: Pick<CycleClass, 'accepts' | 'isNonadjacent'>,
    summary: PathSummary,
    first: number,
  ): boolean {
    if (!cycleClass.accepts(summary.combinedLabel)) return false;
    const isAdjacent = summary.isLastSpecial && rwCountOf(this.#graph.labels[first] ?? 0) > 0;
    return !(cycleClass.isNonadjacent && isAdjacent);
  }

  /**
   * Reconstructs the cycle that ends in search state `last`. Returns undefined if the path visits a node twice. Such a
   * path contains a shorter cycle of a more severe class, since a shorter cycle of the same class would have been found
   * first.
   */
  #cycleOf(last: number, first: number): Cycle | undefined {
    const { parents, viaEdge } = this.#scratch;
    const { labels } = this.#graph;
    const path: number[] = [];
    for (let state = last; state >= 0; state = parents[state] ?? -1) path.push(viaEdge[state] ?? 0);
    path.reverse();
    const nodes: number[] = [];
    const edges: (number | undefined)[] = [];
    let combinedLabel = labels[first] ?? 0;
    for (const edge of path) {
      const edgeLabel = labels[edge] ?? 0;
      combinedLabel = combineLabels(edge === first ? 0 : combinedLabel, edgeLabel);
      const before = edges.at(-1);
      const isChain =
        isOnlyRealTime(edgeLabel) &&
        edges.length > 0 &&
        (before === undefined || isOnlyRealTime(labels[before] ?? 0));
      if (isChain) {
        edges[edges.length - 1] = undefined;
        continue;
      }
      nodes.push(this.#from[edge] ?? 0);
      edges.push(edge);
    }
    return new Set(nodes).size === nodes.length ? { nodes, edges, combinedLabel } : undefined;
  }
}
