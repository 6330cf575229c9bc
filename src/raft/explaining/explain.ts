/**
 * Explains why a node makes no progress, for operators debugging a stuck cluster: which entry is not
 * committed and which nodes it waits for, why this node cannot win an election, which followers are
 * delayed and why.
 *
 * It reports only what this node knows, which may be out of date.
 */

import { hasCommittedInTerm, matchIndexOf } from '../commitment.ts';
import { lastIndex, lastTerm, termAt } from '../log.ts';
import { latestMembership, mayCampaign, membershipInEffect } from '../membership.ts';
import { canSendAppend, type Progress, progressOf } from '../progress.ts';
import { isJoint, isVoter, majority } from '../quorum.ts';
import type { Follower, Leader, RaftState, Role } from '../state.ts';
import * as timing from '../timing/index.ts';
import { asLogIndex, type LogIndex, type Membership, maxIndex, type NodeId } from '../types.ts';

/** Formats a duration given in ticks. */
type FormatTicks = (ticks: number) => string;

/** Describes what the node is waiting for, as multi-line text. Implements `Raft.explain`. */
export function explain(state: RaftState<unknown>, index?: LogIndex, tickMs?: number): string {
  const formatTicks: FormatTicks = (ticks) =>
    tickMs === undefined ? pluralize(ticks, 'tick') : `${Math.round(ticks * tickMs)} ms`;
  const { role, haltReason } = state;
  if (haltReason !== null) return `${state.id} has stopped permanently: ${haltReason}`;
  const lines = [headline(state), ...explainMembership(state)];
  lines.push(...explainCommit(state, index ?? asLogIndex(state.commitIndex + 1)));
  if (role.kind === 'leader') lines.push(...explainLeader(state, role, formatTicks));
  else lines.push(...explainElection(state, role, formatTicks));
  return lines.join('\n');
}

function headline(state: RaftState<unknown>): string {
  const { id, role, currentTerm, log, commitIndex, durability } = state;
  const end = `log ends at ${describePosition(lastIndex(log), lastTerm(log))}`;
  const disk = `durable to ${durability.durableIndex}, committed to ${commitIndex}`;
  return `${id} is ${role.kind} in term ${currentTerm}; ${end}, ${disk}`;
}

function describePosition(index: LogIndex, term: number): string {
  return `${index} (term ${term})`;
}

function explainMembership(state: RaftState<unknown>): string[] {
  const { index, membership } = latestMembership(state);
  const { voters, outgoing, learners } = membership;
  const names = (nodes: readonly NodeId[]): string => nodes.join(' ') || 'nobody';
  const learnersText = learners.length > 0 ? `; learners ${learners.join(' ')}` : '';
  const lines = isJoint(membership)
    ? [`voters change from ${names(outgoing)} to ${names(voters)}: both must agree${learnersText}`]
    : [`voters ${names(voters)}${learnersText}`];
  if (index > state.commitIndex) lines.push(`the membership at index ${index} is not committed`);
  return lines;
}

function explainCommit(state: RaftState<unknown>, index: LogIndex): string[] {
  const { role, log, commitIndex, currentTerm } = state;
  if (index <= commitIndex) return [`index ${index} is committed`];
  if (index > lastIndex(log)) return [`index ${index} is not in the log; nothing waits to commit`];
  const subject = `index ${describePosition(index, termAt(log, index) ?? 0)} is not committed`;
  if (role.kind !== 'leader')
    return [`${subject}: only a leader can commit it, and ${describeLeader(role)}`];
  const lines = [subject];
  if (index < role.termStart) {
    lines.push(
      `  it is from a term before ${currentTerm}, so it is committed only together with ` +
        `index ${role.termStart}, the first of this term (paper 5.4.2)`,
    );
  }
  const targetIndex = maxIndex(index, role.termStart);
  for (const group of voterGroups(membershipInEffect(state))) {
    lines.push(`  ${describeReplication(state, role, group, targetIndex)}`);
  }
  return lines;
}

/** The groups of voters that each need a majority. */
function voterGroups({ voters, outgoing }: Membership): readonly (readonly NodeId[])[] {
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

function describeReplication(
  state: RaftState<unknown>,
  leader: Leader,
  voters: readonly NodeId[],
  index: LogIndex,
): string {
  const matchIndex = (voter: NodeId): LogIndex => matchIndexOf(state, leader, voter);
  const upToDate = voters.filter((voter) => matchIndex(voter) >= index);
  const missing = voters.filter((voter) => matchIndex(voter) < index);
  const missingText = missing.map((voter) => `${voter} (has ${matchIndex(voter)})`).join(', ');
  const has = upToDate.length === 1 ? 'has' : 'have';
  const count = `${upToDate.length} of ${pluralize(voters.length, 'voter')} ${has} index ${index} on disk`;
  const needed = majority(voters.length);
  return `${count}, ${needed} ${needed === 1 ? 'is' : 'are'} needed; missing: ${missingText || 'nobody'}`;
}

function describeLeader(role: Exclude<Role, Leader>): string {
  if (role.kind !== 'follower') return 'this node is campaigning';
  return role.leader === null ? 'none is known' : `the leader is ${role.leader}`;
}

function explainElection(
  state: RaftState<unknown>,
  role: Exclude<Role, Leader>,
  formatTicks: FormatTicks,
): string[] {
  const membership = membershipInEffect(state);
  if (!mayCampaign(state)) return ['this node is not a voter: it never campaigns'];
  if (role.kind === 'follower') return [explainFollower(state, role, formatTicks)];
  const phase = role.kind === 'candidate' ? 'vote' : 'pre-vote';
  const lines = voterGroups(membership).map((voters) => {
    const granted = voters.filter((voter) => role.granted.includes(voter));
    const missing = voters.filter((voter) => !role.granted.includes(voter));
    return (
      `has ${granted.length} of the ${pluralize(majority(voters.length), phase)} it needs` +
      `${granted.length > 0 ? `, from ${granted.join(' ')}` : ''}; missing: ${missing.join(' ')}`
    );
  });
  if (role.kind === 'candidate' && role.refused.length > 0) {
    lines.push(
      `denied by ${role.refused.join(' ')}: they voted for another node, or their logs are more up to date`,
    );
  }
  if (role.kind === 'candidate' && isVoter(membership, state.id)) {
    const isWaiting = !role.granted.includes(state.id);
    if (isWaiting) lines.push('its own vote is not durable yet, so it does not count');
  }
  return lines;
}

function explainFollower(
  state: RaftState<unknown>,
  role: Follower,
  formatTicks: FormatTicks,
): string {
  const remainingTicks = state.timers.electionTimeoutTicks - state.timers.electionElapsedTicks;
  const next = `it will campaign in ${formatTicks(Math.max(0, remainingTicks))} unless a leader contacts it`;
  if (role.leader === null) return `no leader is known; ${next}`;
  const silence = state.timers.ticks - state.timers.leaderHeardTicks;
  return `last heard from leader ${role.leader} ${formatTicks(silence)} ago; ${next}`;
}

function explainLeader(
  state: RaftState<unknown>,
  leader: Leader,
  formatTicks: FormatTicks,
): string[] {
  const lines = leader.progress.map((progress) => `  ${explainPeer(state, progress, formatTicks)}`);
  if (leader.reads.length > 0) {
    const cause = hasCommittedInTerm(state, leader)
      ? 'a quorum to confirm leadership in a new heartbeat round'
      : `the first commit of this term, index ${leader.termStart}`;
    const { length } = leader.reads;
    lines.push(`${pluralize(length, 'read')} ${length === 1 ? 'waits' : 'wait'} for ${cause}`);
  }
  if (leader.change !== null) {
    const waiting = leader.change.catchUps.map(
      ({ peer, roundEnd }) => `${peer} (to index ${roundEnd})`,
    );
    const cause =
      waiting.length > 0 ? `${waiting.join(', ')} to catch up` : 'the previous change to commit';
    lines.push(`a membership change is waiting for ${cause}`);
  }
  if (leader.transfer !== null && progressOf(leader, leader.transfer.target)?.isBehind) {
    lines.push(`a leadership transfer is waiting for ${leader.transfer.target} to apply its log`);
  } else if (leader.transfer !== null) {
    const { target, ticksSinceTold } = leader.transfer;
    const cause = ticksSinceTold === null ? 'is still catching up' : 'was sent TimeoutNow';
    lines.push(
      `transferring leadership to ${target}, which ${cause}; proposals are refused meanwhile`,
    );
  }
  return lines;
}

/** Describes one follower's replication progress, and what is holding it up. */
function explainPeer(
  state: RaftState<unknown>,
  progress: Progress,
  formatTicks: FormatTicks,
): string {
  const { peer, mode, matchIndex, nextIndex, ticksSinceContact } = progress;
  const unreachableText = timing.isReachable(state, progress)
    ? ''
    : `, unreachable for ${formatTicks(ticksSinceContact)}`;
  const departingText = progress.isDeparting ? ', no longer a member' : '';
  const behindText = progress.isBehind ? ', still applying its log' : '';
  const summary = `${peer} has ${matchIndex} of ${lastIndex(state.log)}${unreachableText}${departingText}${behindText}`;
  switch (mode.kind) {
    case 'probe':
      return mode.sentRound === null
        ? `${summary}: about to be probed at index ${nextIndex - 1}`
        : `${summary}: gets no entries until it answers whether it has index ${nextIndex - 1}`;
    case 'replicate':
      if (!canSendAppend(progress, state.settings)) {
        const window = `${pluralize(mode.inflight.length, 'append')} of ${pluralize(mode.inflightBytes, 'byte')}`;
        return `${summary}: its window is full with ${window} unacknowledged`;
      }
      return mode.inflight.length > 0
        ? `${summary}: ${pluralize(mode.inflight.length, 'append')} in flight`
        : summary;
    case 'snapshot':
      return `${summary}: receiving the snapshot at index ${mode.snapshot.index}, offset ${mode.offset}`;
  }
}

function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
