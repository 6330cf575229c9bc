/**
 * A memoized transition table for nodes. Node states and messages are interned as numbers. Each transition runs in the
 * core once, and is then looked up.
 */

import type { Membership, NodeId } from '../../../raft/index.ts';
import { canonicalize, Interner, type Renaming } from './canonical.ts';
import { lastIndexOnDisk } from './disk.ts';
import { type LogSummary, summarizeLog } from './entry-key.ts';
import type { LocalInput, ModelMessage } from './local-input.ts';
import { type NodeEvent, type NodeState, serializeNodeState, stepNode } from './node.ts';
import type { World } from './world.ts';

/** The parts of a node's state that are needed to check the invariants and to list the possible next actions. */
export interface NodeSummary {
  readonly id: NodeId;
  readonly role: NodeState['core']['role']['kind'];
  readonly term: number;
  readonly votedFor: NodeId | null;
  readonly commitIndex: number;
  readonly log: LogSummary;
  readonly membership: Membership;
  readonly disk: LogSummary;
  readonly diskEnd: number;
  readonly diskTerm: number;
  readonly diskVote: NodeId | null;
  readonly snapshotIndex: number;
  readonly writesInFlight: number;
  readonly isTransferring: boolean;
  readonly isTakingSnapshot: boolean;
  /** An interned ID, which is the same for two `NodeSummary` if and only if all their other fields are equal. */
  readonly number: number;
}

export type LocalStep =
  | {
      readonly kind: 'done';
      readonly node: number;
      /** The interned numbers of the sent messages. */
      readonly sent: readonly number[];
      readonly events: readonly NodeEvent[];
    }
  | { readonly kind: 'broken'; readonly rule: string; readonly detail: string };

/** The maximum number of distinct inputs. The key of a cached transition is `node * inputLimit + input`. */
const inputLimit = 2 ** 24;

export class Automaton {
  readonly #world: World;
  readonly #renamings: readonly Renaming[];
  readonly #nodeStates = new Interner();
  readonly #inputs = new Interner();
  readonly #receivers: (NodeId | undefined)[] = [];
  readonly #summaries: (NodeSummary | undefined)[] = [];
  readonly #summaryNumbers = new Interner();
  readonly #steps = new Map<number, LocalStep>();
  readonly #renamedNodeStates: number[][];
  readonly #renamedInputs: number[][];

  /** @param renamings permutations of node names under which states count as equal */
  constructor(world: World, renamings: readonly Renaming[]) {
    this.#world = world;
    this.#renamings = renamings;
    this.#renamedNodeStates = renamings.map(() => []);
    this.#renamedInputs = renamings.map(() => []);
  }

  /** The number of distinct node states (`nodeStates`) and of cached transitions (`steps`). */
  get size(): { readonly nodeStates: number; readonly steps: number } {
    return { nodeStates: this.#nodeStates.size, steps: this.#steps.size };
  }

  add(nodeState: NodeState): number {
    return this.#nodeStates.numberOf(serializeNodeState(nodeState));
  }

  addInput(input: LocalInput): number {
    const number = this.#inputs.numberOf(JSON.stringify(input));
    if (number >= inputLimit) throw new RangeError(`too many distinct inputs (max ${inputLimit})`);
    return number;
  }

  nodeStateOf(node: number): NodeState {
    return JSON.parse(this.#nodeStates.textOf(node)) as NodeState;
  }

  inputOf(input: number): LocalInput {
    return JSON.parse(this.#inputs.textOf(input)) as LocalInput;
  }

  messageOf(input: number): ModelMessage {
    const arrival = this.inputOf(input);
    if (arrival.kind !== 'receive') throw new TypeError('the input is not a message');
    return arrival.message;
  }

  receiverOf(message: number): NodeId {
    let receiver = this.#receivers[message];
    if (receiver === undefined) {
      receiver = this.messageOf(message).to;
      this.#receivers[message] = receiver;
    }
    return receiver;
  }

  summaryOf(node: number): NodeSummary {
    let summary = this.#summaries[node];
    if (summary === undefined) {
      const fields = summarizeNode(this.nodeStateOf(node));
      summary = { ...fields, number: this.#summaryNumbers.numberOf(JSON.stringify(fields)) };
      this.#summaries[node] = summary;
    }
    return summary;
  }

  step(node: number, input: number): LocalStep {
    const key = node * inputLimit + input;
    let step = this.#steps.get(key);
    if (step === undefined) {
      step = this.#execute(node, input);
      this.#steps.set(key, step);
    }
    return step;
  }

  #execute(node: number, input: number): LocalStep {
    try {
      const { nodeState, sent, events } = stepNode(
        this.#world,
        this.nodeStateOf(node),
        this.inputOf(input),
      );
      return {
        kind: 'done',
        node: this.add(nodeState),
        sent: sent.map((message) => this.addInput({ kind: 'receive', message })),
        events,
      };
    } catch (error) {
      const { message, rule } = error as Error & { readonly rule?: string };
      return { kind: 'broken', rule: rule ?? 'the assertions of the core hold', detail: message };
    }
  }

  /** The same node state with the node names permuted. */
  renamed(node: number, renaming: number): number {
    return renamedNumber(
      this.#renamedNodeStates,
      this.#nodeStates,
      this.#renamings,
      node,
      renaming,
    );
  }

  renamedInput(input: number, renaming: number): number {
    return renamedNumber(this.#renamedInputs, this.#inputs, this.#renamings, input, renaming);
  }
}

function renamedNumber(
  tables: readonly number[][],
  interner: Interner,
  renamings: readonly Renaming[],
  number: number,
  renaming: number,
): number {
  const table = tables[renaming];
  const map = renamings[renaming];
  if (table === undefined || map === undefined)
    throw new RangeError('unknown permutation of node IDs');
  let renamed = table[number];
  if (renamed === undefined) {
    const value = canonicalize(JSON.parse(interner.textOf(number)), map);
    renamed = interner.numberOf(JSON.stringify(value));
    table[number] = renamed;
  }
  return renamed;
}

function summarizeNode({ core, disk, writes }: NodeState): Omit<NodeSummary, 'number'> {
  const { id, role, currentTerm, commitIndex, log, memberships } = core;
  const inEffect = memberships.at(-1)?.membership;
  return {
    id,
    role: role.kind,
    term: currentTerm,
    votedFor: core.votedFor,
    commitIndex,
    log: summarizeLog(log.baseIndex, log.entries),
    membership: canonicalize(inEffect, null) as Membership,
    disk: summarizeLog((disk.entries[0]?.index ?? 1) - 1, disk.entries),
    diskEnd: lastIndexOnDisk(disk),
    diskTerm: disk.hardState.currentTerm,
    diskVote: disk.hardState.votedFor,
    snapshotIndex: disk.snapshot?.index ?? 0,
    writesInFlight: writes.length,
    isTransferring: role.kind === 'leader' && role.transfer !== null,
    isTakingSnapshot: core.snapshots.taking !== null,
  };
}
