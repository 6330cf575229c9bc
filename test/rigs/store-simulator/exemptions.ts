/**
 * All cases in which a check tolerates something that would otherwise fail the run. Each use is counted by
 * `World.recordExemption`. An exemption for a member or a link applies only to that member or link.
 */

export const exemptions = {
  // Exemptions from the checks of client responses.
  closedConnection: 'a call ends because its connection is closed',
  faultOnPath: 'a call fails during a fault of its member, of the leader, or of half of the voters',
  noLeader: 'a call fails because its member does not know the current leader',
  fullDiskOnPath:
    'a call fails while its member, the leader, or half of the voters are low on disk space',
  slowApply:
    'a call fails because a member that it needs takes seconds to apply committed entries, or to receive them in a snapshot',
  unsafeMembership: 'a membership change is rejected while a member has a fault',
  omittedResult:
    'the outcome of a write is unknown, because the results of its batch are too large',
  endedGrant:
    'the outcome of a grant with a chosen ID is unknown, because its lease has ended before the response',
  shortDeadline: 'a call with a short timeout is dropped after at least half of that time',
  longRead:
    'after half of its timeout, a read still waits for the slot of an earlier long read, or the size estimate of a write for that of a range deletion',
  memoryLimit:
    "a request is rejected because a memory pool is exhausted, or the open writes reach the leader's limit on uncommitted entries",
  leaseLimit: 'a request is rejected because the leases exceed their memory budget',
  invalidToken: 'an auth token is rejected, because a member loses its tokens when it restarts',
  notRetriable:
    'a call fails although its deadline outlasts the fault: its disk fails or is full, or it is a write whose outcome is unknown',
  faultyMember: 'a request or task fails on a member that is stopping, or whose disk is failing',
  unmeasured:
    'the database size or quota check is inexact while the size is being measured or changed',
  authEnabled: 'a lock request fails because authentication is enabled while it runs',
  implicitLease: 'a lock request fails because the lease that the member created for it has ended',
  largeRevision:
    "a watch is cancelled because the events of one revision exceed the member's size limit",
  replacedHistory: 'a watch is cancelled because a snapshot has replaced the history that it needs',
  lostHistory:
    'a watch is cancelled because its compacted history exceeds the limit of time or memory',
  // Exemptions from the checks of network traffic and elections.
  rejectedPayload: 'a forwarded command or a relayed entry is sent again after it was rejected',
  smallRelayed: 'a small message is resent over a relay route',
  relaySetup:
    'the liveness test allows extra time to set up a relay around a slow or lossy link to the leader',
  unknownNewLeader:
    'after a faulty leader is replaced, a member campaigns before it has heard from the new leader',
  unmeasuredLoss:
    'half of the voters lose a packet from the leader at the same time, before their timeouts allow for packet loss',
  slowLeader:
    'a busy leader transfers leadership, because it takes seconds longer than its followers to apply an entry',
  // Exemptions for disk failures and corruption.
  hungRead:
    'a read or a watch waits for a frozen disk, while its member still applies the log from memory',
  failedWrite: 'a member exits after EIO from a write or a sync',
  failedRead: 'startup fails after EIO from a read',
  unreadableLeaders: 'several successive leaders step down, because reads fail on all disks',
  corruptMajority: 'the final audit is skipped because a majority is corrupted',
  intactIdentityFiles:
    'JSON identity files are exempt from corruption if the member is the only one, new or already corrupted',
  unknownDirectory:
    'an operator empties the corrupted directory of a member that is new, was wiped, or crashed during its repair',
  // Exemptions from the disk space checks.
  ignoredMessage:
    'a message is sent again to a member that had no disk space for it, or too many entries left to apply',
  reservedSpace:
    'a write times out while the leader or a quorum lacks space for it and for the writes that are not applied yet, or the voters with space lag behind a full one',
  fullLeader: 'an election is held because the leader is low on disk space',
  hiddenLimit: 'a disk counts as full for a while after ENOSPC, although it reports free space',
  externallyFilled:
    'a member waits for space after another program filled its disk, or after an injected ENOSPC',
  fullMinority:
    'a member fills its disk and waits for free space, but the remaining members still form a majority',
  noSpaceForTables:
    "a disk counts as full, because the leader's SSTables do not fit next to the member's own",
  laggingDiskGrows:
    "an operator adds space, because the leader's SSTables do not fit next to a member's own",
  longKeys:
    'a disk counts as full, because keys beyond the limits in the manual have enlarged the manifest',
  quarantinedFiles:
    'an operator deletes the quarantined files of a repair, because they keep a disk nearly full',
  nearlyFullDisk:
    'an operator enlarges a disk that was nearly full before a transient fault, to clear the warning',
  tinyDiskFull:
    'a member fills a disk that is below the minimum supported size, and waits for free space',
  tinyDiskGrows:
    'an operator enlarges a disk that is below the minimum supported size, after the member asks for more space',
} as const;

export type Exemption = keyof typeof exemptions;
