/** Derives what the cluster's page and the report show from the samples of all nodes. */

import type { NodeSample, NodeState, SamplesByNode } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';
import { type Graphs, graphsOf } from './graphs.ts';
import { type LinkStates, linksOf } from './links.ts';
import { type Sentence, storyOf } from './story.ts';

/** A state from a node's sample, or one that was inferred from its messages and may be partly unknown. */
export interface ShownState extends Omit<NodeState, 'role'> {
  readonly role: NodeState['role'] | 'unknown';
  readonly isLogUnknown?: true;
}

/** Plain data. Times are milliseconds since the start of the run. */
export interface ClusterHistory {
  readonly nodes: readonly string[];
  /** The states of each node, oldest first. */
  readonly states: readonly (readonly ShownState[])[];
  readonly links: readonly LinkStates[];
  readonly story: readonly Sentence[];
  readonly graphs: Graphs;
  /** Where the states come from and what is missing, if they are not from samples. */
  readonly note?: string;
}

/** A long run keeps about this many regular states, of all nodes together. */
const statesMax = 20_000;

/**
 * @param zeroMs the start of the run, in milliseconds since 1970
 * @param shown the part of the run to describe
 */
export function clusterHistory(all: SamplesByNode, zeroMs: number, shown: Span): ClusterHistory {
  const samples = new Map(
    [...all].map(([node, own]) => [node, own.filter(({ atMs }) => atMs - zeroMs <= shown.toMs)]),
  );
  return {
    nodes: [...samples.keys()],
    states: downsample([...samples.values()].map((own) => own.map((it) => stateOf(it, zeroMs)))),
    links: linksOf(all, zeroMs, shown),
    story: storyOf(samples, zeroMs),
    graphs: graphsOf(all, zeroMs, shown),
  };
}

/** Thins out the states of a long run. Keeps each node's last state, and all changes besides the growth of its log. */
export function downsample(states: ClusterHistory['states']): ClusterHistory['states'] {
  const stride = Math.ceil(states.reduce((sum, { length }) => sum + length, 0) / statesMax);
  return states.map((own) =>
    own.filter(({ role, term, leader, replaced }, position) => {
      const before = own[position - 1];
      const isChange = role !== before?.role || term !== before.term || leader !== before.leader;
      return (
        isChange || replaced !== undefined || position % stride === 0 || position === own.length - 1
      );
    }),
  );
}

export function stateOf(sample: NodeSample, zeroMs: number): NodeState {
  const { role, term, leader, lastIndex, commitIndex, log, replaced } = sample;
  const state = { atMs: sample.atMs - zeroMs, role, term, leader, lastIndex, commitIndex, log };
  return replaced === undefined ? state : { replaced, ...state };
}
