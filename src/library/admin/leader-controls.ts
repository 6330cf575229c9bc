/** Executes membership changes and leadership transfers on the leader. */

import { hasWorkingMajority, isResponsive } from '../../cluster/identity/index.ts';
import type { ClusterReplica } from '../../cluster/replica/cluster-replica.ts';
import { asNodeId, type NodeId, type RaftStatus } from '../../raft/index.ts';
import { type Clock, type ControlOutcome, defaultTickMs } from '../../replica/index.ts';
import { type Failure, failed, rejectionMessages, unknownOutcomeMessages } from '../errors.ts';
import { timeLimits } from '../node/time-limits.ts';
import type { ControlRequest } from './control-request.ts';

/** How often to check whether a membership change is complete, in milliseconds. */
const pollMs = 10;

const leadershipLostMessage = 'leadership was lost before the change completed';

export interface LeaderControlsOptions {
  readonly id: string;
  readonly replica: Pick<
    ClusterReplica<never, never, never>,
    'status' | 'measures' | 'responseTimeoutMs' | 'transferLeadership'
  >;
  readonly changeMembership: (
    voters: readonly NodeId[],
    learners: readonly NodeId[],
  ) => Promise<ControlOutcome>;
  readonly clock: Clock;
  /** The node's option `timeoutMs`. It limits how long a deposed leader waits to be re-elected. */
  readonly timeoutMs: number | undefined;
  /** Whether the network has an address for a node, running or not. */
  readonly hasAddress: (node: string) => boolean;
  readonly isStopped: () => boolean;
}

export class LeaderControls {
  readonly #options: LeaderControlsOptions;

  constructor(options: LeaderControlsOptions) {
    this.#options = options;
  }

  /** Returns null when the request is done, and the failure otherwise. */
  async execute(request: ControlRequest): Promise<Failure | null> {
    const { replica, changeMembership } = this.#options;
    if (request.kind === 'transferLeadership') {
      const { target } = request;
      const transfer = replica.transferLeadership(target === null ? null : asNodeId(target));
      return this.#failureIn(await transfer);
    }
    const { voters, learners } = request;
    const refusal =
      this.#rejectUnknownNodes([...voters, ...learners]) ??
      (await this.#rejectLostMajority(voters));
    if (refusal !== null) return refusal;
    const change = changeMembership(voters.map(asNodeId), learners.map(asNodeId));
    const outcome = await this.#waitUnlessDeposed(change);
    if (outcome === null) return failed('leadershipLost', true, leadershipLostMessage);
    return this.#failureIn(outcome) ?? (await this.#waitForCommit(this.#status.lastIndex));
  }

  #failureIn(outcome: ControlOutcome): Failure | null {
    switch (outcome.kind) {
      case 'done':
        return null;
      case 'stopped':
        // The replica also stops when the node repairs corrupt files. The node keeps running in that case, so report
        // lost leadership.
        if (!this.#options.isStopped())
          return failed('leadershipLost', true, leadershipLostMessage);
        return failed('stopped', true, unknownOutcomeMessages.stopped);
      case 'refused': {
        const { refusal } = outcome;
        return failed(refusal.kind, !refusal.definite, describe(refusal));
      }
    }
  }

  get #status(): RaftStatus {
    return this.#options.replica.status();
  }

  get #isLeader(): boolean {
    return this.#status.leader === this.#options.id;
  }

  /** Rejects nodes without a known address. They could never catch up, and would remain learners. */
  #rejectUnknownNodes(names: readonly string[]): Failure | null {
    const { id, hasAddress } = this.#options;
    if (!this.#isLeader) return null;
    const { voters, outgoing, learners } = this.#status.membership;
    const members: readonly string[] = [id, ...voters, ...outgoing, ...learners];
    const unknown = names.find((name) => !members.includes(name) && !hasAddress(name));
    if (unknown === undefined) return null;
    const what =
      `the network of ${id} has no address for ${unknown}: start ${unknown} first, and over TCP also ` +
      'give every node its address, with network.addNode()';
    return failed('invalid', false, what);
  }

  /**
   * Waits until a majority of the new voters has responded since the request arrived, because an earlier response may come
   * from a node that has just stopped. Rejects the change if they do not.
   */
  async #rejectLostMajority(voters: readonly string[]): Promise<Failure | null> {
    const { clock, replica } = this.#options;
    const deadlineMs = clock.now() + timeLimits(undefined, replica).timeoutMs;
    const working = new Set<string>();
    // At least one tick passes in each round, even if the process stalls.
    for (let round = 0; this.#isLeader && voters.length > 0; round++) {
      const status = this.#status;
      for (const voter of voters) {
        if (isResponsive(status, voter, round) || mustCatchUp(status, voter)) working.add(voter);
      }
      if (hasWorkingMajority(voters, (voter) => working.has(voter))) break;
      if (clock.now() > deadlineMs) {
        const silent = voters.filter((voter) => !working.has(voter)).join(', ');
        const what = `the voters [${voters.join(', ')}] would have no working majority: no response from ${silent}`;
        return failed('invalid', false, what);
      }
      await this.#sleep(2 * defaultTickMs);
    }
    // Raft itself rejects a change without voters, or on a node that is not the leader.
    return null;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#options.clock.after(ms, resolve);
    });
  }

  /**
   * Waits for a membership change. A partitioned leader does not learn the outcome, but may be re-elected. Resolves to
   * null once this node has not been leader for the duration of the operation timeout.
   */
  #waitUnlessDeposed(change: Promise<ControlOutcome>): Promise<ControlOutcome | null> {
    const { clock, replica } = this.#options;
    const { timeoutMs } = timeLimits(this.#options.timeoutMs, replica);
    return new Promise((resolve) => {
      let lastLeaderAtMs = clock.now();
      const cancel = clock.every(pollMs, () => {
        if (this.#isLeader) lastLeaderAtMs = clock.now();
        if (clock.now() - lastLeaderAtMs < timeoutMs) return;
        cancel();
        resolve(null);
      });
      void change.then((outcome) => {
        cancel();
        resolve(outcome);
      });
    });
  }

  /**
   * Waits until the final configuration entry of a membership change is committed. The joint configuration is already
   * committed at this point, but the old voters are needed until the final entry is committed too.
   */
  async #waitForCommit(index: number): Promise<Failure | null> {
    const { isStopped } = this.#options;
    while (this.#status.commitIndex < index) {
      if (isStopped()) return failed('stopped', true, unknownOutcomeMessages.stopped);
      if (!this.#isLeader) return failed('leadershipLost', true, leadershipLostMessage);
      await this.#sleep(pollMs);
    }
    return null;
  }
}

/** Whether a node is a new voter that lacks entries. Raft begins the change only after that node has acknowledged them. */
function mustCatchUp({ membership, peers, lastIndex }: RaftStatus, node: string): boolean {
  const matchIndex = peers.find(({ peer }) => peer === node)?.matchIndex ?? 0;
  return !membership.voters.includes(asNodeId(node)) && matchIndex < lastIndex;
}

function describe(refusal: Extract<ControlOutcome, { kind: 'refused' }>['refusal']): string {
  switch (refusal.kind) {
    case 'notLeader':
      return rejectionMessages.notLeader;
    case 'invalid':
      return refusal.problem;
    case 'membershipChangeInProgress':
      return 'another membership change is in progress';
    case 'termNotCommitted':
      return 'the leader has only just been elected; try again soon';
    case 'learnerTooSlow':
      return `${refusal.learner} is unreachable, or is not catching up with the log; it stays a learner`;
    case 'transferTimedOut':
      return 'the leadership transfer timed out: the target is unreachable, or has not stored and applied the log yet';
    default:
      return `the leader rejected the request: ${refusal.kind}`;
  }
}
