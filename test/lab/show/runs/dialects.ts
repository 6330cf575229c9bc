/** Rewrites the course's Raft messages in the wire formats that other programs use. */

import type { Body } from '../../../../src/maelstrom/message.ts';

/** Returns the body as a program of the dialect would send it, or null if such a program would send nothing. */
export type Dialect = (body: Body) => Body | null;

interface Entry {
  readonly term: number;
  readonly command: unknown;
}

interface Style {
  /** The last index of an empty log. */
  readonly emptyIndex?: number;
  readonly suffix?: string;
  readonly entry?: (entry: Entry) => unknown;
  /** Whether messages have `msg_id` and `in_reply_to`. */
  readonly hasIds?: boolean;
}

const dummy: Entry = { term: 0, command: null };

/** The format of Maelstrom's Raft tutorial, or a variation of it. */
export function tutorial(style: Style = {}): (body: Body) => Body {
  const { emptyIndex = 1, suffix = '_res', hasIds = true } = style;
  const { entry = ({ term, command }) => ({ term, op: command }) } = style;
  const index = (value: unknown): number => Number(value) + emptyIndex;
  const translations: { [type: string]: (body: Body) => object } = {
    RequestVote: (body) => ({
      type: 'request_vote',
      candidate_id: body['candidateId'],
      last_log_index: index(body['lastLogIndex']),
      last_log_term: body['lastLogTerm'],
    }),
    RequestVoteResult: (body) => ({
      type: `request_vote${suffix}`,
      vote_granted: body['voteGranted'],
    }),
    AppendEntries: (body) => ({
      type: 'append_entries',
      leader_id: body['leaderId'],
      prev_log_index: index(body['prevLogIndex']),
      prev_log_term: body['prevLogTerm'],
      entries: (body['entries'] as unknown as Entry[]).map(entry),
      leader_commit:
        body['leaderCommit'] === 0 ? Math.min(0, emptyIndex) : index(body['leaderCommit']),
    }),
    AppendEntriesResult: (body) => ({ type: `append_entries${suffix}`, success: body['success'] }),
  };
  return (body) => {
    const { type, term, msg_id, in_reply_to } = body;
    if (type === 'init') return body;
    const fields = translations[type]?.(body) ?? { type: 'forward', request: body };
    return JSON.parse(JSON.stringify({ ...fields, term, ...(hasIds && { msg_id, in_reply_to }) }));
  };
}

type Fields = { readonly [name: string]: unknown };

/** Changes fields of the messages of one type. A field that is set to undefined is removed. */
function edit(
  type: string,
  change: (body: Body) => Fields,
  base = tutorial(),
): (body: Body) => Body {
  return (original) => {
    const body = base(original);
    return body.type === type ? JSON.parse(JSON.stringify({ ...body, ...change(body) })) : body;
  };
}

function mapFields(
  change: (name: string, value: unknown) => [string, unknown][],
  base = tutorial(),
): Dialect {
  return (body) => {
    if (body.type === 'init') return body;
    const fields = Object.entries(base(body)).flatMap(([name, value]): [string, unknown][] =>
      /^(type|msg_id|in_reply_to)$/.test(name) ? [[name, value]] : change(name, value),
    );
    return Object.fromEntries(fields) as Body;
  };
}

const entriesOf = (body: Body): unknown[] => body['entries'] as unknown[];
const pascalCase = (name: string): string =>
  name.replace(/(^|_)(.)/g, (_all, _separator, letter) => letter.toUpperCase());
let shuffles = 0;

/** Formats in which every check applies. */
export const clearDialects: { readonly [name: string]: Dialect } = {
  'the tutorial’s format': tutorial(),
  'the suffix _ok, and no dummy entry': tutorial({ emptyIndex: 0, suffix: '_ok' }),
  'a log that starts at index 0': tutorial({ emptyIndex: -1 }),
  'no message IDs': tutorial({ hasIds: false }),
  'tuples as entries': tutorial({ entry: ({ term, command }) => [term, command] }),
  'commands as strings': tutorial({
    entry: ({ term, command }) => ({ data: JSON.stringify(command), term }),
  }),
  'commands whose fields change order': tutorial({
    entry: ({ term, command }) => {
      const fields = Object.entries(command ?? {});
      return { Term: term, Op: Object.fromEntries(shuffles++ % 2 ? fields.reverse() : fields) };
    },
  }),
  'previous_log_index in PascalCase': mapFields((name, value) => [
    [pascalCase(name.replace('prev_', 'previous_')), value],
  ]),
  'fields omitted when they are 0, false or empty': mapFields(
    (name, value) => (/^(0|false|)$/.test(String(value)) ? [] : [[name, value]]),
    tutorial({ emptyIndex: 0 }),
  ),
  'a dummy entry that is replicated': edit('append_entries', (body) =>
    body['prev_log_term'] === 0
      ? { prev_log_index: 0, entries: [{ term: 0, op: null }, ...entriesOf(body)] }
      : {},
  ),
  'requests that repeat their previous entry': edit('append_entries', (body) => ({
    entries: [{ ...dummy, term: body['prev_log_term'] }, ...entriesOf(body)],
  })),
  'the course’s names with a dummy entry': (body) => {
    const names = ['lastLogIndex', 'prevLogIndex', 'leaderCommit', 'matchIndex'];
    const shifted = names.flatMap((name) => (name in body ? [[name, Number(body[name]) + 1]] : []));
    return { ...body, ...Object.fromEntries(shifted) };
  },
};

/** Formats that hide part of the state, but allow no false conclusion. */
export const incompleteDialects: { readonly [name: string]: Dialect } = {
  'heartbeats with log fields of 0': edit('append_entries', (body) =>
    entriesOf(body).length === 0 ? { prev_log_index: 0, prev_log_term: 0 } : {},
  ),
  'a commit index as the last log index of a candidate': edit('request_vote', () => ({
    last_log_index: 1,
  })),
  'votes with the voter’s earlier term': edit('request_vote_res', (body) => ({
    term: Number(body['term']) - 1,
  })),
  'no response to a rejected request': (body) =>
    body['success'] === false ? null : tutorial({ hasIds: false })(body),
};

let changes = 0;

/** Formats that would cause false reports, each with the warning that it must get instead. */
export const ambiguousDialects: { readonly [name: string]: readonly [Dialect, RegExp] } = {
  'a count of entries as the commit index': [
    edit(
      'append_entries',
      (body) => ({ leader_commit: Number(body['leader_commit']) + 1 }),
      tutorial({ emptyIndex: -1 }),
    ),
    /Commit indexes were not drawn, and logs were not checked .* a count of entries/,
  ],
  'the first entry’s term as the previous term': [
    edit('append_entries', (body) => ({
      prev_log_term: (entriesOf(body)[0] as Entry | undefined)?.term ?? body['prev_log_term'],
    })),
    /Logs were neither drawn nor checked .* fit neither/,
  ],
  'index 0 for both the empty log and the first entry': [
    edit(
      'append_entries',
      (body) => ({ prev_log_index: Math.max(0, Number(body['prev_log_index'])) }),
      tutorial({ emptyIndex: -1 }),
    ),
    /Logs were neither drawn nor checked .* fit neither/,
  ],
  'unknown names for the previous entry': [
    edit('append_entries', () => ({ prev_log_index: undefined, prev_log_term: undefined })),
    /Logs were neither drawn nor checked .* no prev_log_index/,
  ],
  'an unknown name for the entries': [
    edit('append_entries', (body) => ({ entries: undefined, suffix: body['entries'] })),
    /Logs were neither drawn nor checked .* unknown fields \(.*suffix/,
  ],
  'an unknown name for the commands': [
    tutorial({ entry: ({ term, command }) => ({ term, msg: command }) }),
    /Commands were not compared .* no entry had the field "command".*\(msg\)/,
  ],
  'the log fields inside an envelope': [
    (body) => {
      const { type, term, ...payload } = tutorial()(body) ?? body;
      return type === 'append_entries' ? { type, term, payload } : { type, term, ...payload };
    },
    /Logs were neither drawn nor checked .* no append request had the field "entries".*\(payload\)/,
  ],
  'tuples with several integers': [
    tutorial({ entry: ({ term, command }) => [7, term, command] }),
    /Logs were neither drawn nor checked .* term of an entry/,
  ],
  'commands that gain a field': [
    tutorial({ entry: ({ term, command }) => ({ term, op: { command, sends: changes++ } }) }),
    /Commands were not compared .* changed/,
  ],
  'an unknown name for a granted vote': [
    edit('request_vote_res', (body) => ({ vote_granted: undefined, yes: body['vote_granted'] })),
    /Votes were not checked .* no response with vote_granted/,
  ],
  'votes with the voter’s earlier term, and without IDs': [
    edit(
      'request_vote_res',
      (body) => ({ term: Number(body['term']) - 1 }),
      tutorial({ hasIds: false }),
    ),
    /Votes were not checked .* matches no request/,
  ],
};
