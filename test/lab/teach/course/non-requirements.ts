/**
 * The sentences under "What to build" that state no requirement: headings, reasons, permissions and advice. Each is
 * quoted in full, so that a requirement cannot be added to it unnoticed.
 */
export const nonRequirements: readonly string[] = [
  'As leader:',
  'As follower:',

  // Page 1
  'Write one function that takes a command, changes the map, and returns the answer.',
  'For now, call the function as soon as a request arrives.',
  'Keep this shortcut for a cluster of one node until stage 8, where the log replaces it.',

  // Page 2
  'Ignore lastLogIndex and lastLogTerm until stage 7.',

  // Page 3
  'Give the node a role (follower, candidate or leader) and an election deadline.',
  'A candidate may skip terms.',
  'That is how they, and the grader, learn who has won.',

  // Page 5
  'The grader shows a log as the terms of its entries, such as [1 1 2].',
  'Do not answer the client yet: that is stage 8.',
  'Your log may have grown since you sent it.',
  'The next heartbeat can do that.',

  // Page 6
  'A short request may arrive after a longer one, and you have acknowledged the longer one.',
  'One step at a time is enough.',
  'The optional fields of a refusal let you skip a whole term.',
  'A leader that does not remember its requests may treat that refusal as a log mismatch, and lower nextIndex by one.',
  'What you knew in an earlier term no longer holds.',

  // Page 7
  'When you refuse a candidate because of its log:',
  'Otherwise a node that cannot win could keep you from campaigning forever.',

  // Page 8
  'You may append an entry with the command null, a no-op, when you win.',
  'It commits older entries without waiting for a client.',
  "Your entries after that index may differ from the leader's.",
  'Remove the shortcut of stage 1.',
  'Until stage 10, a leader may answer a read from its map.',

  // Page 9
  'Another leader may have put another command there.',

  // Page 10
  'The first is enough.',
  'Through the log.',
  'This takes a few lines, and costs an entry for each read.',
  'By read index.',
  'Error 11 is right here, because a read changes nothing.',
  'By lease.',
  'It is safe only if no new leader can be elected meanwhile.',

  // Page 11
  'You access the disk through messages: save stores the fields that you give it, atomically, and init returns them in saved.',
  'You choose their names and contents.',
  'Saving the whole log each time is fast enough here.',
  'Answers to the old process may reach the new one.',
  'The skeletons do that.',

  // Page 13
  'Take snapshots:',
  'Those entries are committed, so they match.',
  'data is any JSON value, and only your own program reads it.',
  'The snapshot is stale.',

  // Page 14
  'When the election timer expires:',
  'A PreVote is only a question.',
];
