/** Describes the events in a cluster as sentences. */

import type { NodeSample, SamplesByNode } from '../../samples/sample.ts';
import { formatCount } from '../format.ts';
import type { Fault } from '../timeline.ts';

/** Maps the text of each link in the event list to a section anchor in the Raft guide (guide.ts). */
export const guideAnchors = {
  elections: 'an-election',
  terms: 'terms-are-raft-s-clock',
  partitions: 'three-rules-against-disruption',
  'check-quorum': 'pre-vote-leader-stickiness-and-check-quorum',
  timeouts: 'how-long-to-wait-for-a-leader',
  'log repair': 'the-consistency-check',
  snapshots: 'sending-a-snapshot',
  durability: 'three-promises',
  relaying: 'relaying-is-not-part-of-raft',
  'election safety': 'why-a-term-has-only-one-leader',
  'log matching': 'the-log-matching-property',
  commitment: 'the-rule',
  'leader completeness': 'an-argument-with-a-hole',
  reads: 'what-a-read-must-see',
} as const;

export interface ClusterEvent {
  /** The time since the start of the run. */
  readonly atMs: number;
  readonly text: string;
  readonly lesson: keyof typeof guideAnchors;
  /** The trace lines that prove a safety violation. Present only if this event reports a violation. */
  readonly evidence?: readonly string[];
}

/** Describes the events of all nodes in chronological order. */
export function eventsOf(samples: SamplesByNode, zeroMs: number): ClusterEvent[] {
  return [...samples.values()]
    .flatMap((nodeSamples) => [...eventsOfNode(nodeSamples)])
    .map((event) => ({ ...event, atMs: event.atMs - zeroMs }))
    .sort((a, b) => a.atMs - b.atMs);
}

function* eventsOfNode(samples: readonly NodeSample[]): Generator<ClusterEvent> {
  let before: NodeSample | null = null;
  /** When the node lost its leader. Null if the node has a leader, or if the samples do not show that time. */
  let leaderlessSinceMs: number | null = null;
  for (const sample of samples) {
    const { atMs, reason, leader, silentMs = 0 } = sample;
    const described = describeSample(sample, before, leaderlessSinceMs);
    if (described !== null) yield { atMs, ...described };
    if (leader !== null) leaderlessSinceMs = null;
    else if (reason === 'started' || before?.leader) leaderlessSinceMs = atMs - silentMs;
    before = sample;
  }
}

function describeSample(
  sample: NodeSample,
  before: NodeSample | null,
  leaderlessSinceMs: number | null,
): Omit<ClusterEvent, 'atMs'> | null {
  const { node, term, reason, replaced, restoredIndex, lastIndex, commitIndex } = sample;
  if (replaced !== undefined) {
    const [, first, last] = replaced;
    const verb = first === last ? 'was' : 'were';
    const text = `${uncommitted(last - first + 1)} of ${node} ${verb} replaced, from index ${formatCount(first)}.`;
    return { text, lesson: 'log repair' };
  }
  if (restoredIndex !== undefined) {
    const text = `The leader’s snapshot up to index ${formatCount(restoredIndex)} replaced the log of ${node}.`;
    return { text, lesson: 'snapshots' };
  }
  switch (reason) {
    case 'electionWon': {
      const waitedMs = leaderlessSinceMs === null ? null : sample.atMs - leaderlessSinceMs;
      const after = waitedMs === null ? '' : `, after ${formatCount(waitedMs)} ms without a leader`;
      return { text: `${node} was elected in term ${term}${after}.`, lesson: 'elections' };
    }
    case 'quorumLost': {
      const open = lastIndex > commitIndex ? ` with ${uncommitted(lastIndex - commitIndex)}` : '';
      return {
        text: `${node} lost its majority, and stepped down${open}.`,
        lesson: 'check-quorum',
      };
    }
    case 'higherTerm': {
      if (before?.role !== 'leader') return null;
      const text = `${node} still led term ${before.term}, learned of term ${term}, and stepped down.`;
      return { text, lesson: 'terms' };
    }
    case 'started': {
      if (before === null) return null;
      const text = `${node} restarted in term ${term}, with its log up to index ${formatCount(lastIndex)}.`;
      return { text, lesson: 'durability' };
    }
    case 'halted':
      return {
        text: `${node} stopped permanently. See its stderr for the reason.`,
        lesson: 'durability',
      };
    default:
      return null;
  }
}

function uncommitted(entries: number): string {
  return `${formatCount(entries)} uncommitted ${entries === 1 ? 'entry' : 'entries'}`;
}

/** Adds the starts and ends of faults to an event list. A fault that lasts until `endMs` gets no end event. */
export function withFaults(
  events: readonly ClusterEvent[],
  faults: readonly Fault[],
  endMs: number,
): ClusterEvent[] {
  const partitions = faults.filter((it) => it.kind === 'partition' && it.fromMs < it.toMs);
  const described = faults.flatMap(({ kind, fromMs, toMs, text }): ClusterEvent[] => {
    if (kind === 'kill')
      return [{ atMs: fromMs, text: `Went down: ${text}.`, lesson: 'durability' }];
    if (kind === 'pause') {
      const start: ClusterEvent = { atMs: fromMs, text: `Paused: ${text}.`, lesson: 'timeouts' };
      if (faults.some((it) => it.kind === 'kill' && it.fromMs === toMs && it.text === text))
        return [start];
      return [start, { atMs: toMs, text: `The pause ended: ${text}.`, lesson: 'terms' }];
    }
    if (kind !== 'partition') return [];
    const verb = partitions.some((it) => it.toMs === fromMs)
      ? 'The partition changed'
      : 'A partition began';
    const start: ClusterEvent = { atMs: fromMs, text: `${verb}: ${text}.`, lesson: 'partitions' };
    if (partitions.some((it) => it.fromMs === toMs)) return [start];
    return [start, { atMs: toMs, text: 'The partition ended.', lesson: 'partitions' }];
  });
  return [...described.filter(({ atMs }) => atMs < endMs), ...events].sort(
    (a, b) => a.atMs - b.atMs,
  );
}
