/** Runs a leader's membership changes, for operators and for members that rejoin, so that no rejoin undoes the former. */

import { asNodeId, type RaftView } from '../../raft/index.ts';
import type { ControlOutcome, Replica } from '../../replica/index.ts';
import { type MembershipChange, nextRejoinChange } from './admission.ts';
import type { RejoinRole } from './former-roles.ts';
import type { PeerHandshakes } from './handshake.ts';
import { localPosition } from './positions.ts';
import type { ClusterRecord, Position } from './record.ts';

export class MembershipChanges {
  /** Null until the replica has started. */
  replica: Pick<Replica<never, never, never>, 'changeMembership'> | null = null;
  #pending = 0;

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  /** @param record receives the position of the change if it may have happened, before any rejoin continues */
  forOperator(
    change: MembershipChange,
    core: RaftView,
    record: (position: Position) => void,
  ): Promise<ControlOutcome> {
    const { term, index } = localPosition(core);
    return this.#run(change, (outcome) => {
      const hasFailed = outcome.kind === 'refused' && outcome.refusal.definite;
      if (!hasFailed) record({ term, index: index + 1 });
    });
  }

  /** Begins the next change that a rejoining peer needs. If it is rejected, a later call retries it. */
  advanceRejoins(
    cluster: ClusterRecord,
    core: RaftView,
    handshakes: PeerHandshakes,
    returningRole: (peer: string) => RejoinRole | null,
  ): void {
    if (!this.isIdle) return;
    for (const [peer, handshake] of handshakes) {
      if (!handshake?.rejoinsAs) continue;
      const role = returningRole(peer);
      const change = nextRejoinChange(cluster, core, asNodeId(peer), handshake, role);
      if (change !== null) return void this.#run(change);
    }
  }

  async #run(
    { voters, learners }: MembershipChange,
    onOutcome: (outcome: ControlOutcome) => void = () => {},
  ): Promise<ControlOutcome> {
    this.#pending++;
    const outcome = (await this.replica?.changeMembership(voters, learners)) ?? { kind: 'stopped' };
    onOutcome(outcome);
    this.#pending--;
    return outcome;
  }
}
