/**
 * Visits every state of a cluster model in breadth-first order, so that the first counterexample found is as short as
 * possible.
 */

import { type Counterexample, describeCounterexample } from './counterexample.ts';
import { ViolationError } from './durability-checks.ts';
import { type Action, type Row, StateSpace } from './space.ts';
import { StateSet } from './state-set.ts';
import type { World } from './world.ts';

export interface ExplorationStats {
  /** Distinct states, where states that differ only in node names count once. */
  readonly states: number;
  /** Steps between states, including those back to known states. */
  readonly transitions: number;
  /** The greatest distance of a state from the start. */
  readonly depth: number;
  /** Steps that were skipped because too many messages would be in flight. */
  readonly cuts: number;
  /** The number of distinct single-node states. `coreSteps` counts the transitions that missed the cache. */
  readonly nodeStates: number;
  readonly coreSteps: number;
}

export type Verdict =
  /** The search visited every reachable state of the model, and found no violation. */
  | { readonly kind: 'complete' }
  /** The search reached the state limit without finding a violation. */
  | { readonly kind: 'bounded' }
  | { readonly kind: 'violation'; readonly rule: string; readonly counterexample: Counterexample };

export interface Exploration {
  readonly world: World;
  readonly verdict: Verdict;
  readonly stats: ExplorationStats;
}

export interface Limits {
  readonly maxStates: number;
  /** Called periodically during the search. */
  readonly onProgress?: (stats: ExplorationStats) => void;
}

const statesPerReport = 50_000;

export function explore(world: World, limits: Limits): Exploration {
  let space: StateSpace;
  try {
    space = new StateSpace(world);
  } catch (error) {
    if (!(error instanceof ViolationError)) throw error;
    // The model's setup steps (its prelude) violated an invariant before the search began.
    const counterexample = { initialStates: [], steps: [], end: error.message };
    return {
      world,
      verdict: { kind: 'violation', rule: error.rule, counterexample },
      stats: emptyStats,
    };
  }
  return new Explorer(space, limits).run();
}

const emptyStats: ExplorationStats = {
  states: 0,
  transitions: 0,
  depth: 0,
  cuts: 0,
  nodeStates: 0,
  coreSteps: 0,
};

class Explorer {
  readonly #space: StateSpace;
  readonly #limits: Limits;
  readonly #states = new StateSet();
  #transitions = 0;
  #cuts = 0;
  #depth = 0;

  constructor(space: StateSpace, limits: Limits) {
    this.#space = space;
    this.#limits = limits;
  }

  run(): Exploration {
    const { world } = this.#space;
    this.#states.add(this.#space.representative(this.#space.initial), -1);
    let layerEnd = 1;
    for (let index = 0; index < this.#states.size; index++) {
      if (index === layerEnd) {
        this.#depth++;
        layerEnd = this.#states.size;
      }
      const verdict = this.#expand(index);
      if (verdict !== null) return { world, verdict, stats: this.#stats() };
      if (this.#states.size >= this.#limits.maxStates) {
        return { world, verdict: { kind: 'bounded' }, stats: this.#stats() };
      }
      if (index % statesPerReport === statesPerReport - 1) {
        this.#limits.onProgress?.(this.#stats());
      }
    }
    return { world, verdict: { kind: 'complete' }, stats: this.#stats() };
  }

  #expand(index: number): Verdict | null {
    const space = this.#space;
    const row = this.#states.rowOf(index);
    for (const action of space.actionsOf(row)) {
      this.#transitions++;
      const step = space.apply(row, action);
      if (step.kind === 'cut') this.#cuts++;
      else if (step.kind === 'to') this.#states.add(space.representative(step.row), index);
      else {
        const path = this.#pathTo(index);
        const counterexample = describeCounterexample(space, path, step.rule);
        return { kind: 'violation', rule: step.rule, counterexample };
      }
    }
    return null;
  }

  /**
   * Reconstructs the actions that lead to a state. Symmetry reduction may have renamed the nodes in stored states, so
   * the path is replayed from the initial state to keep the names consistent.
   */
  #pathTo(index: number): readonly Action[] {
    const rows: Row[] = [];
    for (let at = index; at > 0; at = this.#states.parentOf(at)) {
      rows.unshift(this.#states.rowOf(at));
    }
    const actions: Action[] = [];
    let row = this.#space.initial;
    for (const target of rows) {
      for (const action of this.#space.actionsOf(row)) {
        const step = this.#space.apply(row, action);
        if (step.kind !== 'to' || !isSame(this.#space.representative(step.row), target)) continue;
        actions.push(action);
        row = step.row;
        break;
      }
    }
    return actions;
  }

  #stats(): ExplorationStats {
    const { nodeStates, steps } = this.#space.automaton.size;
    return {
      states: this.#states.size,
      transitions: this.#transitions,
      depth: this.#depth,
      cuts: this.#cuts,
      nodeStates,
      coreSteps: steps,
    };
  }
}

function isSame(x: Row, y: Row): boolean {
  return x.length === y.length && x.every((value, i) => value === y[i]);
}
