/** Infers lanes and faults while a run goes on. A report takes them from the run's history instead. */

import {
  type NodeSample,
  type NodeState,
  type SamplesByNode,
  sampleIntervalMs,
} from '../../samples/sample.ts';
import type { ConditionSpan, Fault, NodeLane, RoleSpan } from '../timeline.ts';
import type { ClusterHead, Reach } from './answer.ts';
import type { ClusterHistory } from './history.ts';
import { cut } from './links.ts';

/** A process that takes no sample for longer is paused, or gets no processor time. */
const pauseMs = 3 * sampleIntervalMs;

/** A partition's text names at most this many links. */
const namedLinksMax = 6;

export interface Observed {
  readonly lanes: readonly NodeLane[];
  /** In the order in which they began. Those that last end at infinity. */
  readonly faults: readonly Fault[];
}

export function observe(
  history: ClusterHistory,
  samples: SamplesByNode,
  { members, nowMs }: ClusterHead,
  zeroMs: number,
): Observed {
  const absences = members.map(({ node, reach }) =>
    absencesOf(samples.get(node) ?? [], reach, nowMs).map((it) => ({
      ...it,
      fromMs: it.fromMs - zeroMs,
      toMs: it.toMs - zeroMs,
    })),
  );
  const partitions = partitionsOf(history, absences);
  const lanes = members.map(({ node }, position): NodeLane => {
    const own = absences[position] ?? [];
    const isolations = partitions
      .filter(({ minority }) => minority.includes(node))
      .map(
        ({ fromMs, toMs }) => ({ fromMs, toMs, condition: 'cut-off', text: 'cut off' }) as const,
      );
    const roles = rolesOf(history.states[position] ?? [], own);
    return { node, roles, conditions: [...own, ...isolations] };
  });
  const ofProcesses = lanes.flatMap(({ node, conditions }) =>
    conditions.flatMap(({ condition, fromMs, toMs }): Fault[] => {
      const kind = condition === 'down' ? 'kill' : condition === 'paused' ? 'pause' : null;
      // A node without samples may not have started yet.
      return kind !== null && samples.get(node)?.length ? [{ kind, fromMs, toMs, text: node }] : [];
    }),
  );
  return { lanes, faults: [...partitions, ...ofProcesses].sort((a, b) => a.fromMs - b.fromMs) };
}

function absencesOf(samples: readonly NodeSample[], reach: Reach, nowMs: number): ConditionSpan[] {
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

function rolesOf(states: readonly NodeState[], absences: readonly ConditionSpan[]): RoleSpan[] {
  const ends = new Set(absences.filter((it) => it.condition !== 'paused').map((it) => it.fromMs));
  const spans: RoleSpan[] = [];
  for (const [position, { atMs, role: kind, term, leader }] of states.entries()) {
    if (kind === 'stopped' || ends.has(atMs)) continue;
    const role = kind === 'preCandidate' ? 'pre-candidate' : kind;
    const toMs = states[position + 1]?.atMs ?? Infinity;
    const last = spans.at(-1);
    const isSame = last?.role === role && last.term === term && last.leader === leader;
    if (isSame && last.toMs === atMs) spans[spans.length - 1] = { ...last, toMs };
    else spans.push({ fromMs: atMs, toMs, role, term, leader, reason: '' });
  }
  return spans;
}

interface Partition extends Fault {
  readonly minority: readonly string[];
}

/** The known cuts of a partition only grow, so its last state describes it best. */
function partitionsOf(
  { nodes, links }: ClusterHistory,
  absences: readonly (readonly ConditionSpan[])[],
): Partition[] {
  const hasCuts = links.map(({ marks }) => marks.some((outgoing) => outgoing.includes(cut)));
  return links.flatMap(({ marks }, position): Partition[] => {
    if (!hasCuts[position] || hasCuts[position + 1]) return [];
    const fromMs = links[hasCuts.lastIndexOf(false, position) + 1]?.atMs ?? 0;
    const toMs = links[position + 1]?.atMs ?? Infinity;
    const isAbsent = absences.map((own) => own.some((it) => it.fromMs < toMs && it.toMs > fromMs));
    const minority = nodes.filter((_, node) => isCutOff(node, marks, isAbsent));
    const text = minority.length > 0 ? `${minority.join(' ')} cut off` : cutsText(nodes, marks);
    return [{ kind: 'partition', fromMs, toMs, text, minority }];
  });
}

/** Whether a node reaches no majority, even over others. The links of absent nodes were not tried. */
function isCutOff(node: number, marks: readonly string[], isAbsent: readonly boolean[]): boolean {
  const reached = new Set([node]);
  for (const from of reached) {
    if (from !== node && isAbsent[from]) continue;
    for (const [to, mark] of [...(marks[from] ?? '')].entries()) if (mark !== cut) reached.add(to);
  }
  return reached.size <= marks.length / 2;
}

function cutsText(nodes: readonly string[], marks: readonly string[]): string {
  const names = nodes.flatMap((from, sender) =>
    nodes.filter((_, receiver) => marks[sender]?.[receiver] === cut).map((to) => `${from} → ${to}`),
  );
  return `nothing arrives on ${names.length > namedLinksMax ? `${names.length} links` : names.join(', ')}`;
}
