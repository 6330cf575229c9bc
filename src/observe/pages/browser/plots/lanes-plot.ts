/** Draws one timeline row (a lane) per node: its role and term, and when it was down, paused or isolated. */

import { type Fault, faultLabel, type NodeLane } from '../../timeline.ts';
import { type Brush, left } from './brush.ts';
import type { Plot } from './plot.ts';

const laneHeight = 24;
const barHeight = 16;
/** The height reserved for the time axis below the lanes. */
const axisHeight = 26;

/** Text colours that are readable on the colour of each role. */
const textColours: { readonly [role: string]: string } = {
  follower: 'ink',
  'pre-candidate': 'on-bright',
  candidate: 'on-bright',
};

export class LanesPlot implements Plot {
  readonly heightPx: number;
  readonly #lanes: readonly NodeLane[];
  readonly #faults: readonly Fault[];

  constructor(lanes: readonly NodeLane[], faults: readonly Fault[]) {
    this.#lanes = lanes;
    this.#faults = faults;
    this.heightPx = lanes.length * laneHeight + axisHeight;
  }

  draw(brush: Brush): void {
    for (const [at, lane] of this.#lanes.entries()) {
      const y = brush.top + at * laneHeight + (laneHeight - barHeight) / 2;
      brush.label(lane.node, y + barHeight / 2);
      brush.clipped(() => this.#lane(brush, lane, y));
    }
    brush.timeAxis();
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
      context.fillStyle = brush.colour(role);
      context.globalAlpha = role === 'follower' ? 0.45 : 1;
      context.fillRect(x, y, width, barHeight);
      context.globalAlpha = 1;
      const text = String(term);
      if (width < context.measureText(text).width + 6) continue;
      context.fillStyle = brush.colour(textColours[role] ?? 'paper');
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
    const lane = this.#lanes[Math.floor((y - 6) / laneHeight)];
    if (lane === undefined) return '';
    const isNow = ({ fromMs, toMs }: { fromMs: number; toMs: number }): boolean =>
      fromMs <= timeMs && timeMs < toMs;
    const role = lane.roles.find(isNow);
    const lines = [lane.node];
    if (role !== undefined) {
      const { fromMs, toMs, leader, reason } = role;
      lines[0] += `: ${role.role} in term ${role.term}`;
      if (role.role !== 'leader') lines.push(`leader: ${leader ?? 'none known'}`);
      const why = reason === '' ? '' : ` (${reason})`;
      const until = toMs === Infinity ? '' : ` to ${(toMs / 1000).toFixed(3)}`;
      lines.push(`from ${(fromMs / 1000).toFixed(3)}${until} s${why}`);
    }
    for (const { text, condition } of lane.conditions.filter(isNow)) {
      lines.push(text === '' ? condition : text);
    }
    const others = this.#faults
      .filter(isNow)
      .map(({ kind, text }) => `${faultLabel(kind)}: ${text}`);
    return [...lines, ...others.slice(0, 4)].join('\n');
  }
}
