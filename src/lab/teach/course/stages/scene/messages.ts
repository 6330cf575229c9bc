/** Types of the message bodies in docs/learn/course/wire.md. `NodeProcess` has already validated their format. */

import type { Message } from '../../../../check/wire/violation.ts';

export type Body = Message['body'];

/** A client's request, or null for a no-op. */
export type Command = Body | null;

export type Entry = { readonly term: number; readonly command: Command };

type VoteRequest = {
  readonly term: number;
  readonly candidateId: string;
  readonly lastLogIndex: number;
  readonly lastLogTerm: number;
};

type Vote = { readonly term: number; readonly voteGranted: boolean };

type Fields = {
  RequestVote: VoteRequest;
  RequestVoteResult: Vote;
  PreVote: VoteRequest;
  PreVoteResult: Vote;
  AppendEntries: {
    readonly term: number;
    readonly leaderId: string;
    readonly prevLogIndex: number;
    readonly prevLogTerm: number;
    readonly entries: readonly Entry[];
    readonly leaderCommit: number;
  };
  AppendEntriesResult: {
    readonly term: number;
    readonly success: boolean;
    readonly matchIndex?: number | null;
  };
  InstallSnapshot: {
    readonly term: number;
    readonly leaderId: string;
    readonly lastIncludedIndex: number;
    readonly lastIncludedTerm: number;
    readonly offset: number;
    readonly done: boolean;
  };
};

export type BodyOf<Type extends keyof Fields> = { readonly type: Type } & Fields[Type];

export function is<Type extends keyof Fields>(
  body: Body | undefined,
  type: Type,
): body is Body & BodyOf<Type> {
  return body?.type === type;
}

/** The sender's current term, or null if the message does not reveal it. */
export function termOf(body: Body): number | null {
  if (is(body, 'PreVote') || (is(body, 'PreVoteResult') && body.voteGranted)) return null;
  return typeof body['term'] === 'number' ? body['term'] : null;
}

/** Whether this is a request that only a leader sends. */
export function isLeaderRequest(
  body: Body,
): body is Body & (BodyOf<'AppendEntries'> | BodyOf<'InstallSnapshot'>) {
  return is(body, 'AppendEntries') || is(body, 'InstallSnapshot');
}

/** Whether the message is an InstallSnapshot or a non-empty AppendEntries. */
export function hasEntries({ body }: Message): boolean {
  return is(body, 'InstallSnapshot') || (is(body, 'AppendEntries') && body.entries.length > 0);
}

/** Builds a log with the given entry terms. Each entry writes its position to the key `100 * term + position`. */
export function logOf(terms: readonly number[]): Entry[] {
  return terms.map((term, at) => ({
    term,
    command: { type: 'write', key: 100 * term + at + 1, value: at + 1 },
  }));
}

/** Formats a log as the list of its entries' terms, such as `[1 1 2]`. */
export function formatLog(log: readonly { readonly term: number | null }[]): string {
  const terms = log.map(({ term }) => term ?? '?');
  if (terms.length <= 16) return `[${terms.join(' ')}]`;
  return `[${terms.slice(0, 3).join(' ')} … ${terms.slice(-3).join(' ')}] (${terms.length} entries)`;
}

/** Deletes conflicting entries and appends new ones (Raft paper, Figure 2, AppendEntries steps 3 and 4). */
export function storeEntries(
  log: { readonly term: number | null }[],
  { prevLogIndex, entries }: BodyOf<'AppendEntries'>,
): void {
  for (const [offset, entry] of entries.entries()) {
    const at = prevLogIndex + offset;
    if (log[at]?.term !== entry.term) log.length = at;
    log[at] = entry;
  }
}

/** Whether the log has an entry with this index and term (Raft paper, Figure 2, AppendEntries step 2). */
export function hasEntry(
  log: readonly { readonly term: number | null }[],
  index: number,
  term: number,
): boolean {
  return (index === 0 ? 0 : log[index - 1]?.term) === term;
}
