/**
 * Seeded mistakes that test the grader. Each stage has one file, ordered like the requirements on its course page.
 * `shortRaftSource(replacements)` returns the source of the resulting buggy program.
 */

import { singleNode } from './01-a-single-node.ts';
import { votes } from './02-terms-and-votes.ts';
import { elections } from './03-elections.ts';
import { heartbeats } from './04-heartbeats.ts';
import { appending } from './05-appending.ts';
import { repairing } from './06-repairing-logs.ts';
import { restriction } from './07-the-election-restriction.ts';
import { commitment } from './08-commitment.ts';
import { clients } from './09-clients-and-forwarding.ts';
import { reads } from './10-reads.ts';
import { crashes } from './11-crashes.ts';
import { snapshots } from './13-snapshots.ts';
import { preVotes } from './14-pre-vote.ts';
import type { ClassicMistake } from './mistake.ts';

export const mistakes: readonly ClassicMistake[] = [
  ...singleNode,
  ...votes,
  ...elections,
  ...heartbeats,
  ...appending,
  ...repairing,
  ...restriction,
  ...commitment,
  ...clients,
  ...reads,
  ...crashes,
  ...snapshots,
  ...preVotes,
].sort((a, b) => a.stage - b.stage);
