/**
 * The names that Raft programs give to their messages and fields. Most follow Maelstrom's Raft tutorial. Names are
 * compared in lower case and without separators, so `prev_log_index` and `PrevLogIndex` are both `prevlogindex`.
 */

export type RaftType = `${'RequestVote' | 'AppendEntries'}${'' | 'Result'}`;

const types: Record<RaftType, RegExp> = {
  RequestVote: /^(requestvote(req|request|rpc|args)?|vote(req|request))$/,
  RequestVoteResult: /^(request)?vote(res|resp|response|result|reply|ok)$/,
  AppendEntries: /^append(entry|entries)(req|request|rpc|args)?$/,
  AppendEntriesResult: /^append(entry|entries)?(res|resp|response|result|reply|ok)$/,
};

export type Field =
  | 'term'
  | 'candidateId'
  | 'leaderId'
  | 'lastLogTerm'
  | 'voteGranted'
  | 'prevLogIndex'
  | 'prevLogTerm'
  | 'entries'
  | 'leaderCommit'
  | 'success'
  | 'command';

const fields: Record<Field, RegExp> = {
  term: /^(current)?term$/,
  candidateId: /^candidate(id)?$/,
  leaderId: /^leader(id)?$/,
  lastLogTerm: /^lastlogterm$/,
  voteGranted: /^(vote)?granted$/,
  prevLogIndex: /^prev(ious)?(log)?(index|idx)$/,
  prevLogTerm: /^prev(ious)?(log)?term$/,
  entries: /^(log)?entries$/,
  leaderCommit: /^(leadercommit|(leader)?commit(index|idx))$/,
  success: /^success$/,
  command: /^(op|operation|command|cmd|data)$/,
};

export type Fields = { readonly [name in Field]?: unknown };

/** Returns the course's name for a message type, or null if it is not one of Raft's four messages. */
export const raftTypeOf = (type: string): RaftType | null => lookUp(types, type);

/** Returns the course's name for a field, or null if it is not known. */
export const fieldOf = (name: string): Field | null => lookUp(fields, name);

/** Returns the known fields of a message or an entry, under the course's names. */
export function fieldsOf(object: object): Fields {
  const found: { [name in Field]?: unknown } = {};
  for (const [name, value] of Object.entries(object)) {
    const field = fieldOf(name);
    if (field !== null) found[field] ??= value;
  }
  return found;
}

/** Returns the names of the fields of a message or an entry that are neither known nor part of every message. */
export const unknownFieldsOf = (object: object): string[] =>
  Object.keys(object).filter(
    (name) => fieldOf(name) === null && !['type', 'msg_id', 'in_reply_to'].includes(name),
  );

function lookUp<Name extends string>(table: Record<Name, RegExp>, name: string): Name | null {
  const plain = name.replace(/[^a-z]/gi, '').toLowerCase();
  for (const known in table) if (table[known].test(plain)) return known;
  return null;
}
