/**
 * A memoized transition table for nodes. Node states and messages are interned as numbers. Each transition runs in the
 * core once, and is then looked up.
 */

import type { Membership, NodeId } from '../../../raft/index.ts';
import { canonical, Interner, type Renaming } from './canonical.ts';
import { lastOnDisk } from './disk.ts';
import { type LogFacts, logFacts } from './entry-key.ts';
import type { LocalInput, SmallMessage } from './local-input.ts';
import { type NodeEvent, type NodeMemory, stepNode, textOf } from './node.ts';
import type { World } from './world.ts';

/** The parts of a node's state that are needed to check the invariants and to list the possible next actions. */
export interface NodeFacts {
  readonly id: NodeId;
  readonly role: NodeMemory['core']['role']['kind'];
  readonly term: number;
  readonly votedFor: NodeId | null;
  readonly commitIndex: number;
  readonly log: LogFacts;
  readonly membership: Membership;
  readonly disk: LogFacts;
  readonly diskEnd: number;
  readonly diskTerm: number;
  readonly diskVote: NodeId | null;
  readonly snapshotIndex: number;
  readonly writesInFlight: number;
  readonly isTransferring: boolean;
  readonly isTakingSnapshot: boolean;
  /** An interned ID, which is the same for two `NodeFacts` if and only if all their other fields are equal. */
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
  readonly #facts: (NodeFacts | undefined)[] = [];
  readonly #factNumbers = new Interner();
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
  get size(): { readonly memories: number; readonly steps: number } {
    return { memories: this.#nodeStates.size, steps: this.#steps.size };
  }

  add(memory: NodeMemory): number {
    return this.#nodeStates.numberOf(textOf(memory));
  }

  addInput(input: LocalInput): number {
    const number = this.#inputs.numberOf(JSON.stringify(input));
    if (number >= inputLimit) throw new RangeError(`too many distinct inputs (max ${inputLimit})`);
    return number;
  }

  memoryOf(node: number): NodeMemory {
    return JSON.parse(this.#nodeStates.textOf(node)) as NodeMemory;
  }

  inputOf(input: number): LocalInput {
    return JSON.parse(this.#inputs.textOf(input)) as LocalInput;
  }

  messageOf(input: number): SmallMessage {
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

  factsOf(node: number): NodeFacts {
    let facts = this.#facts[node];
    if (facts === undefined) {
      const gathered = gatherFacts(this.memoryOf(node));
      facts = { ...gathered, number: this.#factNumbers.numberOf(JSON.stringify(gathered)) };
      this.#facts[node] = facts;
    }
    return facts;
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
      const { memory, sent, events } = stepNode(
        this.#world,
        this.memoryOf(node),
        this.inputOf(input),
      );
      return {
        kind: 'done',
        node: this.add(memory),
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
  numbering: Interner,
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
    const value = canonical(JSON.parse(numbering.textOf(number)), map);
    renamed = numbering.numberOf(JSON.stringify(value));
    table[number] = renamed;
  }
  return renamed;
}

function gatherFacts({ core, disk, writes }: NodeMemory): Omit<NodeFacts, 'number'> {
  const { id, role, currentTerm, commitIndex, log, memberships } = core;
  const inEffect = memberships.at(-1)?.membership;
  return {
    id,
    role: role.kind,
    term: currentTerm,
    votedFor: core.votedFor,
    commitIndex,
    log: logFacts(log.baseIndex, log.entries),
    membership: canonical(inEffect, null) as Membership,
    disk: logFacts((disk.entries[0]?.index ?? 1) - 1, disk.entries),
    diskEnd: lastOnDisk(disk),
    diskTerm: disk.hardState.currentTerm,
    diskVote: disk.hardState.votedFor,
    snapshotIndex: disk.snapshot?.index ?? 0,
    writesInFlight: writes.length,
    isTransferring: role.kind === 'leader' && role.transfer !== null,
    isTakingSnapshot: core.snapshots.taking !== null,
  };
}
