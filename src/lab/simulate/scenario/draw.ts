/** Draws the state of nodes as text. */

import type { PeerStatus, RaftStatus } from '../../../raft/index.ts';
import type { ScenarioNode } from './node.ts';
import { formatMembership, formatPosition } from './notation.ts';

function formatPeer({ peer, mode, matchIndex, nextIndex, inflightAppends }: PeerStatus): string {
  const inflight = inflightAppends === 0 ? '' : ` inflight=${inflightAppends}`;
  return `  ${peer} ${mode} match=${matchIndex} next=${nextIndex}${inflight}`;
}

function formatRole({ role, leader, haltReason }: RaftStatus): string {
  if (haltReason !== null) return 'halted';
  return role === 'follower' && leader !== null ? `follower of ${leader}` : role;
}

/** Formats a node's status as one line, followed by one line per follower if the node is the leader. */
export function drawStatus(node: ScenarioNode): readonly string[] {
  if (!node.isUp) return [`${node.id} down`];
  const { status } = node;
  const { lastIndex, lastTerm, durableIndex, commitIndex, pendingReads } = status;
  const membership = formatMembership(status.membership);
  const words = [
    node.id,
    formatRole(status),
    `term=${status.currentTerm}`,
    `vote=${status.votedFor ?? 'nobody'}`,
    `last=${formatPosition(lastIndex, lastTerm)}`,
    ...(durableIndex === lastIndex ? [] : [`durable=${durableIndex}`]),
    `commit=${commitIndex}`,
    ...(pendingReads === 0 ? [] : [`reads=${pendingReads}`]),
    ...(status.snapshotIndex === 0 ? [] : [`snapshot=${status.snapshotIndex}`]),
    ...(membership === formatMembership(node.initialMembership) ? [] : [`members=${membership}`]),
  ];
  return [words.join(' '), ...status.peers.map(formatPeer)];
}

/**
 * Formats a node's log as the term of each entry, with `|` after the last committed entry and parentheses around
 * entries that are not durable.
 */
function cellsOf(node: ScenarioNode): string[] {
  const { commitIndex, durableIndex, firstIndex } = node.status;
  const cells = new Array<string>(firstIndex - 1).fill('.');
  for (const { index, term } of node.raft.save().log.entries) {
    const text = index > durableIndex ? `(${term})` : `${term}`;
    cells.push(index === commitIndex ? `${text}|` : text);
  }
  return cells;
}

function cellsOnDisk({ disk }: ScenarioNode): string[] {
  const compacted = (disk.entries[0]?.index ?? (disk.snapshot?.meta.index ?? 0) + 1) - 1;
  return [...new Array<string>(compacted).fill('.'), ...disk.entries.map(({ term }) => `${term}`)];
}

/** Draws the nodes' logs as a table, with one row per node and one column per index. */
export function drawLogs(nodes: readonly ScenarioNode[]): readonly string[] {
  const rows = nodes.map((node) => ({
    head: node.id as string,
    cells: node.isUp ? cellsOf(node) : cellsOnDisk(node),
    tail: node.isUp ? node.status.role : 'down',
  }));
  const columns = Math.max(0, ...rows.map(({ cells }) => cells.length));
  const indices = Array.from({ length: columns }, (_, at) => `${at + 1}`);
  const all = [{ head: '', cells: indices, tail: '' }, ...rows];
  const headWidth = Math.max(...all.map(({ head }) => head.length));
  const widths = indices.map((_, at) =>
    Math.max(...all.map(({ cells }) => cells[at]?.length ?? 0)),
  );
  return all.map(({ head, cells, tail }) => {
    const drawn = widths.map((width, at) => (cells[at] ?? '').padEnd(width)).join(' ');
    return `${head.padEnd(headWidth)}  ${drawn}  ${tail}`.trimEnd();
  });
}
