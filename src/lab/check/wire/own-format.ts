/** Translates the messages of raftwright's own node to the course's format, as far as the safety checks need them. */

import type { Message } from './violation.ts';

type Body = Message['body'];

/** A line between two nodes. A relayed envelope travels in several. */
export interface OwnLine {
  /** The same for all lines that carry one relayed envelope. Null for a direct one. */
  readonly relayKey: string | null;
  /** The envelope's messages, if this line is its first. */
  readonly messages: readonly Message[];
  readonly isLast: boolean;
}

/** Whether the first message between the nodes of a run shows that they are raftwright's own. */
export function startsOwnFormat({ type, round, isTransfer }: Body): boolean {
  if (type === 'preVoteRequest') return typeof round === 'number';
  return type === 'voteRequest' && typeof isTransfer === 'boolean';
}

export function readOwnLine({ src, dest, body }: Message): OwnLine {
  if (body.type !== 'relay')
    return { relayKey: null, messages: messagesIn(src, dest, body), isLast: true };
  const { origin, number, path, message } = body as unknown as Relay;
  const messages = origin === src ? messagesIn(src, path.at(-1) ?? dest, message) : [];
  return { relayKey: `${origin} ${number}`, messages, isLast: path.length === 0 };
}

interface Relay {
  readonly origin: string;
  readonly number: number;
  readonly path: readonly string[];
  readonly message: Body;
}

function messagesIn(src: string, dest: string, envelope: Body): Message[] {
  const { type, parts } = envelope;
  const bodies: Body[] =
    type !== 'bundle' ? [envelope] : typeof parts === 'string' ? JSON.parse(parts) : parts;
  return bodies.flatMap((own) => {
    const body = translate(src, own);
    return body === null ? [] : { src, dest, body };
  });
}

function translate(src: string, own: Body): Body | null {
  const { type, term } = own;
  const { lastLogIndex, lastLogTerm, granted } = own;
  switch (type) {
    case 'voteRequest':
      return { type: 'RequestVote', term, candidateId: src, lastLogIndex, lastLogTerm } as Body;
    case 'voteResponse':
      return { type: 'RequestVoteResult', term, voteGranted: granted } as Body;
    case 'appendRequest': {
      const { prevIndex: prevLogIndex, prevTerm: prevLogTerm, commitIndex: leaderCommit } = own;
      const entries = (own['entries'] as { term: number; command?: unknown }[]).map((entry) => ({
        term: entry.term,
        command: JSON.stringify(entry.command) ?? null,
      }));
      const fields = { term, leaderId: src, prevLogIndex, prevLogTerm, entries, leaderCommit };
      return { type: 'AppendEntries', ...fields } as Body;
    }
    case 'appendResponse': {
      // A rejection does not name its request, and a wrong guess would look like a lost log.
      const { matchIndex } = own['result'] as { matchIndex?: number };
      if (matchIndex === undefined) return null;
      return { type: 'AppendEntriesResult', term, success: true, matchIndex } as Body;
    }
    case 'snapshotRequest': {
      const last = own['snapshot'] as { index: number; term: number };
      const fields = { lastIncludedIndex: last.index, lastIncludedTerm: last.term };
      return { type: 'InstallSnapshot', term, leaderId: src, ...fields } as Body;
    }
    default:
      return null;
  }
}
