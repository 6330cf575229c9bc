/**
 * Checks recovery from a network stall. The network queues all messages during the stall, and afterwards has little
 * more capacity than a healthy cluster needs. So the backlog drains only if the nodes' retries back off.
 */

import type { RaftView } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { OnViolation } from '../../check/invariants/cluster-invariants.ts';
import { recoveryLimitMs } from './overload-check.ts';
import type { Plan } from './plan.ts';

interface Dependencies {
  readonly clock: Clock;
  readonly network: { readonly congestion: number };
  readonly nodes: readonly { readonly view: RaftView | null }[];
  readonly describeNodes: () => string;
}

const pollIntervalMs = 100;

/** A cluster has recovered when it has been healthy for this long. */
const steadyMs = 2000;

export class StallCheck {
  /** Whether the cluster has recovered, or the deadline has passed. */
  isOver = false;
  readonly #dependencies: Dependencies;

  /** Starts the check, at the end of the stall. */
  constructor(plan: Plan, dependencies: Dependencies, onBroken: OnViolation) {
    this.#dependencies = dependencies;
    const { clock, network, describeNodes } = dependencies;
    // Allow twice the stall's length, because nodes may send at full capacity throughout the stall, and each message
    // gets a reply. The deadline ignores the actual backlog, so that flooding the network does not extend it.
    const deadlineMs = clock.now() + 2 * (plan.faults.stallMs ?? 0) + recoveryLimitMs(plan);
    let lastUnhealthyMs = clock.now();
    clock.every(pollIntervalMs, () => {
      if (!this.#isHealthy()) lastUnhealthyMs = clock.now();
      this.isOver = lastUnhealthyMs > deadlineMs || clock.now() - lastUnhealthyMs >= steadyMs;
      if (lastUnhealthyMs <= deadlineMs) return;
      const detail = `${network.congestion} messages are queued\n${describeNodes()}`;
      onBroken('retries back off until a stalled network has drained', '', detail);
    });
  }

  /** Whether all nodes follow a leader that has committed an entry, and few messages are queued. */
  #isHealthy(): boolean {
    const { nodes, network } = this.#dependencies;
    const leader = nodes.find(({ view }) => view?.role.kind === 'leader')?.view;
    if (leader?.role.kind !== 'leader') return false;
    const { termStart } = leader.role;
    const allFollowLeader = nodes.every(
      ({ view }) => view?.termLeader === leader.id && view.commitIndex >= termStart,
    );
    // Allow two queued messages per node, which a single broadcast and its responses can cause.
    return allFollowLeader && network.congestion <= 2 * nodes.length;
  }
}
