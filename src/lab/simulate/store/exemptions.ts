/**
 * All cases in which a check tolerates something that would otherwise fail the run. Each use is counted by
 * `World.excuse`. An exemption for a member or a link excuses no other one.
 */

export const exemptions = {
  // Answers.
  unavailable: 'a call ends as UNAVAILABLE, so it may or may not take effect',
  overloaded: 'a call is refused for memory, or as one of too many',
  troubled: 'a call or a task fails at a member that stops, or whose disk fails',
  unmeasured: 'a size or the quota is not exact while its member measures or changes it',
  overtaken: 'a call of a lock fails because users are enabled meanwhile',
  ownLease: 'a call of a lock loses a lease that only its member knows',
  largeRevision: 'a watch ends at a revision that is too large for its member',
  lostHistory: 'a watch ends because its member keeps its history no longer',
  // Links.
  refusedCommand: 'a command is forwarded again after its refusal',
  shortDetour: 'a short message is sent again on a detour',
  newDetour: 'a trial allows time for a detour around a thin or lossy link of the leader',
  unheardWinner: 'a member campaigns before it has heard who follows a leader with a fault',
  // Failing disks and damage.
  failedWrite: 'a member ends after EIO from a write or a sync',
  failedRead: 'a start ends after EIO from a read',
  unreadableLeaders: 'one new leader after the other stops, because all disks fail reads',
  damagedMajority: 'a cluster with a damaged majority gets no audit',
  sparedJson: 'damage spares the JSON files of a member that is alone, new or damaged',
  unknownDirectory: 'a person empties the damaged directory of a new or wiped member',
  absentMember: 'a person starts an added member, because a healing needs a higher level',
  // Disk space.
  ignoredMessage: 'a message is sent again to a member that had no room for it',
  fullLeader: 'a leader with little space causes an election',
  hastyCopies: 'a write exceeds its price at a limit of deferred deletions, on a disk with room',
  hiddenLimit: 'a member counts as full for a while after an ENOSPC that no free space announced',
  takenSpace: 'a member waits for space beside another program, or after an injected ENOSPC',
  fullMinority: 'a member fills its disk and waits, while the others are a majority',
  lacksTables: "a member counts as full, because the leader's tables do not fit beside its own",
  staysBehind: "a person adds space, because the leader's tables do not fit beside a member's own",
  longKeys: 'a disk counts as full, because keys beyond 1/1000 of it have enlarged the manifest',
  tinyDiskFull: 'a member fills a disk below the promised size, and waits',
  tinyDiskGrows: 'a person enlarges a disk below the promised size, because its member asks',
} as const;

export type Exemption = keyof typeof exemptions;
