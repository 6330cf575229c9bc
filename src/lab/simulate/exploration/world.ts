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

/** The kinds of events that have a budget: a limit on how often they may occur along one path, across all nodes. */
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
  /** The term of each entry in the node's log, starting at index 1. */
  readonly log: readonly number[];
}

/** A setup step that runs before the search, so that the search starts from an interesting state. */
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
  /** One sentence that describes what this model tests. */
  readonly description: string;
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
  /**
   * The nodes that may time out. Likewise, `mayCrash` lists those that may crash, and `mayRead` those that may receive
   * read requests.
   */
  readonly mayTimeOut: readonly NodeId[];
  readonly mayCrash: readonly NodeId[];
  readonly mayRead: readonly NodeId[];
  readonly transferTargets: readonly NodeId[];
  readonly changes: readonly VotersAndLearners[];
  /** States with more messages in flight than this are pruned. */
  readonly maxInFlight: number;
}

/**
 * Raft settings for small models. A heartbeat is sent on every tick. The election timeout range is so narrow that the
 * timeout cannot adapt. Appends carry few entries, so that even a short log needs several messages.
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

/** The options that define a cluster model. `worldOf` fills in defaults for the optional fields. */
export type WorldOptions = Partial<
  Omit<World, 'name' | 'description' | 'nodes' | 'voters' | 'budgets' | 'settings'>
> & {
  readonly name: string;
  readonly description: string;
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
