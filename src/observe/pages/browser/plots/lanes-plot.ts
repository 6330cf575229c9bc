/** Draws one timeline row (a lane) per node: its role and term, and when it was down, paused or isolated. */

import { type Fault, faultClass, faultClasses, faultLabel, type NodeLane } from '../../timeline.ts';
import { type Brush, left } from './brush.ts';
import type { Plot } from './plot.ts';
import { bandLabels, bandStyleOf, widestFitting } from './role-band.ts';

const laneHeight = 24;
const barHeight = 16;
/** The height reserved for the time axis below the lanes. */
const axisHeight = 26;
const maxLabelWords = 20;
const minLabelledPx = 12;

export interface LanesPlotOptions {
  /** Whether to draw the faults themselves, in rows above the nodes. */
  readonly showsFaults?: boolean;
  /** Formats the times of the axis and the roles. The default is the seconds since time 0. */
  readonly formatTime?: (ms: number) => string;
}

const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(3)} s`;

export class LanesPlot implements Plot {
  readonly heightPx: number;
  readonly #lanes: readonly NodeLane[];
  readonly #faults: readonly Fault[];
  /** The `faultClass` of each row of faults. */
  readonly #faultRows: readonly string[];
  readonly #formatTime: LanesPlotOptions['formatTime'];

  constructor(
    lanes: readonly NodeLane[],
    faults: readonly Fault[],
    { showsFaults = false, formatTime }: LanesPlotOptions = {},
  ) {
    this.#lanes = lanes;
    this.#faults = faults;
    this.#formatTime = formatTime;
    this.#faultRows = showsFaults
      ? faultClasses.filter((name) => faults.some(({ kind }) => faultClass(kind) === name))
      : [];
    this.heightPx = (this.#faultRows.length + lanes.length) * laneHeight + axisHeight;
  }

  draw(brush: Brush): void {
    const yOf = (row: number): number =>
      brush.top + row * laneHeight + (laneHeight - barHeight) / 2;
    for (const [row, name] of this.#faultRows.entries()) {
      const kinds = this.#faults.map(({ kind }) => kind).filter((it) => faultClass(it) === name);
      const [kind = name, other] = new Set(kinds);
      brush.label(other === undefined ? kind : 'faults', yOf(row) + barHeight / 2);
      brush.clipped(() => this.#faultRow(brush, name, yOf(row)));
    }
    for (const [at, lane] of this.#lanes.entries()) {
      const y = yOf(this.#faultRows.length + at);
      brush.label(lane.node, y + barHeight / 2);
      brush.clipped(() => this.#lane(brush, lane, y));
    }
    brush.timeAxis(this.#formatTime);
  }

  #faultRow(brush: Brush, name: string, y: number): void {
    const { context } = brush;
    const faults = this.#faults.filter(({ kind }) => faultClass(kind) === name);
    for (const [position, { fromMs, toMs }] of faults.entries()) {
      const x = Math.max(left, brush.x(fromMs));
      const end = Math.min(brush.width, brush.x(toMs));
      if (end < left || x > brush.width) continue;
      context.fillStyle = brush.colour(name);
      context.fillRect(x, y, 2, barHeight);
      context.globalAlpha = 0.18;
      context.fillRect(x, y, end - x, barHeight);
      context.globalAlpha = 1;
      // Faults can overlap, so a label names all that are active, and ends before the next one begins.
      const text = faults
        .slice(Math.max(0, position - maxLabelWords), position + 1)
        .filter((fault, at, earlier) => fault.toMs > fromMs || at === earlier.length - 1)
        .map((fault) => (name === 'other-fault' ? `${fault.kind} ${fault.text}` : fault.text))
        .join(', ');
      const labelEnd = Math.min(end, brush.x(faults[position + 1]?.fromMs ?? toMs));
      const fits = (label: string): boolean => x + context.measureText(label).width + 8 < labelEnd;
      const words = text.split(' ').slice(0, maxLabelWords);
      const shortened = words.map((_, at) => `${words.slice(0, at + 1).join(' ')} …`);
      const label = fits(text) ? text : (shortened.findLast(fits) ?? '');
      context.fillStyle = brush.colour('ink');
      context.textAlign = 'left';
      context.fillText(label, x + 5, y + barHeight / 2 + 0.5);
    }
  }

  #lane(brush: Brush, { roles, conditions }: NodeLane, y: number): void {
    const { context } = brush;
    context.fillStyle = brush.colour('panel');
    context.fillRect(left, y, brush.plotWidth, barHeight);
    context.font = '11px system-ui, sans-serif';
    context.textAlign = 'left';
    for (const { fromMs, toMs, role, term } of roles) {
      const x = Math.max(left, brush.x(fromMs));
      const end = Math.min(brush.width, brush.x(toMs));
      const width = Math.max(1, end - x);
      if (end < left || x > brush.width) continue;
      const { colour, textColour, alpha } = bandStyleOf(role);
      context.fillStyle = brush.colour(colour);
      context.globalAlpha = alpha;
      context.fillRect(x, y, width, barHeight);
      context.globalAlpha = 1;
      if (width < minLabelledPx) continue;
      context.fillStyle = brush.colour(textColour);
      const text = widestFitting(context, bandLabels(role, term), width - 6);
      context.fillText(text, x + 4, y + barHeight / 2 + 0.5);
    }
    for (const { fromMs, toMs, condition } of conditions) {
      const x = brush.x(fromMs);
      const width = Math.max(1, Math.min(brush.width, brush.x(toMs)) - x);
      if (condition === 'cut-off') {
        context.strokeStyle = brush.colour('partition');
        context.lineWidth = 3;
        context.setLineDash([7, 3]);
        context.beginPath();
        context.moveTo(x, y + barHeight + 2);
        context.lineTo(x + width, y + barHeight + 2);
        context.stroke();
        context.setLineDash([]);
      } else if (condition === 'paused') {
        brush.hatch('pause', x, y, width, barHeight, 4);
      } else {
        brush.hatch('down', x, y, width, barHeight, condition === 'down' ? 4 : 8);
      }
    }
  }

  describe(timeMs: number, y: number): string {
    const row = Math.floor((y - 6) / laneHeight);
    const isNow = ({ fromMs, toMs }: { fromMs: number; toMs: number }): boolean =>
      fromMs <= timeMs && timeMs < toMs;
    const faults = this.#faults
      .filter(isNow)
      .slice(0, 4)
      .map(({ kind, text }) => `${faultLabel(kind)}: ${text}`);
    const lane = this.#lanes[row - this.#faultRows.length];
    if (lane === undefined) return row in this.#faultRows ? this.#describeFaults(row, timeMs) : '';
    const role = lane.roles.find(isNow);
    const lines = [lane.node];
    if (role !== undefined) {
      const { fromMs, toMs, leader, reason } = role;
      lines[0] += `: ${role.role} in term ${role.term}`;
      if (role.role !== 'leader') lines.push(`leader: ${leader ?? 'none known'}`);
      const why = reason === '' ? '' : ` (${reason})`;
      const format = this.#formatTime ?? formatSeconds;
      lines.push(`from ${format(fromMs)}${toMs === Infinity ? '' : ` to ${format(toMs)}`}${why}`);
    }
    for (const { text, condition } of lane.conditions.filter(isNow)) {
      lines.push(text === '' ? condition : text);
    }
    return [...lines, ...faults].join('\n');
  }

  /** Describes the faults of a row that are active at `timeMs`, or else the last one before, which may be instantaneous. */
  #describeFaults(row: number, timeMs: number): string {
    const begun = this.#faults.filter(
      ({ kind, fromMs }) => faultClass(kind) === this.#faultRows[row] && fromMs <= timeMs,
    );
    const active = begun.filter(({ toMs }) => timeMs < toMs);
    return (active.length > 0 ? active.slice(0, 4) : begun.slice(-1))
      .map(({ kind, text, fromMs, toMs }) => {
        const until = toMs > fromMs ? ` to ${(toMs / 1000).toFixed(3)}` : '';
        return `${faultLabel(kind)}: ${text}\n${(fromMs / 1000).toFixed(3)}${until} s`;
      })
      .join('\n');
  }
}
