/** The commands of the store's log. A command is a byte for its kind, and the client's own request. */

/** The kinds of commands. They are stored in logs, so they must not change. */
export const commandKinds = {
  put: 1,
  delete: 2,
  txn: 3,
  compact: 4,
  member: 5,
  leaseGrant: 6,
  leaseRevoke: 7,
  leaseExpire: 8,
  /** A change of users or roles: see access-changes.ts. */
  access: 9,
  /** A user has logged in with a password: see token-announcement.ts. */
  token: 10,
  /** Wraps a client command with the identity of its user: see user-command.ts. */
  asUser: 11,
  /** An automatic compaction, which no client has requested. */
  ownCompact: 12,
  memberChange: 13,
  /** Marks a member whose keys differ from those of the majority. */
  corrupt: 14,
  /** Raises the cluster's feature level: see cluster/levels.ts. */
  level: 15,
  /** A batch of puts, which occurs only in stored logs: see legacy-commands.ts. */
  puts: 16,
  /** The first start of a restored cluster: see restored-revision.ts. */
  finishRestore: 17,
  /** A member has a new address, has rejoined after losing its data, or its alarm is disarmed. */
  renewal: 18,
  /** The commands of several writes: see batch.ts. */
  batch: 19,
} as const;

export type CommandKind = (typeof commandKinds)[keyof typeof commandKinds];

/**
 * The kinds that require a feature level above `minSupportedLevel`, because older members stop on an unknown kind. They
 * would silently ignore a new request field, so a request with a new field needs a new kind.
 */
export const requiredLevels: ReadonlyMap<CommandKind, number> = new Map();

/** The client commands, which are subject to permission checks. */
export const clientKinds: readonly number[] = [
  commandKinds.put,
  commandKinds.delete,
  commandKinds.txn,
  commandKinds.compact,
  commandKinds.leaseGrant,
  commandKinds.leaseRevoke,
  commandKinds.access,
  commandKinds.memberChange,
];

export function commandOf(kind: CommandKind, request: Uint8Array): Uint8Array {
  const command = Buffer.allocUnsafe(1 + request.length);
  command[0] = kind;
  command.set(request, 1);
  return command;
}
