/** Infers node timelines and faults from samples during a live run. The report uses the recorded history instead. */

import { type NodeSample, type SamplesByNode, sampleIntervalMs } from '../../samples/sample.ts';
import type { ConditionSpan, Fault, NodeLane, RoleSpan } from '../timeline.ts';
import type { ClusterHistory, ShownState } from './history.ts';
import { partitionsOf } from './partitions.ts';
import type { ClusterResponseHeader, Reachability } from './response-header.ts';

/** If a node's consecutive samples are further apart than this, its process was paused or starved of CPU. */
const pauseMs = 3 * sampleIntervalMs;

export interface InferredTimeline {
  readonly lanes: readonly NodeLane[];
  /** The faults, in order of their start. A fault that has not ended has an infinite end. */
  readonly faults: readonly Fault[];
}

/** @param pausedAt for each node, the times at which earlier responses have reported it as paused */
export function inferTimeline(
  history: ClusterHistory,
  samples: SamplesByNode,
  { members, nowMs }: ClusterResponseHeader,
  zeroMs: number,
  pausedAt: ReadonlyMap<string, readonly number[]> = new Map(),
): InferredTimeline {
  const absences = members.map(({ node, reach }) =>
    absencesOf(samples.get(node) ?? [], reach, nowMs)
      .flatMap((it) => withPause(it, pausedAt.get(node) ?? []))
      .map((it) => ({
        ...it,
        fromMs: it.fromMs - zeroMs,
        toMs: it.toMs - zeroMs,
      })),
  );
  const partitions = partitionsOf(history, absences);
  const lanes = members.map(({ node }, position): NodeLane => {
    const nodeAbsences = absences[position] ?? [];
    const isolations = partitions
      .filter(({ minority }) => minority.includes(node))
      .map(
        ({ fromMs, toMs }) => ({ fromMs, toMs, condition: 'cut-off', text: 'cut off' }) as const,
      );
    const roles = rolesOf(history.states[position] ?? [], nodeAbsences);
    return { node, roles, conditions: [...nodeAbsences, ...isolations] };
  });
  const processFaults = lanes.flatMap(({ node, conditions }) =>
    conditions.flatMap(({ condition, fromMs, toMs }): Fault[] => {
      const kind = condition === 'down' ? 'kill' : condition === 'paused' ? 'pause' : null;
      // Report no fault for a node that has no samples, because it may not have started yet.
      return kind !== null && samples.get(node)?.length ? [{ kind, fromMs, toMs, text: node }] : [];
    }),
  );
  return { lanes, faults: [...partitions, ...processFaults].sort((a, b) => a.fromMs - b.fromMs) };
}

function absencesOf(
  samples: readonly NodeSample[],
  reach: Reachability,
  nowMs: number,
): ConditionSpan[] {
  const spans = samples.flatMap(({ atMs, startedMs, sequence }, position): ConditionSpan[] => {
    const next = samples[position + 1];
    if (next === undefined) return [];
    const gap = { fromMs: atMs, toMs: next.atMs, text: '' };
    if (next.startedMs !== startedMs) return [{ condition: 'down', ...gap }];
    const isPause = next.sequence === sequence + 1 && next.atMs - atMs > pauseMs;
    return isPause ? [{ condition: 'paused', ...gap }] : [];
  });
  if (reach === 'up') return spans;
  const fromMs = samples.at(-1)?.atMs ?? nowMs - pauseMs;
  return [...spans, { condition: reach, fromMs, toMs: Infinity, text: '' }];
}

/** A node that was found paused after its last sample went down only later. */
function withPause(absence: ConditionSpan, pausedAt: readonly number[]): ConditionSpan[] {
  const { condition, fromMs, toMs } = absence;
  const lastMs = pausedAt.findLast((ms) => ms > fromMs && ms < toMs);
  if (condition === 'paused' || lastMs === undefined) return [absence];
  return [
    { ...absence, condition: 'paused', toMs: lastMs },
    { ...absence, fromMs: lastMs },
  ];
}

/** Converts a node's states to the time spans of its roles. The span of its current role ends at infinity. */
export function rolesOf(
  states: readonly ShownState[],
  absences: readonly ConditionSpan[],
): RoleSpan[] {
  const ends = absences.filter(
    ({ condition }) => condition === 'down' || condition === 'unreachable',
  );
  const spans: RoleSpan[] = [];
  for (const [position, { atMs, role: kind, term, leader }] of states.entries()) {
    if (kind === 'stopped' || kind === 'unknown') continue;
    const role = kind === 'preCandidate' ? 'pre-candidate' : kind;
    const downMs = ends.find((it) => it.toMs > atMs)?.fromMs ?? Infinity;
    if (downMs <= atMs) continue;
    const toMs = Math.min(downMs, states[position + 1]?.atMs ?? Infinity);
    const last = spans.at(-1);
    const isSame = last?.role === role && last.term === term && last.leader === leader;
    if (isSame && last.toMs === atMs) spans[spans.length - 1] = { ...last, toMs };
    else spans.push({ fromMs: atMs, toMs, role, term, leader, reason: '' });
  }
  return spans;
}
