/** Stage 9: tests client requests that are sent to a follower, or to a leader that is then deposed. */

import type { Stage } from '../stage.ts';
import {
  followsNewLeader,
  forgetsItsLeader,
  forwards,
  forwardsForPeers,
  forwardsOnce,
  forwardsOnceForLong,
  getsAnswersLate,
  hasNoLeader,
  keepsClientsApart,
  keepsTimerForClients,
  knowsItsLeader,
  relaysIndefiniteError,
  relaysRefusal,
  singleNodeIsAskedEarly,
  waitsLongWithoutLeader,
} from './clients/following.ts';
import {
  appendsEqualCommands,
  commitsAfterLongWait,
  leadsAgain,
  losesItsEntry,
  losesToIdenticalCommand,
  losesToOlderEntry,
  servesFollowers,
  truncatedEntryIsCommittedLater,
} from './clients/leading.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';

export const clientChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [
      hasNoLeader,
      forwards,
      keepsClientsApart,
      relaysIndefiniteError,
      relaysRefusal,
      forwardsForPeers,
      followsNewLeader,
      forwardsOnce,
      servesFollowers,
    ],
  },
  { nodes: 5, cases: [losesItsEntry, truncatedEntryIsCommittedLater] },
  { nodes: 3, cases: [leadsAgain, losesToIdenticalCommand] },
  { nodes: 3, cases: [knowsItsLeader, forgetsItsLeader, keepsTimerForClients] },
];

export const clientsAndForwarding: Stage = stageOf(
  {
    number: 9,
    title: 'Clients and forwarding',
    page: '09-clients-and-forwarding.md',
    isOptional: false,
  },
  [
    ...clientChecks,
    { nodes: 3, cases: [losesToOlderEntry] },
    { nodes: 3, cases: [appendsEqualCommands] },
    { nodes: 3, cases: [waitsLongWithoutLeader] },
    { nodes: 1, cases: [singleNodeIsAskedEarly] },
    { nodes: 3, cases: [getsAnswersLate] },
    { nodes: 3, cases: [forwardsOnceForLong] },
    { nodes: 5, cases: [commitsAfterLongWait] },
  ],
);
