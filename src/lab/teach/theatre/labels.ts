/** Short and long names of nodes, messages and entries in the cluster view. */

import type { MessageKind } from '../../../raft/index.ts';
import { commands } from '../../simulate/scenario/run.ts';
import { parseLine } from '../../simulate/scenario/script.ts';
import { lookUp } from '../../simulate/scenario/script-error.ts';
import type { DisplayedRole, MessageViewModel, NodeViewModel } from './view-model.ts';

export const roleNames: { readonly [role in DisplayedRole]: string } = {
  follower: 'follower',
  preCandidate: 'pre-candidate',
  candidate: 'candidate',
  leader: 'leader',
  learner: 'learner',
  outside: 'non-member',
  halted: 'halted',
  down: 'down',
};

const kinds: { readonly [kind in MessageKind]: { readonly short: string; readonly long: string } } =
  {
    preVoteRequest: {
      short: 'pre-vote?',
      long: 'Asks whether the receiver would grant a vote, without changing its state. (PreVote)',
    },
    preVoteResponse: { short: 'pre-vote', long: 'Grants or refuses a pre-vote.' },
    voteRequest: { short: 'vote?', long: 'Asks for a vote in a new term. (RequestVote)' },
    voteResponse: { short: 'vote', long: 'Grants or refuses a vote.' },
    newerTerm: { short: 'newer', long: 'Notifies a stale node of a newer term.' },
    appendRequest: {
      short: 'append',
      long: 'Log entries for a follower, with the index and term of the preceding entry. (AppendEntries)',
    },
    appendResponse: { short: 'ok', long: 'Reports the match index, or a log mismatch.' },
    heartbeatRequest: { short: 'beat', long: 'Asks a follower to confirm the leader. (heartbeat)' },
    heartbeatResponse: { short: 'yes', long: 'Acknowledges a heartbeat.' },
    commitHint: {
      short: 'commit',
      long: "Announces the leader's commit index. (commit hint)",
    },
    snapshotRequest: { short: 'snap', long: 'A chunk of a snapshot. (InstallSnapshot)' },
    snapshotResponse: {
      short: 'snap ok',
      long: 'Requests the next chunk, or reports that the snapshot is complete.',
    },
    readIndexRequest: { short: 'read?', long: 'Asks the leader for a read index.' },
    readIndexResponse: {
      short: 'read',
      long: 'The index that a follower must apply before it serves its reads.',
    },
    timeoutNow: {
      short: 'lead!',
      long: 'Transfers leadership: the receiver starts an election at once.',
    },
  };

/** Returns the one- or two-word label of a message in the cluster view. */
export function shortName({ kind, fields }: Pick<MessageViewModel, 'kind' | 'fields'>): string {
  const words = fields.split(' ');
  const fieldOf = (name: string) =>
    words.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
  const { short } = kinds[kind];
  switch (kind) {
    case 'preVoteResponse':
    case 'voteResponse':
      return `${short} ${words.includes('granted') ? '✓' : '✗'}`;
    case 'appendRequest':
      return appendLabel(fieldOf('entries'));
    case 'appendResponse':
      return words.includes('accepted') ? `ok ${fieldOf('match')}` : 'no ✗';
    case 'commitHint':
      return `${short} ${fieldOf('commit')}`;
    case 'readIndexResponse':
      return `${short} ${fieldOf('index') ?? '✗'}`;
    default:
      return short;
  }
}

/**
 * Returns the label of an AppendEntries message: its only entry, its entry count, or "probe" if it has no entries.
 */
function appendLabel(entries: string | undefined): string {
  if (entries === undefined) return 'probe';
  // Split on commas, except those inside the braces of a membership entry.
  const words = entries.split(/,(?![^{]*\})/);
  const count = words.reduce((sum, word) => {
    const [, from, to] = /^(\d+)\.\.(\d+)@/.exec(word) ?? [];
    return sum + (from === undefined || to === undefined ? 1 : Number(to) - Number(from) + 1);
  }, 0);
  if (count > 1) return `append ${count}×`;
  const [, term, content] = /@(\d+)(?::(.*))?$/.exec(entries) ?? [];
  if (content === undefined) return `append t${term}`;
  if (content.startsWith('{')) return 'append members';
  const word = content === 'noop' ? 'no-op' : content;
  return `append ${word.length > 8 ? `${word.slice(0, 7)}…` : word}`;
}

/** All details of a message, one per line. */
export function describe(
  message: Pick<MessageViewModel, 'kind' | 'fields' | 'from' | 'to'>,
): string {
  const { kind, fields, from, to } = message;
  return [`${kind}  ${from} → ${to}`, kinds[kind].long, '', ...fields.split(' ')].join('\n');
}

/** Returns the usage and description of the command on a script line, or an empty string if it is unknown. */
export function explainCommand(text: string): string {
  const command = lookUp(commands, parseLine(text, 1).step?.command ?? '');
  return command === undefined
    ? ''
    : `${command.usage}\n${command.description.replaceAll('`', '')}`;
}

/** Describes a node's state in one line, for screen readers. */
export function describeNode(node: NodeViewModel): string {
  const { id, role, term, vote, log, commitIndex, timer, disk } = node;
  const last = log.at(-1)?.index ?? node.snapshotIndex;
  const parts = [
    `${id}, ${roleNames[role]}, term ${term}`,
    vote === null ? 'has not voted' : `voted for ${vote}`,
    `last log index ${last}, commit index ${commitIndex}`,
  ];
  if (timer !== null) parts.push(describeTimer(node));
  if (disk.pendingWrites > 0) parts.push(`${disk.pendingWrites} disk writes pending`);
  return parts.join('; ');
}

export function describeTimer({ timer }: NodeViewModel): string {
  if (timer === null) return 'not running';
  const left = Math.max(0, timer.total - timer.elapsed);
  const what = timer.kind === 'election' ? 'election timer' : 'heartbeat';
  return `${what}: ${left} of ${timer.total} ticks left`;
}
