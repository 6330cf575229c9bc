/** The kinds of events that the reader can jump to. */

import { firstAbove } from '../../../../model/collections.ts';
import { outcomes } from '../../diagram/format.ts';
import { lostFate } from './filter.ts';
import type { Model } from './model.ts';
import type { Selection } from './scene.ts';

export interface JumpTarget {
  readonly atMs: number;
  readonly selection: Selection;
}

export interface JumpCategory {
  readonly name: string;
  readonly label: string;
  /** The events of this kind that the user can jump to, sorted by time. */
  readonly targets: readonly JumpTarget[];
}

/** The maximum number of jump targets per event kind. */
const maxTargets = 50_000;

export function jumpsOf(model: Model): readonly JumpCategory[] {
  const { messages, operations, marks, faults } = model;
  const spans = model.spans.flat();
  const spanStops = (isWanted: (role: string) => boolean): JumpTarget[] =>
    spans
      .filter(({ role }) => isWanted(role))
      .map((span) => ({ atMs: span.fromMs, selection: { kind: 'span', span } }));
  const markStops = (...kinds: readonly string[]): JumpTarget[] =>
    marks
      .filter(({ kind }) => kinds.includes(kind))
      .map((mark) => ({ atMs: mark.atMs, selection: { kind: 'mark', mark } }));
  const operationStops = (...wanted: readonly string[]): JumpTarget[] =>
    operations
      .filter(({ outcome }) => wanted.includes(outcome))
      .map((operation) => ({
        atMs: operation.invokedMs,
        selection: { kind: 'operation', operation },
      }));
  const lost: JumpTarget[] = [];
  for (let message = 0; message < messages.count && lost.length < maxTargets; message++) {
    if (messages.fate[message] !== lostFate) continue;
    lost.push({ atMs: messages.sentMs[message] ?? 0, selection: { kind: 'message', message } });
  }
  const jumps: readonly (readonly [string, string, readonly JumpTarget[]])[] = [
    [
      'failure',
      'violations, halts, unknown outcomes',
      [...markStops('broken', 'halt'), ...operationStops('info', 'open')],
    ],
    ['election', 'campaigns', spanStops((role) => role === 'candidate' || role === 'preCandidate')],
    ['leader', 'leaders elected', spanStops((role) => role === 'leader')],
    [
      'fault',
      'faults',
      faults.map((fault) => ({ atMs: fault.fromMs, selection: { kind: 'fault', fault } })),
    ],
    ['crash', 'crashes', spanStops((role) => role === 'down')],
    ['start', 'starts', markStops('start')],
    ['lost', 'lost messages', lost],
    ['snapshot', 'snapshots', markStops('snapshot')],
    ['fail', 'failed operations', operationStops('fail')],
    ['operation', 'operations', operationStops(...outcomes)],
  ];
  return jumps.map(([name, label, targets]) => ({
    name,
    label,
    targets: [...targets].sort((a, b) => a.atMs - b.atMs).slice(0, maxTargets),
  }));
}

/** The first jump target after `atMs`, or the last one before it if `step` is -1; null if there is none. */
export function nextJumpTarget(jump: JumpCategory, atMs: number, step: 1 | -1): JumpTarget | null {
  const { targets } = jump;
  // Tolerates the rounding of times in the URL fragment.
  const slack = 0.0006;
  if (step > 0)
    return (
      targets[firstAbove(targets.length, (at) => (targets[at]?.atMs ?? 0) > atMs + slack)] ?? null
    );
  return (
    targets[firstAbove(targets.length, (at) => (targets[at]?.atMs ?? 0) >= atMs - slack) - 1] ??
    null
  );
}
