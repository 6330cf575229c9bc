/** The initial state of a node in a scenario, when it is not empty. */

import {
  asLogIndex,
  type Entry,
  type Membership,
  type MembershipAt,
  type Settings,
} from '../../../raft/index.ts';
import type { StoredSnapshot } from './driver.ts';
import { commandsIn, encodeCommands } from './machine.ts';
import type { Command } from './notation.ts';
import { ensure } from './script-error.ts';

export interface InitialState {
  readonly log?: readonly Entry<Command>[];
  /** The last entry that is covered by a snapshot. */
  readonly snapshotIndex?: number;
  /** The first entry that is still in the log. */
  readonly firstIndex?: number;
  readonly term?: number;
  readonly vote?: string | null;
  readonly settings?: Settings;
}

/** The snapshot that covers a log up to an index, or null for index 0. */
export function snapshotOf(
  log: readonly Entry<Command>[],
  snapshotIndex: number,
  initialMembership: Membership,
): StoredSnapshot | null {
  if (snapshotIndex === 0) return null;
  const covered = log.slice(0, snapshotIndex);
  const last = covered.at(-1);
  ensure(last?.index === snapshotIndex, `snapshot index ${snapshotIndex} is not in the log`);
  let membership: MembershipAt = { index: asLogIndex(0), membership: initialMembership };
  for (const entry of covered) {
    if (entry.kind === 'membership') membership = entry;
  }
  const meta = {
    index: last.index,
    term: last.term,
    membership: { index: membership.index, membership: membership.membership },
  };
  return { meta, data: encodeCommands(commandsIn(covered)) };
}
