/**
 * A world is a small model of a cluster: a few nodes, their initial state, and a budget for each kind of event.
 *
 * Messages have no budget: any message in flight may arrive next, and a message that never
 * arrives is lost. Everything else has a budget, so that a world is finite and can be explored
 * completely.
 */

import {
  asNodeId,
  defaultSettings,
  type MessageKind,
  type NodeId,
  type Settings,
} from '../../../raft/index.ts';
import type { LocalAction } from './local-input.ts';

/** Events with a budget: the total number of times that each may happen, on all nodes together. */
export const budgetNames = [
  'timeouts',
  'heartbeats',
  'resends',
  'proposals',
  'reads',
  'crashes',
  'duplicates',
  'transfers',
  'changes',
] as const;

export type BudgetName = (typeof budgetNames)[number];
export type Budgets = { readonly [Name in BudgetName]: number };

/** The first request id of each kind of request. */
export const firstRequests = { proposals: 1, reads: 101, transfers: 201, changes: 301 } as const;

export function isProposal(request: number): boolean {
  return request < firstRequests.reads;
}

/** The initial content of a node's disk. */
export interface NodeStart {
  readonly id: NodeId;
  readonly term: number;
  readonly votedFor: NodeId | null;
  /** The terms of the entries in its log, from index 1 on. */
  readonly log: readonly number[];
}

/** A step before the exploration, to start it in an interesting state. */
export type PreludeStep =
  | { readonly kind: 'act'; readonly node: NodeId; readonly action: LocalAction }
  /**
   * Delivers messages between these nodes and completes their writes, until nothing is left. With
   * `only`, it delivers only these kinds of messages.
   */
  | {
      readonly kind: 'settle';
      readonly among: readonly NodeId[];
      readonly only?: readonly MessageKind[];
    }
  /** All messages in flight are lost. */
  | { readonly kind: 'lose' };

export interface VotersAndLearners {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

export interface World {
  readonly name: string;
  /** The purpose of the world, in one sentence. */
  readonly aim: string;
  readonly nodes: readonly NodeStart[];
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly prelude: readonly PreludeStep[];
  readonly budgets: Budgets;
  readonly settings: Settings;
  /**
   * Writes of these nodes become durable one by one, in separate steps. On other nodes they are
   * durable at once.
   */
  readonly slowDisks: readonly NodeId[];
  /** Whether pre-votes are sent as messages or always granted; docs/testing/exploration.md says why. */
  readonly preVotes: 'asked' | 'granted';
  /** The nodes that may time out, crash, and get read requests. */
  readonly mayTimeOut: readonly NodeId[];
  readonly mayCrash: readonly NodeId[];
  readonly mayRead: readonly NodeId[];
  readonly transferTargets: readonly NodeId[];
  readonly changes: readonly VotersAndLearners[];
  /** States with more messages in flight than this are pruned. */
  readonly maxInFlight: number;
}

/**
 * One tick is one heartbeat. The range of the election timeout allows a single value, so it
 * cannot adapt. Appends are short, so that several messages are needed where a real cluster needs
 * one.
 */
export const smallSettings: Settings = {
  ...defaultSettings,
  electionTimeoutTicks: { min: 3, max: 6 },
  heartbeatTicks: 1,
  quietTicks: 0,
  maxAppendEntries: 2,
  maxInflightAppends: 2,
  maxSnapshotChunkBytes: 1,
};

const noBudgets: Budgets = {
  timeouts: 0,
  heartbeats: 0,
  resends: 0,
  proposals: 0,
  reads: 0,
  crashes: 0,
  duplicates: 0,
  transfers: 0,
  changes: 0,
};

/** The fields that a world must set; the others have defaults. */
export type WorldOptions = Partial<
  Omit<World, 'name' | 'aim' | 'nodes' | 'voters' | 'budgets' | 'settings'>
> & {
  readonly name: string;
  readonly aim: string;
  readonly ids: readonly NodeId[];
  readonly voters?: readonly NodeId[];
  readonly starts?: readonly NodeStart[];
  readonly budgets: Partial<Budgets>;
  readonly settings?: Partial<Settings>;
};

export function worldOf(options: WorldOptions): World {
  const { ids, starts, ...rest } = options;
  return {
    voters: ids,
    learners: [],
    prelude: [],
    slowDisks: [],
    preVotes: 'granted',
    mayTimeOut: ids,
    mayCrash: ids,
    mayRead: ids,
    transferTargets: [],
    changes: [],
    maxInFlight: 12,
    ...rest,
    nodes: starts ?? ids.map((id) => startOf(id)),
    budgets: { ...noBudgets, ...options.budgets },
    settings: { ...smallSettings, ...options.settings },
  };
}

export function startOf(id: NodeId, start: Partial<Omit<NodeStart, 'id'>> = {}): NodeStart {
  return { id, term: 0, votedFor: null, log: [], ...start };
}

export const a: NodeId = asNodeId('a');
export const b: NodeId = asNodeId('b');
export const c: NodeId = asNodeId('c');
