/**
 * Shortcuts that make a node candidate or leader. They print only the outcome.
 *
 * Each command ticks the chosen voters until they no longer count the current leader as recently heard from. Any vote
 * requests that those voters send meanwhile are dropped. So are the candidate's vote requests to all other nodes.
 */

import type { Message } from '../../../../raft/index.ts';
import { type Commands, type ScenarioState, takeNode, takeRestAsNodes } from '../command.ts';
import type { ScenarioNode } from '../node.ts';
import type { Command } from '../notation.ts';
import { ensure } from '../script-error.ts';
import type { Words } from '../words.ts';
import type { World } from '../world.ts';
import { tickUntil, timeOut } from './time.ts';

type MessagePredicate = (message: Message<Command>) => boolean;

const preVoteKinds: readonly string[] = ['preVoteRequest', 'preVoteResponse'];
const voteKinds: readonly string[] = ['voteRequest', 'voteResponse'];
const votingKinds: readonly string[] = [...preVoteKinds, ...voteKinds];

interface Campaign {
  readonly node: ScenarioNode;
  readonly voters: readonly ScenarioNode[];
  readonly isBetweenParticipants: MessagePredicate;
}

function takeCampaign(world: World, words: Words): Campaign {
  const node = takeNode(world, words);
  const isChosen = words.skip('by');
  if (!isChosen) words.end();
  const voters = isChosen
    ? takeRestAsNodes(world, words)
    : world.running.filter((other) => other !== node);
  const ids = [node, ...voters].map(({ id }) => id);
  return {
    node,
    voters,
    isBetweenParticipants: ({ from, to }) => ids.includes(from) && ids.includes(to),
  };
}

function expireLeaderContact(world: World, { node, voters }: Campaign): void {
  for (const voter of voters) {
    tickUntil(
      voter,
      () => !voter.isUp || (!voter.hasRecentLeaderContact && !voter.hasPreVotePriority),
      'never stops following its leader',
    );
  }
  dropMessages(world, ({ kind, from }) => votingKinds.includes(kind) && from !== node.id);
}

function dropMessages(world: World, isSelected: MessagePredicate): void {
  for (const message of world.network.inFlight.filter(isSelected)) world.network.remove(message);
}

/** Delivers the candidate's messages of the given kinds to and from the chosen voters. Drops those for other nodes. */
function deliverKinds(world: World, campaign: Campaign, kinds: readonly string[]): void {
  const { node, isBetweenParticipants } = campaign;
  const isSelected: MessagePredicate = ({ kind, from, to }) =>
    kinds.includes(kind) && (from === node.id || to === node.id);
  world.settle((message) => isSelected(message) && isBetweenParticipants(message));
  dropMessages(world, isSelected);
}

/** Ticks a pre-candidate that is probing (asking one voter at a time) until it reaches a voter that responds. */
function finishProbing(world: World, campaign: Campaign): void {
  const { node } = campaign;
  const { memberships, settings } = node.raft.state;
  const { voters = [], outgoing = [] } = memberships.at(-1)?.membership ?? {};
  const maxTicks = (voters.length + outgoing.length) * settings.electionTimeoutTicks.max;
  for (let tick = 0; tick < maxTicks; tick++) {
    const { role } = node.raft.state;
    if (role.kind !== 'preCandidate' || !role.isProbing) return;
    node.step({ kind: 'tick' });
    deliverKinds(world, campaign, preVoteKinds);
  }
}

/** The maximum number of campaigns per command. A node with a stale term must retry after learning the current term. */
const maxAttempts = 5;

function becomeCandidate(world: World, campaign: Campaign): void {
  const { node } = campaign;
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    expireLeaderContact(world, campaign);
    timeOut(node);
    deliverKinds(world, campaign, preVoteKinds);
    finishProbing(world, campaign);
    if (node.status.role !== 'preCandidate' && node.status.role !== 'follower') return;
  }
  ensure(false, `${node.id} does not win its pre-vote: it is ${node.status.role}`);
}

function becomeLeader(world: World, campaign: Campaign): void {
  const { node } = campaign;
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    becomeCandidate(world, campaign);
    deliverKinds(world, campaign, voteKinds);
    if (node.status.role === 'leader') return;
  }
  ensure(false, `${node.id} does not win its election: it is ${node.status.role}`);
}

/** Sends the commit index to the other nodes, by a commit hint or a heartbeat. */
function broadcastCommit({ network }: World, node: ScenarioNode): void {
  const before = network.sent.length;
  const { heartbeatTicks } = node.settings;
  for (let tick = 0; tick < heartbeatTicks && network.sent.length === before; tick++) {
    node.step({ kind: 'tick' });
  }
}

function printOutcomeOnly({ world }: ScenarioState, text: string): readonly string[] {
  world.journal.omitRecorded();
  return [text];
}

export const elections: Commands = {
  campaign: {
    usage: 'campaign NODE [by NODE...]',
    description: 'Makes the node a candidate, and leaves its vote requests in flight.',
    run(state, words) {
      const campaign = takeCampaign(state.world, words);
      becomeCandidate(state.world, campaign);
      const { id, role, currentTerm } = campaign.node.status;
      return printOutcomeOnly(state, `${id} is ${role} of term ${currentTerm}`);
    },
  },
  win: {
    usage: 'win NODE [by NODE...]',
    description: 'Makes the node leader, and leaves its first appends in flight.',
    run(state, words) {
      const campaign = takeCampaign(state.world, words);
      becomeLeader(state.world, campaign);
      const { id, currentTerm } = campaign.node.status;
      return printOutcomeOnly(state, `${id} is leader of term ${currentTerm}`);
    },
  },
  elect: {
    usage: 'elect NODE [by NODE...]',
    description:
      'Makes the node leader, and delivers messages until its voters know that its first entry ' +
      'is committed.',
    run(state, words) {
      const campaign = takeCampaign(state.world, words);
      becomeLeader(state.world, campaign);
      state.world.settle(campaign.isBetweenParticipants);
      broadcastCommit(state.world, campaign.node);
      state.world.settle(campaign.isBetweenParticipants);
      const { id, currentTerm, commitIndex } = campaign.node.status;
      return printOutcomeOnly(
        state,
        `${id} is leader of term ${currentTerm}, commit ${commitIndex}`,
      );
    },
  },
};
