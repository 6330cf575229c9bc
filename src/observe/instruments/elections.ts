/** Metrics of this node's campaigns, and of its responses to vote requests. */

import type { NodeId } from '../../raft/index.ts';
import { exponentialBuckets } from '../metrics/histogram.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { counterOf, snakeCase } from './label-values.ts';
import { PeerMap } from './peer-map.ts';
import type { RaftSource } from './raft-source.ts';

const kinds = ['preVote', 'vote', 'transfer'] as const;

type Kind = (typeof kinds)[number];

const results = ['granted', 'refused', 'ignored'] as const;

export function registerElections(registry: Registry, source: RaftSource): Instrument {
  const started = counterOf(
    registry,
    {
      name: 'raft_elections_started_total',
      help: 'Campaigns started by this node: "pre_vote" is a pre-vote round, "vote" is the election that follows a successful pre-vote, and "transfer" is an election for a leadership transfer. If only pre-votes increase, this node cannot reach a quorum, or misses the leader\'s heartbeats.',
      labels: ['kind'],
    },
    kinds,
  );
  const won = registry.counter({
    name: 'raft_elections_won_total',
    help: 'Elections that this node has won.',
  });
  const durations = registry.histogram({
    name: 'raft_election_duration_seconds',
    help: "Time from the start of this node's campaign until it knew a leader (itself or another node), in seconds. Consecutive attempts count as one. Normally a few round trips.",
    unit: 'seconds',
    upperBounds: exponentialBuckets(0.005, 2, 13),
    exemplarLabel: 'term',
  });
  let campaignSinceMs: number | null = null;
  return {
    ...registerVoteRequests(registry),
    onRoleChange({ role, term, leader, reason }) {
      if (role === 'preCandidate') started.preVote.inc();
      if (role === 'candidate') {
        started[reason === 'transferReceived' ? 'transfer' : 'vote'].inc();
      }
      if (role === 'leader') won.inc();
      if (role === 'preCandidate' || role === 'candidate') campaignSinceMs ??= source.now();
      if (leader === null || campaignSinceMs === null) return;
      durations.observe((source.now() - campaignSinceMs) / 1000, term);
      campaignSinceMs = null;
    },
  };
}

function registerVoteRequests(registry: Registry): Instrument {
  const requests = registry.counter({
    name: 'raft_vote_requests_total',
    help: 'Vote requests received, by kind and result. A request is ignored while this node has contact with a leader, or if its term is stale.',
    labels: ['kind', 'result'],
  });
  for (const kind of kinds) {
    for (const result of results) requests.labels(snakeCase(kind), result);
  }
  /** The kind of each candidate's last vote request. It labels the vote response, which does not carry the kind. */
  const lastRequestKinds = new PeerMap<Kind>();
  const kindOf = (candidate: NodeId): Kind => lastRequestKinds.get(candidate) ?? 'vote';
  const countResponse = (kind: Kind, granted: boolean): void =>
    requests.labels(snakeCase(kind), granted ? 'granted' : 'refused').inc();
  return {
    received: {
      voteRequest: ({ from, isTransfer }) =>
        lastRequestKinds.set(from, isTransfer ? 'transfer' : 'vote'),
    },
    sent: {
      preVoteResponse: ({ granted }) => countResponse('preVote', granted),
      voteResponse: ({ to, granted }) => countResponse(kindOf(to), granted),
    },
    onDropped(kind, from) {
      if (kind === 'preVoteRequest') requests.labels('pre_vote', 'ignored').inc();
      if (kind === 'voteRequest') requests.labels(snakeCase(kindOf(from)), 'ignored').inc();
    },
  };
}
