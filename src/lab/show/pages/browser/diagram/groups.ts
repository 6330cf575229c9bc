/** Groups of message kinds, each with its own colour and line style. */

export interface Group {
  readonly name: string;
  readonly label: string;
  /** The CSS variable that holds the group's colour. */
  readonly colour: string;
  /** The dash pattern in pixels; empty for a solid line. */
  readonly dash: readonly number[];
  readonly width: number;
  /** The shape of the arrowhead. For responses, the arrowhead is not filled. */
  readonly head: 'triangle' | 'diamond' | 'barb';
  readonly help: string;
  /** Whether this is steady background traffic, which is drawn as density bars sooner than other messages are. */
  readonly isRoutine: boolean;
  /** Whether the group's messages are hidden until the user enables them in the legend. */
  readonly isHiddenByDefault?: boolean;
}

export const groups: readonly Group[] = [
  {
    name: 'preVote',
    label: 'pre-votes',
    colour: '--m-pre-vote',
    dash: [2, 3],
    width: 1.5,
    head: 'diamond',
    help: 'pre-votes, with which a node checks whether it could win an election, without changing any term',
    isRoutine: false,
  },
  {
    name: 'vote',
    label: 'votes',
    colour: '--m-vote',
    dash: [7, 4],
    width: 2,
    head: 'diamond',
    help: 'vote requests and their responses',
    isRoutine: false,
  },
  {
    name: 'append',
    label: 'appends',
    colour: '--m-append',
    dash: [],
    width: 1.5,
    head: 'triangle',
    help: 'log replication requests and their responses',
    isRoutine: true,
  },
  {
    name: 'heartbeat',
    label: 'heartbeats',
    colour: '--m-heartbeat',
    dash: [1.5, 2.5],
    width: 1,
    head: 'barb',
    help: 'the leader’s heartbeats, which carry its commit index',
    isRoutine: true,
  },
  {
    name: 'snapshot',
    label: 'snapshots',
    colour: '--m-snapshot',
    dash: [],
    width: 2.5,
    head: 'triangle',
    help: 'snapshot chunks, for a follower that is too far behind',
    isRoutine: false,
  },
  {
    name: 'read',
    label: 'read index',
    colour: '--m-read',
    dash: [4, 2, 1, 2],
    width: 1.2,
    head: 'barb',
    help: 'ReadIndex requests and responses, for linearizable reads',
    isRoutine: true,
  },
  {
    name: 'forward',
    label: 'forwarded',
    colour: '--m-forward',
    dash: [10, 2],
    width: 1.2,
    head: 'barb',
    help: 'a client’s command, forwarded to the leader',
    isRoutine: true,
  },
  {
    name: 'order',
    label: 'term, transfer',
    colour: '--m-order',
    dash: [],
    width: 2,
    head: 'diamond',
    help: 'notices of a newer term, and TimeoutNow for leadership transfer',
    isRoutine: false,
  },
  {
    name: 'probe',
    label: 'link probes',
    colour: '--m-probe',
    dash: [1, 4],
    width: 1,
    head: 'barb',
    help: 'probes that find working links, so that messages can be relayed around broken ones',
    isRoutine: true,
    isHiddenByDefault: true,
  },
  {
    name: 'client',
    label: 'client requests',
    colour: '--ink',
    dash: [],
    width: 1.2,
    head: 'barb',
    help: 'reads, writes and compare-and-sets, and their replies',
    isRoutine: true,
  },
  {
    name: 'other',
    label: 'other',
    colour: '--m-other',
    dash: [3, 3],
    width: 1,
    head: 'barb',
    help: 'everything else',
    isRoutine: true,
  },
];

const patterns: readonly (readonly [RegExp, string])[] = [
  [/pre_?vote/i, 'preVote'],
  [/vote/i, 'vote'],
  [/heartbeat|commit_?hint|ping/i, 'heartbeat'],
  [/append|replicate/i, 'append'],
  [/snapshot/i, 'snapshot'],
  [/read_?index/i, 'read'],
  [/forward|proxy/i, 'forward'],
  [/^((read|write|cas)(_ok)?|error)$/, 'client'],
  [/survey/i, 'probe'],
  [/timeout_?now|newer_?term|transfer/i, 'order'],
];

/**
 * The index of a message type's group. Matches by pattern, because other node programs name their types differently.
 */
export function groupOf(type: string): number {
  const name = patterns.find(([pattern]) => pattern.test(type))?.[1] ?? 'other';
  return groups.findIndex((group) => group.name === name);
}

export function isResponse(type: string): boolean {
  return /(response|reply|result|_res|_ok|ack)$/i.test(type);
}
