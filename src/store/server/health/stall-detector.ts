/**
 * Detects that this member is stalled while others may be serving.
 *
 * The detector probes with a linearizable read, which needs both a leader and an applied log, and so covers every cause
 * of a stall. A member whose probe is late notifies the others, which then probe too, so a cluster-wide stall is
 * recognized as such. A member that sends no notice is assumed healthy, because it may be across a partition.
 */

import { hasQuorum, membersOf, type RaftStatus } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Peers } from '../cluster/peers.ts';
import type { Member } from '../member/member.ts';
import { quorumWaitMs, roundTripMs } from '../member/timeouts.ts';
import { wait } from '../pauses.ts';
import type { Intake } from '../space/intake.ts';
import { type LogDiskMonitor, pollMs } from './log-disk-monitor.ts';

/**
 * A member is stalled after this many election timeouts, or later on high-latency links. Streams that require a leader
 * end earlier.
 */
const stallElectionTimeouts = 3;

/**
 * Peers are notified after a probe read makes no progress for this long. The value is the same on all members, unlike
 * their election timeouts.
 */
const notifyAfterMs = 2 * pollMs;

/** A healthy read may take this many round trips, so a probe read is never considered late before then. */
const readRoundTrips = 3;

const retryMs = 50;

const probe = { kind: 'query', query(): void {} } as const;

export interface StallDetectorOptions {
  readonly member: Member;
  readonly peers: Pick<Peers, 'guard' | 'isStopped'>;
  readonly intake: Pick<Intake, 'shortfall' | 'snapshotIndex'>;
  readonly logDisk: Pick<LogDiskMonitor, 'isStallShared'>;
  readonly clock: Clock;
  /** Notifies another member that this member's probe read is late. The message may be lost. */
  readonly notify: (node: string) => void;
}

export class StallDetector {
  /** Whether this member alone is stalled. Stays true until a read succeeds, or the other members stall too. */
  isStalled = false;
  readonly #options: StallDetectorOptions;
  /** The age of each member's last stall notice. Times are counted in polls, so process pauses are excluded. */
  readonly #noticeAgesMs = new Map<string, number>();
  #isProbing = false;
  /** How long the probe has waited without progress. */
  #waitedMs = 0;
  /** How long the probe has waited continuously while other members may have been serving clients. */
  #stalledAloneMs = 0;
  /** How long this member has known a leader without interruption. */
  #withLeaderMs = 0;
  #previous = { appliedIndex: 0, commitIndex: 0, revision: 0 };

  constructor(options: StallDetectorOptions) {
    this.#options = options;
  }

  /** Whether the stall may be explained by a time without a leader, which may have affected all members. */
  get isAfterLeaderLoss(): boolean {
    return this.#withLeaderMs < stallElectionTimeouts * this.#readTimeoutMs;
  }

  receive(from: string): void {
    this.#noticeAgesMs.set(from, 0);
  }

  hasNoticeFrom(node: string): boolean {
    return this.#noticeAgesMs.has(node);
  }

  /** Updates the stall state, and starts a probe read if needed. Must be called every `pollMs`. */
  poll(status: RaftStatus): void {
    const { member } = this.#options;
    this.#expireNotices();
    this.#withLeaderMs = status.leader === null ? 0 : this.#withLeaderMs + pollMs;
    if (this.#isProbing) this.#trackPendingProbe(status);
    else if (this.#needsProbe(status)) void this.#probeUntilHealthy();
    this.#previous = {
      appliedIndex: status.appliedIndex,
      commitIndex: Math.max(status.commitIndex, status.leaderCommit),
      revision: member.machine.keys.revision,
    };
  }

  get #healthyReadMs(): number {
    return readRoundTrips * roundTripMs(this.#options.member);
  }

  /** The election timeout, or the duration of a healthy read if that is longer. */
  get #readTimeoutMs(): number {
    return Math.max(quorumWaitMs(this.#options.member), this.#healthyReadMs);
  }

  #expireNotices(): void {
    for (const [node, ageMs] of this.#noticeAgesMs) {
      if (ageMs >= quorumWaitMs(this.#options.member)) this.#noticeAgesMs.delete(node);
      else this.#noticeAgesMs.set(node, ageMs + pollMs);
    }
  }

  /** Whether to start a probe read. An idle, healthy member does not probe. */
  #needsProbe(status: RaftStatus): boolean {
    if (this.#isBehind(status)) return true;
    return this.#options.member.replica.openRequests > 0 || this.#noticeAgesMs.size > 0;
  }

  #isBehind({ leader, appliedIndex }: RaftStatus): boolean {
    return leader === null || appliedIndex < this.#previous.commitIndex;
  }

  async #probeUntilHealthy(): Promise<void> {
    const { member, clock } = this.#options;
    this.#isProbing = true;
    while ((await member.replica.submit(probe, Number.POSITIVE_INFINITY)).kind !== 'done') {
      // A probe that is shed under overload is no evidence of a stall.
      if (!this.#isBehind(member.replica.status())) break;
      await wait(clock, retryMs);
    }
    this.#isProbing = false;
    this.#waitedMs = 0;
    this.#stalledAloneMs = 0;
    this.isStalled = false;
  }

  #trackPendingProbe(status: RaftStatus): void {
    const { member, notify } = this.#options;
    const isWaiting = this.isStalled || !(this.#isApplying(status) || this.#isReceiving(status));
    const isAlone = isWaiting && this.#mayOthersServe(status);
    this.#waitedMs = isWaiting ? this.#waitedMs + pollMs : 0;
    this.#stalledAloneMs = isAlone ? this.#stalledAloneMs + pollMs : 0;
    if (!isAlone) this.isStalled = false;
    else if (this.#stalledAloneMs >= stallElectionTimeouts * this.#readTimeoutMs)
      this.isStalled = true;
    // If healthy members on a slow network sent notices, every stall would look cluster-wide.
    if (this.#waitedMs < Math.max(notifyAfterMs, this.#healthyReadMs)) return;
    for (const node of membersOf(status.membership)) if (node !== member.node) notify(node);
  }

  /** Whether the member is applying a backlog. During a long batch of entries, a rising revision counts as progress. */
  #isApplying({ appliedIndex }: RaftStatus): boolean {
    const previous = this.#previous;
    if (previous.appliedIndex >= previous.commitIndex) return false;
    const { revision } = this.#options.member.machine.keys;
    return appliedIndex > previous.appliedIndex || revision > previous.revision;
  }

  /** Whether the member is behind only because large entries are still arriving over a slow link. */
  #isReceiving({ leader, appliedIndex, commitIndex }: RaftStatus): boolean {
    const { member, intake, clock } = this.#options;
    if (leader === null || intake.shortfall !== null) return false;
    if (appliedIndex < Math.max(commitIndex, intake.snapshotIndex)) return false;
    return clock.now() < member.replica.slowUntilMs;
  }

  #mayOthersServe({ id, leader, membership }: RaftStatus): boolean {
    const { peers, logDisk } = this.#options;
    const mayServe = (node: string): boolean =>
      node !== id && !this.hasNoticeFrom(node) && !peers.isStopped(node);
    if (leader === null) return hasQuorum(membership, mayServe);
    // If all disks are equally slow, the stall is cluster-wide, even if the members report it at different times.
    if (logDisk.isStallShared && !this.isStalled) return false;
    const isRunning = (node: string): boolean =>
      node === leader || peers.guard.connectedMs(node) !== null;
    return membership.voters.some((node) => mayServe(node) && isRunning(node));
  }
}
