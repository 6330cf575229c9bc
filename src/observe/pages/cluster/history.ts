/** Derives what the cluster's page and the report show from the samples of all nodes. */

import type { NodeSample, NodeState, SamplesByNode } from '../../samples/sample.ts';
import type { Span } from '../timeline.ts';
import { type Graphs, graphsOf } from './graphs.ts';
import { type LinkStates, linksOf } from './links.ts';
import { type Sentence, storyOf } from './story.ts';

/** Plain data. Times are milliseconds since the start of the run. */
export interface ClusterHistory {
  readonly nodes: readonly string[];
  /** The states of each node, oldest first. */
  readonly states: readonly (readonly NodeState[])[];
  readonly links: readonly LinkStates[];
  readonly story: readonly Sentence[];
  readonly graphs: Graphs;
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
  const count = [...samples.values()].reduce((sum, { length }) => sum + length, 0);
  const stride = Math.ceil(count / statesMax);
  return {
    nodes: [...samples.keys()],
    states: [...samples.values()].map((own) =>
      own
        .filter(({ reason, replaced }, position) => reason ?? replaced ?? position % stride === 0)
        .map((sample) => stateOf(sample, zeroMs)),
    ),
    links: linksOf(all, zeroMs, shown),
    story: storyOf(samples, zeroMs),
    graphs: graphsOf(all, zeroMs, shown),
  };
}

function stateOf(sample: NodeSample, zeroMs: number): NodeState {
  const { role, term, leader, lastIndex, commitIndex, log, replaced } = sample;
  const state = { atMs: sample.atMs - zeroMs, role, term, leader, lastIndex, commitIndex, log };
  return replaced === undefined ? state : { replaced, ...state };
}
