/**
 * The messages of store/api/doctor.ts and store/api/browsing.ts, as the gateway encodes them: numbers are strings,
 * bytes are base64, and default values are omitted. Those files need Node.js, so a page cannot import them.
 */

type Fields<Name extends string, Others = unknown> = {
  readonly [name in Name]?: string;
} & Readonly<Partial<Others>>;

type Header = Fields<'member_id' | 'revision'>;

export type Verdict = 'well' | 'attention' | 'broken';

export type Finding = Fields<'severity' | 'what' | 'cause' | 'remedy'>;

export type Member = Fields<
  'ID' | 'name' | 'role' | 'version' | 'lag' | 'syncMicros' | 'stateBytes',
  { state: 'up' | 'unreachable' | 'not started'; clientURLs: readonly string[] }
>;

export type Link = Fields<'from' | 'to' | 'roundTripMicros'>;

export type MemberList = Fields<
  never,
  { header: Header; members: readonly Member[]; links: readonly Link[] }
>;

export type Diagnosis = MemberList &
  Fields<'summary', { verdict: Verdict; findings: readonly Finding[]; facts: readonly string[] }>;

export type Excerpt = Fields<'value_start' | 'value_bytes' | 'version' | 'mod_revision' | 'lease'>;

export type ListRow = Fields<'name' | 'keys', { newest: Excerpt }>;

export type ListResponse = Fields<'next', { rows: readonly ListRow[] }>;

export type HistoryResponse = Fields<never, { versions: readonly Excerpt[]; more: boolean }>;

export type Usage = Fields<'name' | 'keys' | 'bytes' | 'history_bytes', { is_key: boolean }>;

export type SpaceResponse = Fields<
  'read_bytes',
  { header: Header; total: Usage; largest: readonly Usage[] }
>;
