/** Draws this node's role, leader and term over time, including the time before the page was opened. */

import { formatDuration, formatTime, reasonLabels, roleLabels } from '../../format.ts';
import type { LiveRoleChange } from '../../live-status.ts';
import type { Span } from '../../timeline.ts';
import { type Shape, shape } from '../parts/shapes.ts';
import type { UnresponsivePeriod } from './status-history.ts';

export const timelineHeight = 112;

interface ChangeSpan extends Span {
  readonly change: LiveRoleChange;
}

const left = 52;
const laneHeight = 24;

/**
 * @param shown the time range to draw, which ends now
 * @param silences the periods in which the node did not respond
 */
export function timelineShapes(
  changes: readonly LiveRoleChange[],
  silences: readonly UnresponsivePeriod[],
  shown: Span,
  width: number,
): Shape[] {
  const scale = (width - left) / (shown.toMs - shown.fromMs);
  const x = (ms: number): number => left + (Math.max(ms, shown.fromMs) - shown.fromMs) * scale;
  const spans = changes
    .map((change, position): ChangeSpan => {
      const next = changes[position + 1];
      return { change, fromMs: change.atMs, toMs: endOf(change, next, silences) ?? shown.toMs };
    })
    .filter(({ fromMs, toMs }) => toMs > shown.fromMs && fromMs < shown.toMs);
  return [
    shape('text', { class: 'soft', x: 0, y: 20 }, 'role'),
    shape('text', { class: 'soft', x: 0, y: 20 + laneHeight + 4 }, 'leader'),
    shape('text', { class: 'soft', x: 0, y: 20 + 2 * (laneHeight + 4) }, 'term'),
    shape('g', {}, laneShapes(spans, 4, x, roleLane)),
    shape('g', {}, laneShapes(mergeAdjacent(spans, sameLeader), 8 + laneHeight, x, leaderLane)),
    shape('g', {}, laneShapes(mergeAdjacent(spans, sameTerm), 12 + 2 * laneHeight, x, termLane)),
    shape('g', {}, silenceShapes(silences, shown, x)),
    shape('g', {}, axisShapes(shown, x, width)),
  ];
}

/** The end time of a role: the next role change or, if the node restarted, the time it stopped responding. */
function endOf(
  { atMs }: LiveRoleChange,
  next: LiveRoleChange | undefined,
  silences: readonly UnresponsivePeriod[],
): number | undefined {
  if (next?.reason !== 'started') return next?.atMs;
  const last = silences.find(({ fromMs }) => fromMs >= atMs && fromMs <= next.atMs);
  return last?.fromMs ?? next.atMs;
}

interface LaneStyle {
  readonly colour: string;
  readonly text: string;
  readonly isFilled: boolean;
}

function roleLane({ role }: LiveRoleChange): LaneStyle {
  const colour = role === 'preCandidate' ? 'pre-candidate' : role;
  return { colour, text: roleLabels[role], isFilled: true };
}

function leaderLane({ leader }: LiveRoleChange): LaneStyle {
  if (leader === null) return { colour: 'down', text: 'none', isFilled: false };
  return { colour: 'leader', text: leader, isFilled: true };
}

function termLane({ term }: LiveRoleChange): LaneStyle {
  return { colour: 'line', text: String(term), isFilled: false };
}

const sameLeader = (a: LiveRoleChange, b: LiveRoleChange): boolean => a.leader === b.leader;
const sameTerm = (a: LiveRoleChange, b: LiveRoleChange): boolean => a.term === b.term;

/** Merges adjacent spans that look the same. */
function mergeAdjacent(
  spans: readonly ChangeSpan[],
  areSame: (a: LiveRoleChange, b: LiveRoleChange) => boolean,
): ChangeSpan[] {
  const result: ChangeSpan[] = [];
  for (const span of spans) {
    const last = result.at(-1);
    const isSameIncarnation = span.change.reason !== 'started';
    if (last !== undefined && isSameIncarnation && areSame(last.change, span.change)) {
      result[result.length - 1] = { ...last, toMs: span.toMs };
    } else result.push(span);
  }
  return result;
}

function laneShapes(
  spans: readonly ChangeSpan[],
  y: number,
  x: (ms: number) => number,
  styleOf: (change: LiveRoleChange) => LaneStyle,
): Shape[] {
  return spans.map(({ change, fromMs, toMs }) => {
    const { colour, text, isFilled } = styleOf(change);
    const begin = x(fromMs);
    const width = Math.max(1, x(toMs) - begin - 1);
    const fits = width > 8 + 7 * text.length;
    return shape('g', { 'data-tip': changeTip(change, toMs - fromMs) }, [
      shape('rect', {
        x: begin,
        y,
        width,
        height: laneHeight,
        rx: Math.min(3, width / 2),
        fill: isFilled ? `var(--${colour})` : 'var(--panel)',
        stroke: `var(--${colour})`,
        'stroke-width': isFilled ? 0 : 1,
      }),
      shape(
        'text',
        {
          x: begin + width / 2,
          y: y + 16,
          'text-anchor': 'middle',
          class: isFilled ? `on ${colour}` : '',
        },
        fits ? text : '',
      ),
    ]);
  });
}

function changeTip({ atMs, role, term, leader, reason }: LiveRoleChange, lastedMs: number): string {
  const who = leader === null ? 'no leader' : `leader ${leader}`;
  return `${formatTime(atMs)}: ${roleLabels[role]} in term ${term}, ${who}\nfor ${formatDuration(lastedMs)}; ${reasonLabels[reason]}`;
}

function silenceShapes(
  silences: readonly UnresponsivePeriod[],
  shown: Span,
  x: (ms: number) => number,
): Shape[] {
  return silences
    .map(({ fromMs, toMs }) => ({ fromMs, toMs: toMs ?? shown.toMs }))
    .filter(({ toMs }) => toMs > shown.fromMs)
    .map(({ fromMs, toMs }) =>
      shape('rect', {
        class: 'silence',
        x: x(fromMs),
        y: 0,
        width: Math.max(1, x(toMs) - x(fromMs)),
        height: 3 * (laneHeight + 4) + 4,
        fill: 'var(--paper)',
        'fill-opacity': 0.55,
        stroke: 'var(--down)',
        'stroke-dasharray': '3 3',
        'data-tip': `no answer for ${formatDuration(toMs - fromMs)}, starting at ${formatTime(fromMs)}`,
      }),
    );
}

function axisShapes({ fromMs, toMs }: Span, x: (ms: number) => number, width: number): Shape[] {
  const y = timelineHeight - 4;
  const ticks = width < 500 ? 2 : 5;
  const step = (toMs - fromMs) / ticks;
  return Array.from({ length: ticks + 1 }, (_, tick) => {
    const atMs = fromMs + tick * step;
    const anchor = tick === 0 ? 'start' : tick === ticks ? 'end' : 'middle';
    return shape('text', { class: 'soft', x: x(atMs), y, 'text-anchor': anchor }, formatTime(atMs));
  });
}
