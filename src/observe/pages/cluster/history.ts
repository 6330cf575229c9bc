/** Builds the cluster history from all nodes' metric samples, for the live cluster page and the HTML report. */

import type { NodeSample, NodeState, SamplesByNode } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';
import { type ClusterEvent, eventsOf } from './events.ts';
import { type Graphs, graphsOf } from './graphs.ts';
import { type LinkStates, linksOf } from './links.ts';

/** A node's Raft state for display. It is either sampled, or inferred from messages and then may be partly unknown. */
export interface ShownState extends Omit<NodeState, 'role'> {
  readonly role: NodeState['role'] | 'unknown';
  readonly isLogUnknown?: true;
}

/** The nodes' states, links, events and metrics over time, as plain data. Times are milliseconds into the run. */
export interface ClusterHistory {
  readonly nodes: readonly string[];
  /** The states of each node, oldest first. */
  readonly states: readonly (readonly ShownState[])[];
  readonly links: readonly LinkStates[];
  readonly story: readonly ClusterEvent[];
  readonly graphs: Graphs;
  /** If the node states were not sampled, a note for the user that says how they were obtained and what is missing. */
  readonly note?: string;
}

/** Long runs are downsampled to about this many node states in total, not counting role changes. */
const statesMax = 20_000;

/**
 * Builds the cluster history from the nodes' metric samples.
 *
 * @param zeroMs the start of the run, in milliseconds since 1970
 * @param shown the part of the run to describe
 */
export function clusterHistory(all: SamplesByNode, zeroMs: number, shown: Span): ClusterHistory {
  const samples = new Map(
    [...all].map(([node, nodeItems]) => [
      node,
      nodeItems.filter(({ atMs }) => atMs - zeroMs <= shown.toMs),
    ]),
  );
  return {
    nodes: [...samples.keys()],
    states: downsample(
      [...samples.values()].map((nodeItems) => nodeItems.map((it) => stateOf(it, zeroMs))),
    ),
    links: linksOf(all, zeroMs, shown),
    story: eventsOf(samples, zeroMs),
    graphs: graphsOf(all, zeroMs, shown),
  };
}

/**
 * Downsamples the node states of a long run. Always keeps each node's last state, and every state in which the role,
 * term or leader changed or log entries were overwritten.
 */
export function downsample(states: ClusterHistory['states']): ClusterHistory['states'] {
  const stride = Math.ceil(states.reduce((sum, { length }) => sum + length, 0) / statesMax);
  return states.map((nodeItems) =>
    nodeItems.filter(({ role, term, leader, replaced }, position) => {
      const before = nodeItems[position - 1];
      const isChange = role !== before?.role || term !== before.term || leader !== before.leader;
      return (
        isChange ||
        replaced !== undefined ||
        position % stride === 0 ||
        position === nodeItems.length - 1
      );
    }),
  );
}

export function stateOf(sample: NodeSample, zeroMs: number): NodeState {
  const { role, term, leader, lastIndex, commitIndex, log, replaced } = sample;
  const state = { atMs: sample.atMs - zeroMs, role, term, leader, lastIndex, commitIndex, log };
  return replaced === undefined ? state : { replaced, ...state };
}
