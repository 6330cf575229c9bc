/** Tracks file corruption on a running node and its peers, and handles repair requests: see repair-approval.ts. */

import { hasQuorum, type RaftView } from '../../raft/index.ts';
import { type FileHealth, type PeerHandshakes, truncateDescription } from './handshake.ts';
import type { IdentityTracker } from './identity-tracker.ts';
import { hasMember, membershipOf } from './positions.ts';
import { bindingOf } from './record.ts';
import { isApproved, type RepairApproval } from './repair-approval.ts';

export interface HealthTrackerOptions {
  /** Verifies all files, and reports any corruption before it resolves. */
  readonly checkFiles: () => Promise<void>;
  readonly onChecked: () => void;
}

export class HealthTracker {
  readonly #options: HealthTrackerOptions;
  /** The state of the file check for each repair request, by the requester's run ID. */
  readonly #checks = new Map<string, { isOver: boolean }>();
  /** The corruption that each member last reported. The member may have stopped since. */
  readonly peerCorruption: Map<string, string> = new Map();
  corruption: string | null = null;
  isUnreadable = false;
  /** The callback for the approval of this node's repair request; null if no request is pending. */
  onApproval: ((approval: RepairApproval) => void) | null = null;

  constructor(options: HealthTrackerOptions) {
    this.#options = options;
  }

  /** Processes the peers' handshakes: their corruption reports, repair requests and approvals. */
  update(handshakes: PeerHandshakes, tracker: IdentityTracker, core: RaftView | null): void {
    const { cluster } = tracker.state;
    for (const [peer, handshake] of handshakes) {
      if (handshake?.damage) this.peerCorruption.set(peer, handshake.damage);
      else this.peerCorruption.delete(peer);
    }
    for (const peer of this.peerCorruption.keys()) {
      if (!bindingOf(cluster, peer)?.directory) this.peerCorruption.delete(peer);
    }
    const { corruption, onApproval } = this;
    const isIntact =
      core !== null && corruption === null && tracker.admissionStatus(core).kind === 'admitted';
    this.#checkFor(isIntact ? repairRequestsIn(handshakes, core) : []);
    if (corruption === null || cluster === null || !isApproved(handshakes, tracker.run)) return;
    this.onApproval = null;
    onApproval?.({ corruption, cluster });
  }

  /** Starts a file check for each new repair request, and drops the checks of requests that have ended. */
  #checkFor(runs: readonly string[]): void {
    for (const run of this.#checks.keys()) if (!runs.includes(run)) this.#checks.delete(run);
    for (const run of runs) if (!this.#checks.has(run)) this.#beginCheck(run);
  }

  #beginCheck(run: string): void {
    const check = { isOver: false };
    this.#checks.set(run, check);
    this.#options.checkFiles().then(
      () => {
        check.isOver = true;
        this.#options.onChecked();
      },
      // A read failed. The next call of `update` restarts the check.
      () => this.#checks.delete(run),
    );
  }

  /** The health report for this node's handshake. */
  health(handshakes: PeerHandshakes, tracker: IdentityTracker, core: RaftView | null): FileHealth {
    const checked = [...this.#checks].flatMap(([run, { isOver }]) => (isOver ? [run] : []));
    // The node that requests repair never counts towards the quorum, because a corrupt node reports no completed file
    // checks.
    const hasChecked = (voter: string, run: string): boolean => {
      const handshake = handshakes.get(voter);
      return handshake?.checked.includes(run) === true && tracker.trusts(voter, handshake);
    };
    const isAgreed = (run: string): boolean =>
      core?.role.kind === 'leader' &&
      hasQuorum(membershipOf(core), (voter) => voter === core.id || hasChecked(voter, run));
    return {
      damage: this.corruption && truncateDescription(this.corruption),
      isUnreadable: this.isUnreadable,
      voters: core !== null && this.peerCorruption.size > 0 ? membershipOf(core).voters : [],
      isPetitioning: this.onApproval !== null,
      checked,
      consents: checked.filter(isAgreed),
    };
  }
}

/**
 * Returns the run IDs of the members that request repair. Requests from non-members are ignored, so that a removed node
 * cannot use a repair to rejoin.
 */
const repairRequestsIn = (handshakes: PeerHandshakes, core: RaftView): string[] =>
  [...handshakes].flatMap(([node, handshake]) =>
    handshake?.isPetitioning && hasMember(node)(membershipOf(core)) ? [handshake.run] : [],
  );
