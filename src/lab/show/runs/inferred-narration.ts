/** Describes safety violations, and node state changes inferred from messages, for the cluster view's event list. */

import { escapeControls } from '../../../common/escape-controls.ts';
import type { ClusterEvent } from '../../../observe/pages/cluster/events.ts';
import type { ShownState } from '../../../observe/pages/cluster/history.ts';
import { formatCount } from '../../../observe/pages/format.ts';
import { describeEvent } from '../../check/wire/event-text.ts';
import { excerpt } from '../../check/wire/wire-line.ts';
import type { Violation } from '../../check/wire/wire-monitor.ts';
import { plural } from '../../model/counts.ts';

export const inferenceNote =
  'Inferred from the nodes’ messages: a change appears when the node next sends one, and a follower is assumed to store and commit what it acknowledges.';

export const shiftedIndexesNote =
  'This program’s log starts at index 0. Outside its quoted messages, indexes start at 1, as in the paper.';

export const noMessagesNote =
  'The nodes have sent each other no Raft message in an accepted format: see docs/testing/message-formats.md';

const maxEvidence = 6;

const lessonsByRule: { readonly [rule: string]: ClusterEvent['lesson'] } = {
  'no-second-vote': 'election safety',
  'election-safety': 'election safety',
  'term-never-falls': 'durability',
  'log-matching': 'log matching',
  'leader-completeness': 'leader completeness',
  'take-snapshot': 'snapshots',
  linearizability: 'reads',
  progress: 'timeouts',
  'followers-catch-up': 'log repair',
};

export function describeUnknownFormat(types: readonly string[]): string {
  const seen = types.map((type) => escapeControls(excerpt(type, 40))).join(', ');
  return `Roles, logs and Raft’s invariants are unknown, because the message types (${seen}) match no accepted format: see docs/testing/message-formats.md`;
}

export function describeElections(states: readonly ShownState[]): string {
  const countTerms = (...roles: readonly ShownState['role'][]): number =>
    new Set(states.filter(({ role }) => roles.includes(role)).map(({ term }) => term)).size;
  const [elections, won] = [countTerms('candidate', 'leader'), countTerms('leader')];
  if (won === 0) return `No leader was elected, in ${plural(elections, 'election')}.`;
  return `The nodes held ${plural(elections, 'election')}, of which ${formatCount(won)} had a winner.`;
}

export function narrateInferredStates(
  nodes: ReadonlyMap<string, readonly ShownState[]>,
): ClusterEvent[] {
  return [...nodes].flatMap(([node, states]) => [...narrateNode(node, states)]);
}

function* narrateNode(node: string, states: readonly ShownState[]): Generator<ClusterEvent> {
  let before: ShownState | null = null;
  let ledTerm: number | null = null;
  for (const state of states) {
    const { atMs, role, term, replaced } = state;
    if (role === 'leader' && term !== ledTerm) {
      ledTerm = term;
      yield { atMs, text: `${node} became leader of term ${term}.`, lesson: 'elections' };
    }
    if (before?.role === 'leader' && role === 'follower' && term > before.term) {
      const text = `${node} still led term ${before.term}, learned of term ${term}, and stepped down.`;
      yield { atMs, text, lesson: 'terms' };
    } else if (before?.role === 'leader' && role !== 'leader' && role !== 'unknown') {
      yield { atMs, text: `${node} no longer leads term ${before.term}.`, lesson: 'terms' };
    }
    if (replaced !== undefined) {
      const [, first, last] = replaced;
      const kind = first > (before?.commitIndex ?? 0) ? 'uncommitted ' : '';
      const entries = first === last ? `entry of ${node} was` : `entries of ${node} were`;
      const text = `${formatCount(last - first + 1)} ${kind}${entries} replaced, from index ${formatCount(first)}.`;
      yield { atMs, text, lesson: 'log repair' };
    }
    before = state;
  }
}

export function narrateViolation({ atMs, violation, evidence }: Violation): ClusterEvent {
  const events = [...new Set(evidence)].slice(0, maxEvidence).sort((a, b) => a.atMs - b.atMs);
  return {
    atMs,
    text: `Violation of ${violation.message}.`,
    lesson: lessonsByRule[violation.rule.name] ?? 'commitment',
    evidence: events.map((event) => describeEvent(event, violation).join('  ')),
  };
}
