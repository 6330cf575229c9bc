/** Short names of messages, spans and operations. */

import { reasonLabels } from '../../../../../observe/pages/format.ts';
import { noTerm } from '../../diagram/format.ts';
import type { Model, Operation, Span } from './model.ts';

/** A summary of a message, short enough to label its arrow. */
export function describeMessage(model: Model, message: number): string {
  const type = model.typeOf(message);
  const field = (...path: string[]): unknown => model.field(message, ...path);
  switch (type) {
    case 'preVoteRequest':
    case 'PreVote':
      return `pre-vote? t${field('term')}`;
    case 'voteRequest':
    case 'RequestVote':
      return `vote? t${field('term')}`;
    case 'preVoteResponse':
      return field('granted') === true ? 'pre-vote: yes' : 'pre-vote: no';
    case 'voteResponse':
      return field('granted') === true ? 'vote: yes' : 'vote: no';
    case 'appendRequest':
      return describeAppend(field('prevIndex'), field('entries'));
    case 'appendResponse':
      return field('result', 'kind') === 'accepted'
        ? `ok ≤ ${field('result', 'matchIndex')}`
        : `no, try ${field('result', 'hintIndex')}`;
    case 'heartbeatRequest':
      return `heartbeat, c ${field('commitIndex')}`;
    case 'heartbeatResponse':
      return `alive, ≤ ${field('matchIndex')}`;
    case 'commitHint':
      return `committed ${field('commitIndex')}`;
    case 'readIndexRequest':
      return 'read?';
    case 'readIndexResponse':
      return field('index') === null ? 'read: busy' : `read at ${field('index')}`;
    case 'snapshotRequest':
      return `snapshot ${field('snapshot', 'index') ?? ''} @${field('offset')}`;
    case 'snapshotResponse':
      return field('result', 'kind') === 'installed' ? 'installed' : 'next chunk';
    case 'newerTerm':
      return `term is ${field('term')}`;
    case 'timeoutNow':
      return 'campaign now';
    case 'forwardRequest':
      return 'forward';
    case 'forwardQuestion':
      return 'forwarded?';
    case 'forwardResponse':
      return 'forward reply';
    default:
      return describeCourseMessage(type, field);
  }
}

/** Labels the remaining message types of the Raft course's wire format (docs/learn/course/wire.md). */
function describeCourseMessage(type: string, field: (name: string) => unknown): string {
  const textOf = (name: string): string => formatValue(field(name) ?? '');
  const yesOrNo = (name: string): string => (field(name) === true ? 'yes' : 'no');
  switch (type) {
    case 'RequestVoteResult':
    case 'PreVoteResult':
      return `${yesOrNo('voteGranted')} t${field('term')}`;
    case 'AppendEntries': {
      const entries = field('entries');
      const isEmpty = Array.isArray(entries) && entries.length === 0;
      const what = isEmpty ? 'heartbeat' : describeAppend(field('prevLogIndex'), entries);
      return `${what}, t${field('term')}, commit ${field('leaderCommit')}`;
    }
    case 'AppendEntriesResult':
      return `${yesOrNo('success')} t${field('term')}`;
    case 'InstallSnapshot':
      return `snapshot ${field('lastIncludedIndex')} @${field('offset')}, t${field('term')}`;
    case 'InstallSnapshotResult':
      return `result t${field('term')}`;
    case 'read':
      return `read ${textOf('key')}`;
    case 'read_ok':
      return `read_ok ${textOf('value')}`;
    case 'write':
      return `write ${textOf('key')}=${textOf('value')}`;
    case 'cas':
      return `cas ${textOf('key')} ${textOf('from')}→${textOf('to')}`;
    case 'error':
      return `error ${textOf('code')}`;
    default:
      return type;
  }
}

function describeAppend(prevIndex: unknown, entries: unknown): string {
  const first = Number(prevIndex) + 1;
  if (!Array.isArray(entries)) return `append from ${first}`;
  if (entries.length === 0) return `append after ${first - 1}?`;
  const last = first + entries.length - 1;
  return last === first ? `append ${first}` : `append ${first}–${last}`;
}

const roles: { readonly [role: string]: string } = {
  preCandidate: 'pre-candidate',
  unknown: 'up, role unknown',
  unseen: 'role not revealed',
};

export const describeRole = (role: string): string => roles[role] ?? role;

const reasons: { readonly [reason: string]: string } = reasonLabels;

export function describeSpan({ role, term, leader, votedFor, reason }: Span): string {
  const termText = term === noTerm || role === 'unknown' ? '' : `, term ${term}`;
  const parts = [describeRole(role) + termText];
  if (role === 'follower' && leader !== null) parts.push(`follows ${leader}`);
  if (votedFor !== null && role !== 'leader') parts.push(`has voted for ${votedFor}`);
  const why = reason === null ? undefined : reasons[reason];
  if (why !== undefined) parts.push(`because ${why}`);
  else if (reason !== null) parts.push(reason);
  return parts.join('; ');
}

export function describeOperation({ f, key, value, client }: Operation): string {
  const what = [key, value].filter((it) => it !== null).map((it) => ` ${formatValue(it)}`);
  return `${f}${what.join('')} by ${client}`;
}

export function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

export const outcomeDescriptions: { readonly [outcome: string]: string } = {
  ok: 'took effect',
  no: 'negative reply (cas mismatch or missing key)',
  fail: 'definitely did not take effect',
  info: 'may or may not have taken effect',
  open: 'was not answered before the trace ended',
};
