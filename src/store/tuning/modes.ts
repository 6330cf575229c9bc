/**
 * Coverage points for the code paths that depend on thresholds. Each is reported through `Thresholds.onMode`, and a
 * test fails if the simulator never reaches one. They are keys in the output of `simulate --store --json`, so they must
 * not be reworded or removed.
 */

export const modes = [
  // State machine and storage engine.
  'commands wait for the engine',
  'tables are purged',
  'replaced tables cause a snapshot',
  'a snapshot has a deferred deletion',
  'the size is measured',
  'a call waits for the size',
  'a part of the counts is divided',
  // Health.
  'a member is out of service',
  // Corruption.
  'a scrub finds all files intact',
  // Disk space.
  'little space causes a snapshot',
  'little space causes a compaction',
  'tables are thinned',
  'the collector waits for space',
  'a write waits for space',
  'a write times out waiting for space',
  'a write finds no space',
  'a message finds no space',
  'the member waits for space',
  'a file system has a hidden limit',
  'a merge loses its space',
  'a full leader hands over',
  'a full follower gets a snapshot',
  'results beyond the reserve fail a snapshot',
  // Writes.
  'a value is kept apart',
  'a transaction hides its own put',
  'writes share a batch',
  'a batch is full',
  'a batch waits for the log',
  'a write is shed',
  'a command waits between steps',
  'a result is left out',
  'a result is too large to be sent',
  'a write tries its ranges first',
  // Deferred deletions.
  'a deletion is deferred',
  'a deletion finds no place',
  'a deletion has no space for its copies',
  'a deletion waits for a compaction',
  'a deletion ends its wait, because its range is refilled',
  'a deletion is carried out after its compaction',
  'rewritten keys slow writes down',
  'rewritten keys stop writes',
  // Reads.
  'a read waits for a long slot',
  'a read waits for a streaming slot',
  'an answer is read twice',
  'a read waits for its client',
  'a key has more versions than a step reads',
  // Watches.
  'live watches fall behind',
  'a key has too many live watches',
  'a watch waits for its reader',
  'watches catch up as one',
  'a group of watches is postponed',
  'a revision is read in steps',
  'a revision is too large for a watch',
  'history is kept for a watch',
  // Leases.
  'a renewal is logged',
  'a member learns the age of a lease',
] as const;

export type Mode = (typeof modes)[number];
