/** Draws each log's last, durable, commit and applied index as nested bars on one scale. */

import { formatCount, formatDuration, truncate } from '../../format.ts';
import type { LiveMarks, LiveStatus } from '../../live-status.ts';
import { legendKey, row, type Shape, shape } from '../parts/shapes.ts';
import { modeLabels, peerTip } from './cluster.ts';
import { scaleOf } from './scale.ts';

const rowHeight = 34;
const axisHeight = 22;

/** The log indexes to draw, with the colour and thickness of their bars, thickest first. */
const kinds = [
  { name: 'last', says: 'in the log', colour: 'var(--line)', height: 22 },
  {
    name: 'durable',
    says: 'durable (match index for followers)',
    colour: 'var(--follower)',
    height: 15,
  },
  { name: 'commit', says: 'committed', colour: 'var(--accent)', height: 9 },
  { name: 'applied', says: 'applied', colour: 'var(--leader)', height: 4 },
] as const;
type Kind = (typeof kinds)[number]['name'];

interface Row {
  readonly node: string;
  readonly tip: string;
  /** The first index of the node's log; null if unknown. */
  readonly first: number | null;
  readonly marks: { readonly [K in Kind]?: number };
  /** The leader's next index for this follower. Present only on the leader's page. */
  readonly next?: number;
}

export function marksHeight(status: LiveStatus): number {
  return rowsOf(status).length * rowHeight + axisHeight;
}

/** The rows to draw. A leader shows every node's log; a follower shows its own log and the leader's commit index. */
function rowsOf(status: LiveStatus): Row[] {
  const { node, leader, marks, peers } = status;
  const selfRow: Row = {
    node,
    tip: ownTip(marks),
    first: marks.firstIndex,
    marks: {
      last: marks.lastIndex,
      durable: marks.durableIndex,
      commit: marks.commitIndex,
      applied: marks.appliedIndex,
    },
  };
  const others = peers.map(
    (peer): Row => ({
      node: peer.node,
      tip: peerTip(status, peer),
      first: null,
      marks: { durable: peer.matchIndex },
      next: peer.nextIndex,
    }),
  );
  if (leader === null || leader === node) return [selfRow, ...others];
  const tip = `${leader} reported commit index ${formatCount(marks.leaderCommit)}`;
  return [selfRow, { node: leader, tip, first: null, marks: { commit: marks.leaderCommit } }];
}

function ownTip({ firstIndex, lastIndex, lastTerm, ...marks }: LiveMarks): string {
  return [
    `log from ${formatCount(firstIndex)} to ${formatCount(lastIndex)}, of term ${lastTerm}`,
    `durable to ${formatCount(marks.durableIndex)}, committed to ${formatCount(marks.commitIndex)}`,
    `applied to ${formatCount(marks.appliedIndex)}, snapshot to ${formatCount(marks.snapshotIndex)}`,
  ].join('\n');
}

export function marksShapes(status: LiveStatus, width: number): Shape[] {
  const rows = rowsOf(status);
  const left = Math.min(90, 16 + 8 * Math.max(...rows.map(({ node }) => node.length)));
  const { from, to } = scaleOf(rows.flatMap(({ marks }) => Object.values(marks)));
  const x = (index: number): number =>
    left + ((Math.min(to, Math.max(from, index)) - from) / (to - from)) * (width - left);
  const bottom = rows.length * rowHeight;
  const ticks = width < 500 ? 2 : 5;
  return [
    ...Array.from({ length: ticks + 1 }, (_, tick) => {
      const index = Math.round(from + (tick * (to - from)) / ticks);
      const anchor = tick === 0 ? 'start' : tick === ticks ? 'end' : 'middle';
      return shape('g', {}, [
        shape('line', { x1: x(index), x2: x(index), y1: 0, y2: bottom, stroke: 'var(--line)' }),
        shape(
          'text',
          { class: 'soft', x: x(index), y: bottom + 16, 'text-anchor': anchor },
          formatCount(index),
        ),
      ]);
    }),
    ...rows.map((row, position) =>
      shape('g', { transform: `translate(0 ${position * rowHeight})`, 'data-tip': row.tip }, [
        shape('rect', { x: 0, y: 0, width, height: rowHeight, fill: 'transparent' }),
        shape('text', { x: 0, y: rowHeight / 2 + 4 }, truncate(row.node, 9)),
        ...barShapes(row, x),
      ]),
    ),
  ];
}

function barShapes({ first, marks, next }: Row, x: (index: number) => number): Shape[] {
  const begin = x(first ?? 0);
  const middle = rowHeight / 2;
  const bars = kinds.flatMap(({ name, colour, height }) => {
    const mark = marks[name];
    if (mark === undefined) return [];
    const width = Math.max(0, x(mark) - begin);
    return [shape('rect', { x: begin, y: middle - height / 2, width, height, fill: colour })];
  });
  const match = marks.durable;
  if (next === undefined || match === undefined || next - 1 <= match) return bars;
  const inFlight = shape('rect', {
    x: x(match),
    y: middle - 7.5,
    width: Math.max(2, x(next - 1) - x(match)),
    height: 15,
    fill: 'none',
    stroke: 'var(--follower)',
    'stroke-dasharray': '3 2',
  });
  return [...bars, inFlight];
}

export function kindsLegend(): Shape[] {
  return [
    ...kinds.map(({ says: label, colour }) => legendKey({ style: `background:${colour}` }, label)),
    legendKey({ style: 'border:1px dashed var(--follower)' }, 'sent, not yet acknowledged'),
  ];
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
