/**
 * Remembers the role of a member that rejoins, so that a repair restores the membership that the operator has set.
 *
 * A member rejoins by being removed and added again. In between, the log shows neither its role, nor whether a repair or
 * an operator has removed it. So the leader notes the role first, and removes the member once a majority has persisted
 * the note. A member is added again only in a noted role, and an operator's change voids all earlier notes.
 */

import { asNodeId, type Membership } from '../../raft/index.ts';
import { isBefore, maxPosition, type Position, zeroPosition } from './record.ts';

/** The role in which a node returns to its cluster after it has lost its data. */
export type RejoinRole = 'voter' | 'learner';

export interface FormerRole {
  readonly node: string;
  readonly role: RejoinRole;
  /** The leader's term and last index when it noted the role. */
  readonly notedAt: Position;
}

/** Members exchange and merge these, in any order. */
export interface FormerRoles {
  /** The leader's term and next index at the latest membership change by an operator. */
  readonly changedAt: Position;
  /** Sorted by name. None was noted before `changedAt`. */
  readonly roles: readonly FormerRole[];
}

export const noFormerRoles: FormerRoles = { changedAt: zeroPosition, roles: [] };

export const formerRoleOf = (
  formerRoles: FormerRoles | undefined,
  node: string,
): RejoinRole | null => formerRoles?.roles.find((it) => it.node === node)?.role ?? null;

export function mergeFormerRoles(a: FormerRoles, b: FormerRoles): FormerRoles {
  const changedAt = maxPosition(a.changedAt, b.changedAt);
  const latest = new Map<string, FormerRole>();
  for (const note of [...a.roles, ...b.roles]) {
    const known = latest.get(note.node)?.notedAt ?? changedAt;
    if (!isBefore(note.notedAt, known)) latest.set(note.node, note);
  }
  return { changedAt, roles: [...latest.values()].sort((x, y) => (x.node < y.node ? -1 : 1)) };
}

/** Notes the role that a member has in `membership`, unless that is known. */
export function withFormerRole(
  formerRoles: FormerRoles,
  node: string,
  membership: Membership,
  position: Position,
): FormerRoles {
  const known = formerRoleOf(formerRoles, node);
  // A voter is a learner while it rejoins, and may lose its data again in that time.
  const role = membership.voters.includes(asNodeId(node)) ? 'voter' : (known ?? 'learner');
  if (role === known) return formerRoles;
  const { changedAt } = formerRoles;
  const notedAt = maxPosition(position, changedAt);
  return mergeFormerRoles(formerRoles, { changedAt, roles: [{ node, role, notedAt }] });
}
