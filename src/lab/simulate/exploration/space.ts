/**
 * The state space of a cluster model: its states and the transitions between them.
 *
 * A state is encoded as a row of numbers: each node's state, the history, the remaining event budgets, and the messages
 * in flight as a sorted multiset. `Automaton` decodes the numbers of node states and messages.
 */

import type { Membership, NodeId } from '../../../raft/index.ts';
import { Automaton, type NodeSummary } from './automaton.ts';
import { canonicalize, Interner, renamingsOf } from './canonical.ts';
import { ViolationError } from './durability-checks.ts';
import type { LocalAction, LocalInput } from './local-input.ts';
import { startNode } from './node.ts';
import { advanceHistory, emptyHistory, type History } from './rules.ts';
import {
  type BudgetName,
  budgetNames,
  firstRequests,
  type PreludeStep,
  type World,
} from './world.ts';

export type Row = readonly number[];

/** A possible next step: an input of one node. */
export interface Action {
  /** The index of the node that receives the input. */
  readonly nodeIndex: number;
  readonly input: number;
  readonly kind: LocalInput['kind'];
  readonly budget: BudgetName | null;
  /** The request id of a read, or null. */
  readonly readRequest: number | null;
}

export type Step =
  | { readonly kind: 'to'; readonly row: Row }
  /** The step is pruned, because it would exceed the model's limit on messages in flight. */
  | { readonly kind: 'cut' }
  | { readonly kind: 'broken'; readonly rule: string; readonly detail: string };

/** The remaining count (budget) of each kind of event is packed into this many bits of one integer. */
const budgetBits = 3;
const budgetMask = (1 << budgetBits) - 1;

export class StateSpace {
  readonly world: World;
  readonly automaton: Automaton;
  readonly initial: Row;
  readonly #ids: readonly NodeId[];
  readonly #histories = new Interner();
  readonly #historyValues: History[] = [];
  readonly #renamedHistories: number[][];
  readonly #renamings: ReturnType<typeof renamingsOf>;
  /** The indexes of the node name permutations under which the model is symmetric, excluding the identity. */
  readonly symmetries: readonly number[];
  /** `#positionUnder[r][i]` is the index of the node that permutation `r` renames to the name of node `i`. */
  readonly #positionUnder: readonly (readonly number[])[];
  readonly #historySteps = new Map<string, number>();
  readonly #initialMembership: Membership;

  constructor(world: World) {
    this.world = world;
    this.#ids = world.nodes.map(({ id }) => id);
    this.#renamings = renamingsOf(this.#ids);
    this.#renamedHistories = this.#renamings.map(() => []);
    this.#positionUnder = this.#renamings.map((map) =>
      this.#ids.map((name) => this.#ids.findIndex((id) => map.get(id) === name)),
    );
    this.automaton = new Automaton(world, this.#renamings);
    const { voters, learners } = world;
    this.#initialMembership = canonicalize({ voters, outgoing: [], learners }, null) as Membership;
    this.initial = this.#createInitialState();
    this.symmetries = this.#findSymmetries();
  }

  #createInitialState(): Row {
    const { world } = this;
    const nodes = world.nodes.map((start) => this.automaton.add(startNode(world, start)));
    const budgets = budgetNames.reduce((sum, name, i) => {
      if (world.budgets[name] > budgetMask)
        throw new RangeError(`the budget for ${name} must be at most ${budgetMask}`);
      return sum + (world.budgets[name] << (i * budgetBits));
    }, 0);
    let row: Row = [...nodes, this.#numberOfHistory(emptyHistory), budgets];
    for (const step of world.prelude) {
      if (step.kind === 'lose') row = row.slice(0, this.#ids.length + 2);
      if (step.kind === 'act')
        row = this.#applyOrThrow(row, this.#unbudgetedAction(step.node, step.action));
      if (step.kind === 'settle') row = this.#settle(row, step);
    }
    return row;
  }

  #unbudgetedAction(node: NodeId, action: LocalAction): Action {
    const input = this.automaton.addInput(action);
    const nodeIndex = this.#ids.indexOf(node);
    return { nodeIndex, input, kind: action.kind, budget: null, readRequest: null };
  }

  #applyOrThrow(row: Row, action: Action): Row {
    const step = this.apply(row, action);
    if (step.kind === 'to') return step.row;
    if (step.kind === 'broken') throw new ViolationError(step.rule, step.detail);
    throw new Error(
      `the setup steps of model ${this.world.name} leave more messages in flight than maxInFlight`,
    );
  }

  #settle(row: Row, { among, only }: Extract<PreludeStep, { kind: 'settle' }>): Row {
    let settled = row;
    for (;;) {
      const next = this.actionsOf(settled).find(({ kind, nodeIndex, input }) => {
        const id = this.#ids[nodeIndex];
        if (id === undefined || !among.includes(id)) return false;
        if (kind !== 'receive') return kind === 'sync' || kind === 'saveSnapshot';
        const message = this.automaton.messageOf(input);
        return among.includes(message.from) && (only?.includes(message.kind) ?? true);
      });
      if (next === undefined) return settled;
      settled = this.#applyOrThrow(settled, next);
    }
  }

  #findSymmetries(): readonly number[] {
    const { mayTimeOut, mayCrash, mayRead, slowDisks, transferTargets, voters, learners } =
      this.world;
    const groups = [mayTimeOut, mayCrash, mayRead, slowDisks, transferTargets, voters, learners];
    const changes = JSON.stringify(canonicalize(this.world.changes, null));
    return this.#renamings.flatMap((map, renaming) => {
      const isSymmetry =
        renaming > 0 &&
        groups.every((ids) => ids.every((id) => ids.includes(map.get(id) as NodeId))) &&
        JSON.stringify(canonicalize(this.world.changes, map)) === changes &&
        this.#renamed(this.initial, renaming).every((n, i) => n === this.initial[i]);
      return isSymmetry ? [renaming] : [];
    });
  }

  summariesOf(row: Row): NodeSummary[] {
    return this.#ids.map((_, nodeIndex) => this.automaton.summaryOf(row[nodeIndex] ?? 0));
  }

  historyOf(row: Row): History {
    const history = this.#historyValues[row[this.#ids.length] ?? 0];
    if (history === undefined) throw new RangeError('the state refers to an unknown history');
    return history;
  }

  /** All possible next steps. */
  actionsOf(row: Row): Action[] {
    const actions: Action[] = [];
    const remaining = this.#budgetsOf(row);
    let previous = -1;
    for (let i = this.#ids.length + 2; i < row.length; i++) {
      const input = row[i] ?? 0;
      if (input === previous) continue;
      previous = input;
      const nodeIndex = this.#ids.indexOf(this.automaton.receiverOf(input));
      actions.push({ nodeIndex, input, kind: 'receive', budget: null, readRequest: null });
      if (remaining('duplicates') === 0) continue;
      actions.push({ nodeIndex, input, kind: 'receive', budget: 'duplicates', readRequest: null });
    }
    this.#ids.forEach((id, nodeIndex) => {
      const summary = this.automaton.summaryOf(row[nodeIndex] ?? 0);
      const add = (
        action: LocalAction,
        budget: BudgetName | null,
        readRequest: number | null = null,
      ) => {
        if (budget !== null && remaining(budget) === 0) return;
        const input = this.automaton.addInput(action);
        actions.push({ nodeIndex, input, kind: action.kind, budget, readRequest });
      };
      const next = (name: keyof typeof firstRequests): number =>
        firstRequests[name] + this.world.budgets[name] - remaining(name);
      this.#addActionsOf(id, summary, add, next);
    });
    return actions;
  }

  #addActionsOf(
    id: NodeId,
    summary: NodeSummary,
    add: (action: LocalAction, budget: BudgetName | null, readRequest?: number) => void,
    next: (name: keyof typeof firstRequests) => number,
  ): void {
    const { world } = this;
    const { role, writesInFlight, isTransferring, isTakingSnapshot } = summary;
    if (writesInFlight > 0) add({ kind: 'sync' }, null);
    if (isTakingSnapshot) add({ kind: 'saveSnapshot' }, null);
    if (world.mayTimeOut.includes(id)) add({ kind: 'timeout' }, 'timeouts');
    if (world.mayCrash.includes(id)) add({ kind: 'crash' }, 'crashes');
    if (world.mayRead.includes(id) && (role === 'leader' || role === 'follower')) {
      const request = next('reads');
      add({ kind: 'read', request }, 'reads', request);
    }
    if (role !== 'leader') return;
    add({ kind: 'heartbeat' }, 'heartbeats');
    if (isTransferring) add({ kind: 'abandon' }, 'heartbeats');
    add({ kind: 'resend' }, 'resends');
    add({ kind: 'propose', request: next('proposals') }, 'proposals');
    for (const target of world.transferTargets) {
      if (target === id) continue;
      add({ kind: 'transfer', request: next('transfers'), target }, 'transfers');
    }
    for (const change of world.changes) {
      add({ kind: 'change', request: next('changes'), ...change }, 'changes');
    }
  }

  #budgetsOf(row: Row): (name: BudgetName) => number {
    const packed = row[this.#ids.length + 1] ?? 0;
    return (name) => (packed >> (budgetNames.indexOf(name) * budgetBits)) & budgetMask;
  }

  /** Applies an action and returns the next state, without the symmetry reduction of `representative`. */
  apply(row: Row, action: Action): Step {
    const { nodeIndex, input, kind, budget } = action;
    const count = this.#ids.length;
    const before = row[nodeIndex] ?? 0;
    const local = this.automaton.step(before, input);
    if (local.kind === 'broken') return local;
    const next = row.slice(0, count + 2);
    next[nodeIndex] = local.node;
    if (budget !== null) {
      next[count + 1] = (row[count + 1] ?? 0) - (1 << (budgetNames.indexOf(budget) * budgetBits));
    }
    const messages = row.slice(count + 2);
    if (kind === 'receive' && budget === null) messages.splice(messages.indexOf(input), 1);
    if (local.sent.length > 0) {
      messages.push(...local.sent);
      messages.sort((x, y) => x - y);
    }
    try {
      next[count] = this.#nextHistory(row, next, action, local.events);
    } catch (error) {
      if (!(error instanceof ViolationError)) throw error;
      return { kind: 'broken', rule: error.rule, detail: error.message };
    }
    // Check the limit last, because a step that is pruned may still violate an invariant.
    if (messages.length > this.world.maxInFlight) return { kind: 'cut' };
    for (const message of messages) next.push(message);
    return { kind: 'to', row: next };
  }

  #nextHistory(
    row: Row,
    next: readonly number[],
    { nodeIndex, kind, readRequest }: Action,
    events: Parameters<typeof advanceHistory>[1]['events'],
  ): number {
    const { automaton } = this;
    const history = row[this.#ids.length] ?? 0;
    const before = automaton.summaryOf(row[nodeIndex] ?? 0);
    const changed = automaton.summaryOf(next[nodeIndex] ?? 0);
    const isQuiet = events.length === 0 && readRequest === null && kind !== 'crash';
    if (isQuiet && before.number === changed.number) return history;
    const nodes = this.summariesOf(next);
    // After a quiet step, the new `History` depends only on the values in this key, so the result can be cached.
    const key = isQuiet
      ? `${history}/${nodeIndex}/${before.number}/${nodes.map((it) => it.number).join()}`
      : '';
    const known = isQuiet ? this.#historySteps.get(key) : undefined;
    if (known !== undefined) return known;
    const hasCrashed = kind === 'crash';
    const number = this.#numberOfHistory(
      advanceHistory(this.historyOf(row), {
        nodes,
        changed,
        before,
        events,
        readRequest,
        hasCrashed,
        initialMembership: this.#initialMembership,
      }),
    );
    if (isQuiet) this.#historySteps.set(key, number);
    return number;
  }

  #numberOfHistory(history: History): number {
    const number = this.#histories.numberOf(JSON.stringify(history));
    this.#historyValues[number] ??= history;
    return number;
  }

  /** Symmetry reduction: maps all states that differ only in node names to the same state. */
  representative(row: Row): Row {
    let smallest = row;
    for (const renaming of this.symmetries) {
      if (!this.#mayBeLess(row, renaming, smallest)) continue;
      const renamed = this.#renamed(row, renaming);
      if (isLess(renamed, smallest)) smallest = renamed;
    }
    return smallest;
  }

  /**
   * A quick test of whether the renamed state could sort before `smallest`. It compares only the node states, because
   * renaming the history and the messages is slower.
   */
  #mayBeLess(row: Row, renaming: number, smallest: Row): boolean {
    for (let nodeIndex = 0; nodeIndex < this.#ids.length; nodeIndex++) {
      const node = this.#renamedNode(row, renaming, nodeIndex);
      const other = smallest[nodeIndex] ?? 0;
      if (node !== other) return node < other;
    }
    return true;
  }

  #renamedNode(row: Row, renaming: number, nodeIndex: number): number {
    return this.automaton.renamed(
      row[this.#positionUnder[renaming]?.[nodeIndex] ?? 0] ?? 0,
      renaming,
    );
  }

  #renamed(row: Row, renaming: number): Row {
    const count = this.#ids.length;
    const renamed: number[] = [];
    for (let nodeIndex = 0; nodeIndex < count; nodeIndex++) {
      renamed.push(this.#renamedNode(row, renaming, nodeIndex));
    }
    renamed.push(this.#renamedHistory(row[count] ?? 0, renaming), row[count + 1] ?? 0);
    const messages: number[] = [];
    for (let i = count + 2; i < row.length; i++) {
      messages.push(this.automaton.renamedInput(row[i] ?? 0, renaming));
    }
    for (const message of messages.sort((x, y) => x - y)) renamed.push(message);
    return renamed;
  }

  #renamedHistory(history: number, renaming: number): number {
    const table = this.#renamedHistories[renaming];
    const map = this.#renamings[renaming];
    if (table === undefined || map === undefined)
      throw new RangeError('unknown permutation of node IDs');
    let renamed = table[history];
    if (renamed === undefined) {
      const value = canonicalize(JSON.parse(this.#histories.textOf(history)), map) as History;
      renamed = this.#numberOfHistory(value);
      table[history] = renamed;
    }
    return renamed;
  }
}

function isLess(x: Row, y: Row): boolean {
  for (let i = 0; i < x.length; i++) {
    const left = x[i] ?? 0;
    const right = y[i] ?? 0;
    if (left !== right) return left < right;
  }
  return false;
}
