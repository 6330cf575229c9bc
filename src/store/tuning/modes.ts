/**
 * Coverage points for the code paths that depend on thresholds. Each is reported through `Thresholds.onMode`, and a
 * test fails if the simulator never reaches one.
 */

export const modes = [
  // State machine and storage engine.
  'commands wait for the engine',
  'tables are purged',
  'replaced tables cause a snapshot',
  'a pause in the writes causes a snapshot',
  'a snapshot has a deferred deletion',
  'the size is measured',
  'a call waits for the size',
  'a key count bucket is split',
  // Health.
  'a member is out of service',
  // Corruption.
  'a scrub finds all files intact',
  // Disk space.
  'low space triggers a snapshot',
  'low space triggers a compaction',
  'tables are rewritten to reclaim space',
  'garbage collection waits for space',
  'a write waits for space',
  'a write times out waiting for space',
  'a write is rejected for lack of space',
  'a message is dropped for lack of space',
  'the member waits for space',
  'a file system has a hidden limit',
  'a merge is aborted for lack of space',
  'a full leader transfers leadership',
  'a full follower gets a snapshot',
  'results beyond the reserve fail a snapshot',
  // Writes.
  'a value is stored separately from its key',
  'a transaction hides its own put',
  'writes share a batch',
  'a batch is full',
  'a batch waits for the log',
  'a write is shed',
  'a command waits between steps',
  'a result is omitted',
  'a result is too large to be sent',
  'a write checks the size of its ranges first',
  // Deferred deletions.
  'a deletion is deferred',
  'a deletion exceeds the limit of deferred deletions',
  'a deletion has no space for its copies',
  'a deletion waits for a compaction',
  'a deletion ends its wait, because its range is refilled',
  'a deferred deletion runs after its compaction',
  'rewritten keys slow writes down',
  'rewritten keys stop writes',
  // Reads.
  'a read waits for a long slot',
  'a read waits for a streaming slot',
  'a response is read twice',
  'a read waits for its client',
  'a key has more versions than a step reads',
  // Watches.
  'live watches fall behind',
  'a key has too many live watches',
  'a watch waits for its reader',
  'identical watches catch up together',
  'a group of watches is postponed',
  'a revision is read in steps',
  'a revision is too large for a watch',
  'history is retained for a watch',
  // Leases.
  'a renewal is logged',
  'a member learns the age of a lease',
] as const;

export type Mode = (typeof modes)[number];
