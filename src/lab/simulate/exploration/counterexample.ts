/** Describes the path to a violation: each action, and the state of its node afterwards. */

import type { Entry } from '../../../raft/index.ts';
import type { NodeSummary } from './automaton.ts';
import { type EntryKey, entryKey, type LogSummary } from './entry-key.ts';
import type { LocalInput, ModelMessage } from './local-input.ts';
import type { Action, StateSpace } from './space.ts';

export interface Counterexample {
  /** One line for each action. The last action breaks the rule. */
  readonly steps: readonly string[];
  /** A description of the invariant violation at the end of the path. */
  readonly end: string;
  /** A description of each node's initial state. */
  readonly initialStates: readonly string[];
}

/** @param path the actions from the initial state up to, but excluding, the action that violates `rule` */
export function describeCounterexample(
  space: StateSpace,
  path: readonly Action[],
  rule: string,
): Counterexample {
  const steps: string[] = [];
  let row = space.initial;
  for (const action of path) {
    const step = space.apply(row, action);
    if (step.kind !== 'to')
      throw new Error('invalid counterexample path: a step has no successor state');
    row = step.row;
    steps.push(
      `${describeAction(space, action)} -> ${describeNode(space.summariesOf(row)[action.nodeIndex])}`,
    );
  }
  let end = rule;
  for (const action of space.actionsOf(row)) {
    const step = space.apply(row, action);
    if (step.kind !== 'broken' || step.rule !== rule) continue;
    steps.push(describeAction(space, action));
    end = step.detail;
    break;
  }
  return { initialStates: space.summariesOf(space.initial).map(describeNode), steps, end };
}

function describeAction(space: StateSpace, { nodeIndex, input, budget }: Action): string {
  const id = space.world.nodes[nodeIndex]?.id ?? '?';
  const localInput = space.automaton.inputOf(input);
  if (localInput.kind !== 'receive') return `${id} ${describeInput(localInput)}`;
  const again = budget === 'duplicates' ? ', which stays in flight,' : '';
  return `${id} receives${again} ${describeMessage(localInput.message)}`;
}

function describeInput(input: Exclude<LocalInput, { readonly kind: 'receive' }>): string {
  switch (input.kind) {
    case 'timeout':
      return 'times out';
    case 'heartbeat':
      return 'sends heartbeats';
    case 'resend':
      return 'retransmits its unacknowledged messages';
    case 'abandon':
      return 'aborts its leadership transfer';
    case 'crash':
      return 'crashes and restarts';
    case 'sync':
      return 'completes its oldest write';
    case 'saveSnapshot':
      return 'completes its snapshot';
    case 'propose':
      return `receives proposal ${input.request}`;
    case 'read':
      return `receives read request ${input.request}`;
    case 'transfer':
      return `is asked to transfer leadership to ${input.target}`;
    case 'change':
      return `receives a membership change to voters ${input.voters.join(' ')}, learners ${input.learners.join(' ')}`;
  }
}

/** Formats a message as its kind, sender, term and other fields, omitting fields that are constant in a model. */
function describeMessage(message: ModelMessage): string {
  const { kind, from, to: _to, term, ...rest } = message;
  const parts = Object.entries(rest).map(([name, value]) => {
    if (name === 'entries') return describeEntries(value as readonly Entry<number>[]);
    if (name === 'electionTicks' || name === 'priority' || name === 'data') return '';
    return `${name} ${JSON.stringify(value)?.replaceAll('"', '')}`;
  });
  return [`${kind} from ${from}`, `term ${term}`, ...parts.filter((it) => it !== '')].join(', ');
}

function describeEntries(entries: readonly Entry<number>[]): string {
  return `entries [${entries.map((entry) => describeEntry(entryKey(entry))).join(' ')}]`;
}

export function describeNode(summary: NodeSummary | undefined): string {
  if (summary === undefined) return '';
  const { id, role, term, votedFor, commitIndex, log, disk, diskTerm } = summary;
  const isOnDisk = JSON.stringify(log.codes) === JSON.stringify(disk.codes) && diskTerm === term;
  const onDisk = isOnDisk ? '' : `, on disk term ${diskTerm} log ${describeLog(disk)}`;
  const vote = votedFor === null ? '' : ` vote ${votedFor}`;
  const inMemory = `${role}, term ${term}${vote}, log ${describeLog(log)}, commit ${commitIndex}`;
  return `${id}: ${inMemory}${onDisk}`;
}

function describeLog({ base, keys }: LogSummary): string {
  const entries = keys.map(describeEntry).join(' ');
  return `[${base > 0 ? `..${base} ` : ''}${entries}]`;
}

/** Formats a log entry as its term, followed by `-` for a no-op, `:N` for proposal N, or the membership in braces. */
function describeEntry([term, payload]: EntryKey): string {
  if (payload === 'noop') return `${term}-`;
  if (typeof payload === 'number') return payload === 0 ? `${term}` : `${term}:${payload}`;
  const { voters, outgoing, learners } = payload;
  return `${term}{${voters.join('')}|${outgoing.join('')}|${learners.join('')}}`;
}
