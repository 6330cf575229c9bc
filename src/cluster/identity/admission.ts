/**
 * Binds member names to data directories after bootstrap, and releases the names of removed members.
 *
 * An empty directory may belong to a new member, or may replace a directory that has already voted. A single member
 * cannot distinguish the two cases, because it may have been offline. A directory is therefore admitted only after a
 * majority of the voters, excluding itself, has persisted its claim to the name. Every later majority then includes a
 * member that rejects a competing claim.
 */

import {
  asNodeId,
  hasQuorum,
  type Membership,
  membersOf,
  type NodeId,
  type RaftView,
} from '../../raft/index.ts';
import { responseTimeoutFor } from '../../raft/timing/links.ts';
import { defaultTickMs } from '../../replica/index.ts';
import type { RejoinRole } from './former-roles.ts';
import type { Handshake, PeerHandshakes } from './handshake.ts';
import { commitPosition, committedMembership, hasMember, membershipOf } from './positions.ts';
import {
  type Binding,
  bindingOf,
  type ClusterRecord,
  isSameClaim,
  vacantBinding,
} from './record.ts';

/** How long a member must have been silent before a node with a new data directory replaces it, in milliseconds. */
const minSilenceMs = 5000;

/**
 * A member must also have been silent for this many election timeouts before it is replaced, because the leader seldom
 * contacts an idle member.
 */
const minSilenceElectionTimeouts = 3;

/**
 * Returns a claim (a tentative binding of a member name to a data directory) for each connected member whose name is
 * not bound yet. Any admitted node may record these claims.
 */
export function newClaims(
  record: ClusterRecord,
  core: RaftView,
  handshakes: PeerHandshakes,
): Binding[] {
  return [...handshakes].flatMap(([node, handshake]) => {
    const binding = bindingOf(record, node) ?? vacantBinding(node);
    const isVacant = binding.directory === null && binding.since.index <= core.commitIndex;
    const isMember = [committedMembership(core), membershipOf(core)].every(hasMember(node));
    if (!isVacant || !isMember || handshake?.loss !== null) return [];
    // The connection of a dead member may still look open after the member was removed. Do not bind the name to its old
    // directory again, because that would block the node that replaces it.
    const reported = bindingOf(handshake.cluster, node);
    if (reported?.directory === handshake.directory && reported.generation < binding.generation)
      return [];
    return [{ ...binding, directory: handshake.directory, since: commitPosition(core) }];
  });
}

/**
 * Returns the name-to-directory bindings that the leader can mark as admitted, because a quorum has persisted them.
 * A member whose removal has begun is not admitted, because it would then stop asking to rejoin.
 *
 * @param saved the record on the leader's disk
 */
export function admittedBindings(
  saved: ClusterRecord,
  core: RaftView,
  handshakes: PeerHandshakes,
): Binding[] {
  const hasSaved = (claim: Binding, voter: string): boolean => {
    if (voter === core.id) return true;
    const handshake = handshakes.get(voter);
    // A voter without a data directory cannot persist claims. Count it as if it had, although this leaves the cluster
    // unprotected.
    if (handshake === null) return true;
    if (handshake === undefined || bindingOf(saved, voter)?.isAdmitted !== true) return false;
    return handshake.loss === null && isSameClaim(claim, bindingOf(handshake.cluster, claim.node));
  };
  const membership = membershipOf(core);
  const remaining: readonly string[] = [...membership.voters, ...membership.learners];
  return saved.bindings
    .filter(({ directory, isAdmitted }) => directory !== null && !isAdmitted)
    .filter(({ node }) => remaining.includes(node))
    .filter((claim) => hasQuorum(membership, (voter) => hasSaved(claim, voter)))
    .map((claim) => ({ ...claim, isAdmitted: true }));
}

/**
 * Returns vacant bindings for the members whose removal is committed, so that their names can be reused. Safety no
 * longer depends on those members' persistent state.
 */
export function releasedBindings(record: ClusterRecord, core: RaftView): Binding[] {
  const memberships = [committedMembership(core), membershipOf(core)];
  return (
    record.bindings
      .filter(({ node, directory }) => directory !== null && !memberships.some(hasMember(node)))
      // Skip bindings made after this node's commit index. Otherwise a deposed leader, whose log lacks the newer
      // members, would treat them as removed.
      .filter(({ node, since }) => node !== core.id && since.index <= core.commitIndex)
      .map(({ node, generation }) => ({
        ...vacantBinding(node),
        generation: generation + 1,
        since: commitPosition(core),
      }))
  );
}

export const hasRole = (membership: Membership, node: string, role: RejoinRole): boolean =>
  (role === 'voter' ? membership.voters : membersOf(membership)).includes(asNodeId(node));

export interface MembershipChange {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/**
 * Returns the next membership change for a node that asks to replace its previous incarnation, or null. The leader
 * first removes the member. Once the removal is committed and the name is vacant, it adds the member again.
 *
 * @param role the role to restore, or null if the node must not return
 */
export function nextRejoinChange(
  record: ClusterRecord,
  core: RaftView,
  node: NodeId,
  { loss, rejoinsAs, directory, cluster }: Handshake,
  role: RejoinRole | null,
): MembershipChange | null {
  if (rejoinsAs === null || role === null || core.role.kind !== 'leader') return null;
  const membership = membershipOf(core);
  const voters = membership.voters.filter((it) => it !== node);
  const learners = membership.learners.filter((it) => it !== node);
  const {
    generation,
    directory: holder,
    isAdmitted,
  } = bindingOf(record, node) ?? vacantBinding(node);
  if (loss !== null) {
    // A new directory reports data loss when it sees a competing claim. That is outdated if its own claim has won.
    if (cluster === null && isAdmitted && holder === directory) return null;
    const former = core.role.progress.find(({ peer }) => peer === node);
    const minTicks = Math.max(
      minSilenceMs / defaultTickMs,
      minSilenceElectionTimeouts * responseTimeoutFor(core, node),
    );
    const isSilent = (former?.ticksSinceContact ?? 0) >= minTicks;
    return isSilent && hasMember(node)(membership) ? { voters, learners } : null;
  }
  const isReleased = generation > 0 && (holder === null || holder === directory);
  if (!isReleased || hasRole(membership, node, role)) return null;
  if (role === 'voter') return { voters: [...voters, node], learners };
  return { voters, learners: [...learners, node] };
}
