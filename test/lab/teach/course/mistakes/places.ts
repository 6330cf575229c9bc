/** Helpers that patch frequently used locations in course/raft.ts, for building seeded mistakes. */

import { after, before, type Replacement } from '../short-raft.ts';

/** Inserts code that runs when the saved state is restored. */
export const onStart = (code: string): Replacement =>
  after('Object.assign(this, wire.saved);', code);

/** Inserts code that runs before any timer fires. It can use `now`. */
export const onTick = (code: string): Replacement => after('this.now = now;', code);

/** Inserts code that runs before a later term is adopted. It can use `src` and `body`. */
export const onMessage = (code: string): Replacement =>
  after('const { src, body } = message;', code);

/** Inserts code that runs for a client's `request` and its `command`, in any role. */
export const onCommand = (code: string): Replacement =>
  after('onCommand(request: Message, command: Command): void {', code);

/** Inserts code that runs before the node leaves its term and role. It can use the new `term`. */
export const onNewTerm = (code: string): Replacement =>
  after('enterTerm(term: number): void {', code);

/** Inserts code that runs in a new leader, before it sends anything. */
export const onVictory = (code: string): Replacement => after("this.role = 'leader';", code);

/** Replaces the condition under which the node adopts the term of an incoming message. */
export const adoptIf = (condition: string): Replacement => [
  "'term' in body && body.term > this.currentTerm",
  `'term' in body && (${condition})`,
];

/** Replaces the AppendEntries consistency check, so that the follower rejects a request when `condition` is true. */
export const refuseIf = (condition: string): Replacement => [
  'this.termAt(prevLogIndex) !== prevLogTerm',
  condition,
];

/**
 * A correct variant in which the leader matches responses to requests by `msg_id`. Further patches can use
 * `request.count`, the number of entries in the matching request.
 */
export const byMsgId: readonly Replacement[] = [
  onStart('this.requests = new Map();'),
  ['this.wire.send<AppendEntries>(', 'const id = this.wire.send<AppendEntries>('],
  after(
    'leaderCommit: this.commitIndex,\n    });',
    'this.requests.set(id, { term: this.currentTerm, prevLogIndex, count: Math.min(this.log.length - prevLogIndex, maxEntriesPerMessage) });',
  ),
  before(
    '    const matchIndex = this.matchIndex.get',
    'const request = this.requests.get(result.in_reply_to); if (request?.term !== this.currentTerm) return; result.matchIndex = request.prevLogIndex + request.count;',
  ),
];

/**
 * Makes the leader set nextIndex and matchIndex to these expressions on a successful response, once per request. The
 * expressions can refer to the matching `request`.
 */
export const onSuccessSet = (nextIndex: string, matchIndex: string): Replacement[] => [
  ...byMsgId,
  ['result.success && result.matchIndex > matchIndex', 'result.success'],
  [
    'this.matchIndex.set(peer, result.matchIndex);',
    `this.requests.delete(result.in_reply_to); this.matchIndex.set(peer, ${matchIndex});`,
  ],
  ['this.nextIndex.set(peer, result.matchIndex + 1);', `this.nextIndex.set(peer, ${nextIndex});`],
];
