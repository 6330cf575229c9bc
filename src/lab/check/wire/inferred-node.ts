/**
 * Infers the role, term, log and commit index of one node from the messages that it sends.
 *
 * A program with several threads may print a message long after it has created it. So a message that fits an earlier
 * state changes nothing, unless it answers a request that arrived after the node had left that state.
 */

import type { ShownState } from '../../../observe/pages/cluster/history.ts';
import type { TermRun } from '../../../observe/samples/sample.ts';
import type { RecordedMessage } from './journal.ts';
import { type LogTree, root } from './log-tree.ts';
import {
  type AppendEntries,
  isOfType,
  type LogPosition,
  requestOf,
  termOf,
} from './message-accessors.ts';
import { RestartEvidence } from './restart-evidence.ts';

/** State changes that only extend the log or advance the commit index are merged within intervals of this length. */
const resolutionMs = 100;

/**
 * A leader that sends nothing for this long may have stepped down, so its role becomes unknown. The course requires
 * heartbeats less than a second apart.
 */
const maxLeaderSilenceMs = 1500;

const maxPendingRequests = 10_000;

/** A follower accepted a request that conflicts with an entry which it knew to be committed. */
export interface Overwrite {
  readonly index: number;
  readonly evidence: readonly RecordedMessage[];
}

export class InferredNode {
  /** The node's inferred states over time, oldest first. */
  readonly states: ShownState[] = [];
  readonly restarts: RestartEvidence = new RestartEvidence();
  readonly #tree: LogTree;
  #role: ShownState['role'] = 'unknown';
  #term = 0;
  #leader: string | null = null;
  /** The position of the node's last log entry, or null until a message reveals it. */
  #last: LogPosition | null = null;
  #commitIndex = 0;
  /** The request that last raised the commit index. */
  #committedBy: RecordedMessage | null = null;
  /** The leaders' requests that have arrived and have no response yet. */
  #pending: RecordedMessage[] = [];
  /** The pending requests whose term the node had already left when they arrived. */
  readonly #arrivedStale = new WeakSet<RecordedMessage>();
  #lastActiveMs = 0;
  /**
   * Whether the last item of `states` records only an advance of the log or the commit index. If so, the next such
   * advance may replace that item.
   */
  #canCoalesce = false;

  constructor(tree: LogTree) {
    this.#tree = tree;
  }

  arrived(recorded: RecordedMessage): void {
    if (!isOfType(recorded, 'AppendEntries') && !isOfType(recorded, 'InstallSnapshot')) return;
    if (termOf(recorded) < this.#term) this.#arrivedStale.add(recorded);
    if (this.#pending.push(recorded) > maxPendingRequests) this.#pending.shift();
  }

  sent(recorded: RecordedMessage): Overwrite | null {
    const { src, body } = recorded.message;
    const term = termOf(recorded);
    switch (body.type) {
      case 'PreVote':
      case 'RequestVote':
        this.#campaigned(recorded);
        break;
      case 'AppendEntries':
      case 'InstallSnapshot':
        if (body.type === 'AppendEntries') this.#tree.add(requestOf(recorded));
        if (term < this.#term) break;
        this.#become('leader', term, src);
        this.#lastActiveMs = Math.max(this.#lastActiveMs, recorded.atMs);
        if (body.type === 'AppendEntries') this.#replicated(recorded);
        break;
      case 'PreVoteResult':
      case 'RequestVoteResult':
        // A granted pre-vote may carry the candidate's future term.
        if (body.type === 'RequestVoteResult' || !body['voteGranted']) this.#observeTerm(term);
        break;
      case 'AppendEntriesResult':
      case 'InstallSnapshotResult':
        return this.#responded(recorded);
      default:
        return null;
    }
    this.#record(recorded.atMs);
    return null;
  }

  /** Resets the inferred state after a crash, because only later messages can show what the node persisted. */
  crashed(atMs: number): void {
    this.restarts.crashed(this.#commitIndex);
    this.#become('unknown', 0, null);
    this.#last = null;
    this.#commitIndex = 0;
    this.#pending = [];
    this.#lastActiveMs = atMs;
    this.#record(atMs);
  }

  /**
   * Records that the node is paused until `untilMs`, so that its silence is not mistaken for stepping down. Pass
   * Infinity if the end is not yet known, and call again when the node resumes.
   */
  paused(untilMs: number): void {
    this.#lastActiveMs = untilMs;
  }

  /** Marks the role of a leader as unknown if it has stopped sending. */
  advance(nowMs: number): void {
    if (this.#role !== 'leader' || nowMs < this.#lastActiveMs + maxLeaderSilenceMs) return;
    this.#become('unknown', this.#term, null);
    this.#record(nowMs);
  }

  #become(role: ShownState['role'], term: number, leader: string | null): void {
    this.#role = role;
    this.#term = term;
    this.#leader = leader;
  }

  #observeTerm(term: number): void {
    if (term > this.#term) this.#become('follower', term, null);
  }

  #campaigned(recorded: RecordedMessage): void {
    const { body } = recorded.message;
    const term = termOf(recorded);
    const isPreVote = body.type === 'PreVote';
    // A pre-vote may carry the current term or the next, and a node may follow its leader again after it.
    if (term < this.#term || (!isPreVote && term === this.#term && this.#leader !== null)) return;
    if (isPreVote) this.#become('preCandidate', this.#term, null);
    else this.#become('candidate', term, null);
    if (!('lastLogIndex' in body)) return;
    const last = { index: Number(body['lastLogIndex']), term: Number(body['lastLogTerm']) };
    if (!isPreVote || this.#last === null) this.#last = last;
    this.restarts.campaigned(last.index);
  }

  #replicated(recorded: RecordedMessage): void {
    const request = requestOf(recorded);
    this.restarts.led(request);
    const end = endOf(request, Number.POSITIVE_INFINITY);
    if (this.#last === null || end.index > this.#last.index) this.#last = end;
    this.#commit(Math.min(request.leaderCommit, this.#last.index), recorded);
  }

  #commit(index: number, request: RecordedMessage): void {
    if (index <= this.#commitIndex) return;
    this.#commitIndex = index;
    this.#committedBy = request;
  }

  #responded(response: RecordedMessage): Overwrite | null {
    const { dest, body } = response.message;
    const request = this.#takeRequest(response);
    const term = termOf(response);
    this.#observeTerm(term);
    if (request !== null && termOf(request) < this.#term && !this.#arrivedStale.has(request)) {
      this.#record(response.atMs);
      return null;
    }
    const isFromLeader = request !== null && termOf(request) === term;
    if (isFromLeader) this.#become('follower', term, dest);
    // An InstallSnapshot response does not reveal the node's log. Only the next accepted AppendEntries request does.
    if (body.type === 'InstallSnapshotResult') this.restarts.installedSnapshot();
    else if (request !== null && body['success'] === true) return this.#accepted(request, response);
    else if (isFromLeader) this.restarts.rejected(requestOf(request));
    this.#record(response.atMs);
    return null;
  }

  /**
   * Returns the pending request that a response answers. A response without `in_reply_to` counts for the latest request
   * of its term, because a program may leave some requests unanswered. A request that arrived stale counts only if no
   * other fits, because the response may have been printed late.
   */
  #takeRequest(response: RecordedMessage): RecordedMessage | null {
    const { dest, body } = response.message;
    const id = body['in_reply_to'] ?? null;
    const fits = ({ message }: RecordedMessage): boolean =>
      message.src === dest && `${message.body.type}Result` === body.type;
    const isOfTerm = (it: RecordedMessage): boolean => fits(it) && termOf(it) === termOf(response);
    const hasId = (it: RecordedMessage): boolean => id !== null && it.message.body['msg_id'] === id;
    let position = this.#pending.findIndex((it) => hasId(it) && isOfTerm(it));
    if (position < 0) position = this.#pending.findIndex((it) => hasId(it) && fits(it));
    if (position >= 0) return this.#pending.splice(position, 1)[0] ?? null;
    const mayFit = (it: RecordedMessage): boolean =>
      isOfTerm(it) && (id === null || (it.message.body['msg_id'] ?? null) === null);
    const fitting = this.#pending.filter(mayFit);
    const latest = fitting.findLast((it) => !this.#arrivedStale.has(it)) ?? fitting.at(-1) ?? null;
    this.#pending = this.#pending.filter((it) => it === latest || !mayFit(it));
    return latest;
  }

  /**
   * Updates the inferred log and commit index after the node accepted an `AppendEntries` request. (Paper, Figure 2,
   * receiver steps 3 to 5)
   */
  #accepted(recorded: RecordedMessage, response: RecordedMessage): Overwrite | null {
    const request = requestOf(recorded);
    const end = endOf(
      request,
      Number(response.message.body['matchIndex'] ?? Number.POSITIVE_INFINITY),
    );
    const last = this.#last ?? root;
    const common = this.#tree.commonIndex(last, end);
    const hasAll = common === null ? last.term > end.term : common >= end.index;
    this.restarts.accepted(request, end.index);
    this.#last = hasAll ? last : end;
    let replaced: TermRun | undefined;
    let overwrite: Overwrite | null = null;
    if (!hasAll && common !== null && common < last.index) {
      replaced = [last.term, common + 1, last.index];
      if (common < this.#commitIndex) {
        overwrite = {
          index: common + 1,
          evidence: [this.#committedBy ?? recorded, recorded, response],
        };
        this.#commitIndex = common;
      }
    }
    this.#commit(Math.min(request.leaderCommit, end.index), recorded);
    this.#record(response.atMs, replaced);
    return overwrite;
  }

  #record(atMs: number, replaced?: TermRun): void {
    const [role, term, leader, commitIndex] = [
      this.#role,
      this.#term,
      this.#leader,
      this.#commitIndex,
    ];
    const last = this.#last ?? root;
    const isLogUnknown = this.#last === null;
    const before = this.states.at(-1);
    const isGrowth =
      replaced === undefined &&
      before?.role === role &&
      before.term === term &&
      before.leader === leader &&
      (before.isLogUnknown ?? false) === isLogUnknown;
    if (isGrowth && before.lastIndex === last.index && before.commitIndex === commitIndex) return;
    const interval = (ms: number): number => Math.floor(ms / resolutionMs);
    if (isGrowth && this.#canCoalesce && interval(before.atMs) === interval(atMs))
      this.states.pop();
    this.#canCoalesce = isGrowth;
    const log = this.#tree.runsOf(last);
    this.states.push({
      atMs,
      role,
      term,
      leader,
      lastIndex: last.index,
      commitIndex,
      log,
      ...(replaced && { replaced }),
      ...(isLogUnknown && { isLogUnknown }),
    });
  }
}

/**
 * Returns the position of an AppendEntries request's last entry at or below `maxIndex`, or its `prevLogIndex` position
 * if there is none.
 */
function endOf(
  { prevLogIndex, prevLogTerm, entries }: AppendEntries,
  maxIndex: number,
): LogPosition {
  const count = Math.max(0, Math.min(entries.length, maxIndex - prevLogIndex));
  return { index: prevLogIndex + count, term: entries[count - 1]?.term ?? prevLogTerm };
}
