/** All stages of the course, in order. */

import { wholeCluster } from './cluster/stage.ts';
import { inputAndOutput } from './input-and-output.ts';
import type { Stage } from './stage.ts';
import { singleNode } from './stages/01-a-single-node.ts';
import { termsAndVotes } from './stages/02-terms-and-votes.ts';
import { elections } from './stages/03-elections.ts';
import { heartbeats } from './stages/04-heartbeats.ts';
import { appending } from './stages/05-appending.ts';
import { repairingLogs } from './stages/06-repairing-logs.ts';
import { electionRestriction } from './stages/07-the-election-restriction.ts';
import { commitment } from './stages/08-commitment.ts';
import { clientsAndForwarding } from './stages/09-clients-and-forwarding.ts';
import { reads } from './stages/10-reads.ts';
import { crashes } from './stages/11-crashes.ts';
import { snapshots } from './stages/13-snapshots.ts';
import { preVote } from './stages/14-pre-vote.ts';

export const stages: readonly Stage[] = [
  inputAndOutput,
  singleNode,
  termsAndVotes,
  elections,
  heartbeats,
  appending,
  repairingLogs,
  electionRestriction,
  commitment,
  clientsAndForwarding,
  reads,
  crashes,
  wholeCluster(),
  snapshots,
  preVote,
];
