/** The logs as one node knows them, and a table of their indexes. */

import { formatCount, formatDuration, roleLabels } from '../../format.ts';
import type { LiveStatus } from '../../live-status.ts';
import type { ShownLog } from '../../shown-log.ts';
import { row, type Shape } from '../parts/shapes.ts';
import { isUnreachable, modeLabels } from './cluster.ts';

/** A leader knows each follower's log up to its match index. A follower knows the leader's commit index. */
export function logsOf(status: LiveStatus): ShownLog[] {
  const { node, leader, marks, terms, peers } = status;
  const role = status.haltReason === null ? roleLabels[status.role] : 'halted';
  const own = { ...marks, node, role, terms };
  if (leader !== null && leader !== node) {
    const { leaderCommit: commitIndex } = marks;
    // Only committed entries are certain to be the same in the leader's log.
    const shared = terms.flatMap(([term, first, last]) =>
      first > marks.commitIndex ? [] : [[term, first, Math.min(last, marks.commitIndex)] as const],
    );
    return [
      own,
      { node: leader, role: 'leader', terms: shared, lastIndex: commitIndex, commitIndex },
    ];
  }
  const followers = peers.map((peer) => ({
    node: peer.node,
    role: isUnreachable(status, peer) ? 'unreachable' : 'follower',
    terms,
    lastIndex: peer.matchIndex,
    commitIndex: marks.commitIndex,
    progress: { ...peer, leader: node, mode: modeLabels[peer.mode] },
  }));
  return [own, ...followers];
}

export function indexTableShapes(status: LiveStatus): Shape[] {
  const { marks, node, peers } = status;
  const selfCells = [
    node,
    ...[marks.firstIndex, marks.lastIndex, marks.durableIndex].map(formatCount),
    ...[marks.commitIndex, marks.appliedIndex, marks.snapshotIndex].map(formatCount),
  ];
  const table = [
    row('th', ['log', 'first', 'last', 'durable', 'committed', 'applied', 'snapshot']),
    row('td', selfCells),
  ];
  if (peers.length === 0) return table;
  const head = ['follower', 'match', 'next', 'appends in flight', 'last contact', 'state'];
  const rows = peers.map((peer) => [
    peer.node,
    ...[peer.matchIndex, peer.nextIndex, peer.inflightAppends].map(formatCount),
    `${formatDuration(peer.silentMs)} ago`,
    modeLabels[peer.mode],
  ]);
  return [...table, row('th', head), ...rows.map((cells) => row('td', cells))];
}
