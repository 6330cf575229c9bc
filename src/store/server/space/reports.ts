/**
 * Every write reaches all members' disks, whichever member accepts it. A member under disk pressure therefore reports
 * its available space to the others. A write is admitted only if it fits on the leader and on a quorum.
 */

import type { Guard } from '../../../cluster/identity/index.ts';
import type { NodeId, RaftStatus } from '../../../raft/index.ts';
import { quorumValue } from '../../../raft/quorum.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import { successorBytes } from './pressure.ts';
import type { SizeEstimate } from './size-estimate.ts';

/** A member's free space report, sent as JSON. Sizes are in bytes. */
export interface SpaceReport {
  /** The space available for puts; `deletionBytes` is the same for deletions. Negative if there is a shortfall. */
  readonly putBytes: number;
  readonly deletionBytes: number;
  /** An upper bound on the bytes that one log entry's range deletions copy to the history. */
  readonly copyBytes: number;
  /** The member's disk space safety margin: see `Decision.marginBytes`. */
  readonly reserveBytes: number;
  /** Whether space may become free soon. */
  readonly isFreeing: boolean;
  /** The space available for the leader's tables. Sent only by a member that lags for lack of space. */
  readonly tableBytes?: number | undefined;
  /** The report does not include the keys that later entries copy to the history. */
  readonly appliedIndex: number;
}

/**
 * A received free space report. `countedBytes` is the estimated total size of the writes that this member had admitted
 * and completed when the report arrived.
 */
type ReceivedReport = SpaceReport & { readonly countedBytes: number; readonly atMs: number };

type Call = { readonly isOver: boolean };

/** The space for an admitted write that some reports do not include yet. */
interface Reservation {
  readonly bytes: number;
  readonly atMs: number;
  readonly call: Call;
  /** Whether the write is a range deletion, whose size a member knows only when it has applied the write. */
  readonly isRange: boolean;
  /** A log index at or after the write; infinite until the call is over. */
  index: number;
}

/** The admission decisions for a write, ordered from worst to best. */
export const verdicts = { refuse: 0, wait: 1, pass: 2 } as const;

/**
 * A free space report is resent after `reportIntervalMs`, and expires after `reportTtlMs`. All versions use the same
 * values.
 */
export const reportIntervalMs = 1000;
const reportTtlMs = 5 * reportIntervalMs;

export interface ReportsOptions {
  readonly member: Pick<Member, 'node' | 'replica' | 'thresholds'>;
  readonly guard: Pick<Guard, 'connectedMs'>;
  readonly clock: Pick<Clock, 'now'>;
}

export class SpaceReports {
  /** Whether the leader and a quorum are free of disk pressure. */
  hasAmpleSpace = false;
  /** Whether no quorum has space for puts, even after attempts to free some. */
  isShort = false;
  readonly known: Map<string, ReceivedReport> = new Map();
  readonly #options: ReportsOptions;
  #status: RaftStatus;
  #reservations: Reservation[] = [];
  #admittedBytes = 0;

  constructor(options: ReportsOptions) {
    this.#options = options;
    this.#status = options.member.replica.status();
  }

  /** Records a member's free space report. Null means that the member has plenty of space. */
  note(node: string, report: SpaceReport | null): void {
    const { member, clock } = this.#options;
    const atMs = clock.now();
    this.#status = member.replica.status();
    // Also expire reservations by age, because a Lock call stays open long after its write.
    this.#reservations = this.#reservations.filter(
      (it) => (it.isRange || !it.call.isOver) && atMs - it.atMs < reportTtlMs,
    );
    const lastIndex = Math.max(this.#status.lastIndex, this.#status.leaderCommit);
    let countedBytes = this.#admittedBytes;
    for (const it of this.#reservations) {
      if (it.call.isOver) it.index = Math.min(it.index, lastIndex);
      if (it.index > (report?.appliedIndex ?? lastIndex)) countedBytes -= it.bytes;
    }
    if (report === null) this.known.delete(node);
    else this.known.set(node, { ...report, countedBytes, atMs });
    for (const [other, it] of this.known)
      if (atMs - it.atMs > reportTtlMs) this.known.delete(other);
    this.hasAmpleSpace = this.ofQuorum(() => 0) > 0 && this.#leader === undefined;
    const hasSpace = (it: ReceivedReport): boolean =>
      it.putBytes > 0 || (it.isFreeing && !this.isShort);
    this.isShort = this.ofQuorum((it) => Number(hasSpace(it))) === 0;
  }

  get #leader(): ReceivedReport | undefined {
    return this.known.get(this.#options.member.replica.leader ?? '');
  }

  get #voterReports(): ReceivedReport[] {
    return this.#status.membership.voters.flatMap((voter) => this.known.get(voter) ?? []);
  }

  /**
   * Applies `valueIn` to each voter's report, and returns the highest value that a quorum of the voters reach. For a
   * member without disk pressure, the value is infinite.
   */
  ofQuorum(valueIn: (report: ReceivedReport) => number): number {
    const { member, guard } = this.#options;
    const { membership } = this.#status;
    const voterReports = this.#voterReports;
    return quorumValue(membership, (voter) => {
      const sinceMs = voter === member.node ? Number.POSITIVE_INFINITY : guard.connectedMs(voter);
      // A disconnected voter cannot store the write, so count it as having as little space as the fullest voter.
      if (sinceMs === null) return Math.min(...voterReports.map(valueIn));
      const report = this.known.get(voter);
      if (report !== undefined) return valueIn(report);
      // A voter that has just connected may not have reported yet, so assume that it is as full as the fullest voter.
      const comparable = sinceMs < 2 * reportIntervalMs ? voterReports : [];
      return Math.min(...comparable.map((it) => valueIn({ ...it, isFreeing: true })));
    });
  }

  /** The voters to which a leader that is short of space should transfer leadership. */
  get successors(): NodeId[] {
    const leader = this.#leader;
    const minBytes = leader && successorBytes(leader, this.#options.member.thresholds);
    if (minBytes === undefined || this.ofQuorum(({ putBytes }) => putBytes) < minBytes) return [];
    if (this.ofQuorum(({ deletionBytes }) => deletionBytes) <= 0) return [];
    const hasMore = (voter: NodeId): boolean =>
      (this.known.get(voter)?.putBytes ?? minBytes) >= minBytes;
    return this.#status.membership.voters.filter(hasMore);
  }

  /**
   * Decides whether there is disk space for a write. On `pass`, the write's estimated size stays reserved until the
   * members' free space reports reflect it.
   */
  ask(estimate: SizeEstimate, hasPut: boolean, call: Call): number {
    let bytes = 0;
    const verdictAt = (report: ReceivedReport, availableBytes: number): number => {
      const neededBytes = estimate.bytes + Math.min(estimate.rangeBytes, report.copyBytes);
      if (neededBytes > availableBytes) return report.isFreeing ? verdicts.wait : verdicts.refuse;
      bytes = Math.max(bytes, neededBytes);
      // Other voters admit writes concurrently, so assume that each has admitted as many unreported bytes as this
      // member.
      const uncountedBytes = this.#admittedBytes - report.countedBytes;
      const fits =
        this.#status.membership.voters.length * uncountedBytes + neededBytes <= availableBytes;
      return fits ? verdicts.pass : verdicts.wait;
    };
    // Let the last put exceed the limit slightly, so that all members report NOSPACE by the time a put is rejected.
    const putAllowance = (it: ReceivedReport): number =>
      it.putBytes > 0 ? it.putBytes + it.reserveBytes / 2 : 0;
    const ownVerdict = (it: ReceivedReport): number =>
      verdictAt(it, hasPut ? putAllowance(it) : it.deletionBytes);
    // A lagging voter has more space only because it lacks data, and it may never catch up. So it makes up for a voter
    // without space only once it has applied as much. Otherwise that voter could lose its space for deletions, too.
    const voterVerdict = (it: ReceivedReport): number => {
      const ahead = this.#voterReports.filter(({ appliedIndex }) => appliedIndex > it.appliedIndex);
      const mustWait = ahead.some((other) => ownVerdict(other) !== verdicts.pass);
      return Math.min(ownVerdict(it), mustWait ? verdicts.wait : verdicts.pass);
    };
    const leader = this.#leader;
    const leaderVerdict =
      leader && verdictAt(leader, Math.max(putAllowance(leader), leader.deletionBytes));
    const verdict = Math.min(
      this.ofQuorum(voterVerdict),
      Math.max(leaderVerdict ?? verdicts.pass, this.successors.length > 0 ? verdicts.wait : 0),
    );
    if (verdict !== verdicts.pass) return verdict;
    const [atMs, isRange] = [this.#options.clock.now(), estimate.rangeBytes > 0];
    this.#reservations.push({ bytes, call, atMs, isRange, index: Number.POSITIVE_INFINITY });
    this.#admittedBytes += bytes;
    return verdict;
  }
}

/** Parses a free space report. Returns null if it withdraws the previous one, and undefined if it is malformed. */
export function parseReport(bytes: Uint8Array): SpaceReport | null | undefined {
  try {
    const report: SpaceReport | null = JSON.parse(Buffer.from(bytes).toString() || 'null');
    if (report === null) return null;
    const { putBytes, deletionBytes, copyBytes, reserveBytes } = report;
    const isValid = [putBytes, deletionBytes, copyBytes, reserveBytes].every(Number.isFinite);
    return isValid ? report : undefined;
  } catch {
    return undefined;
  }
}
