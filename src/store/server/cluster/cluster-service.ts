/** etcd's cluster service: lists and changes the members. */

import type { Guard } from '../../../cluster/identity/index.ts';
import { type Membership, membersOf as raftMembersOf } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import { effectiveDeadline } from '../../../replica/requests.ts';
import { apiError } from '../../api/errors.ts';
import {
  type Member as MemberMessage,
  memberAddRequest,
  memberAddResponse,
  memberListRequest,
  memberListResponse,
  memberUpdateRequest,
} from '../../api/maintenance.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { isPeerUrl, normalizeUrl } from '../config/urls.ts';
import type { Host } from '../host.ts';
import { commandKinds } from '../machine/commands.ts';
import type { MemberChange } from '../machine/roster.ts';
import { type Member, type RequestContext, slowRequestMs } from '../member/member.ts';
import { type Methods, unary } from '../net/unary.ts';
import { checkAddition, checkRemoval, type Voter } from './reconfiguration.ts';

/** How often to check whether a membership change is complete, in milliseconds. */
const pollMs = 20;

/**
 * Returns all members. This includes new members that have not started yet, and removed members that may still be
 * needed for a quorum.
 */
export function membersOf(member: Member): MemberMessage[] {
  const { committedMembership: committed } = member.replica.status();
  const { roster } = member.machine;
  return nodesOf(member).map((node) => {
    // The defaults for an initial member that has not started yet.
    const unstarted = {
      name: node,
      peerURLs: member.firstPeerURLs.get(node) ?? [],
      clientURLs: [],
    };
    const { name, peerURLs, clientURLs } = roster.get(node) ?? unstarted;
    // A new member is a learner until it has caught up.
    const isLearner = !isVoter(committed, node) && !isIn(committed.outgoing, node);
    return { ID: member.idOfMember(node), name, peerURLs, clientURLs, isLearner };
  });
}

/** The members, each annotated with its pending removal or promotion, if any. */
export function listedMembers(member: Member): MemberMessage[] {
  const { roster } = member.machine;
  const nodes = nodesOf(member);
  return membersOf(member).map((listed, at) => {
    const node = nodes[at] ?? '';
    const isPromoted = listed.isLearner && roster.get(node)?.isLearner === false;
    const pending = roster.removed.has(node) ? 'removal' : isPromoted ? 'promotion' : '';
    return { ...listed, pending };
  });
}

/** The node IDs of the members, in member list order. */
export function nodesOf({ replica, machine: { roster } }: Member): string[] {
  const { membership, committedMembership } = replica.status();
  // List a removed member until its removal is committed, because a new leader may undo the removal.
  const needed = new Set([membership, committedMembership].flatMap(raftMembersOf));
  return [
    ...roster.nodesWith(membership),
    ...[...needed].filter((node) => roster.removed.has(node)),
  ];
}

/** Whether a node is a voter now, and stays one after the current change. */
export const isVoter = ({ voters, outgoing }: Membership, node: string): boolean =>
  isIn(voters, node) && (outgoing.length === 0 || isIn(outgoing, node));

const isIn = (group: readonly string[], node: string): boolean => group.includes(node);

export interface ClusterServiceOptions extends Pick<Host, 'randomBytes'> {
  readonly clock: Clock;
  readonly guard: Pick<Guard, 'connectedMs'>;
  /** Whether to refuse changes that would leave no working majority. */
  readonly isStrictReconfig: boolean;
  /** The maximum number of unpromoted learners that clients may add. */
  readonly maxLearners: number;
  readonly isReady: () => boolean;
}

export function clusterService(
  member: Member,
  { clock, guard, isStrictReconfig, maxLearners, isReady, randomBytes }: ClusterServiceOptions,
): Methods {
  const { replica } = member;
  /** The voters that are not being removed, as seen by this member. */
  const voters = (): Voter[] => {
    const { roster } = member.machine;
    const remaining = replica
      .status()
      .membership.voters.filter((node) => !roster.removed.has(node));
    return remaining.map((node) => ({
      node,
      hasStarted: (roster.get(node)?.clientURLs.length ?? 0) > 0,
      connectedMs: node === member.node ? Number.POSITIVE_INFINITY : guard.connectedMs(node),
    }));
  };
  /**
   * Validates and normalizes peer URLs.
   *
   * @throws GrpcError unless each is a URL such as http://10.0.0.1:2380
   */
  const validateURLs = (requested: readonly string[]): string[] => {
    const urls = requested.map(normalizeUrl);
    if (urls.length === 0 || !urls.every(isPeerUrl)) throw apiError('invalidURLs');
    return urls;
  };
  /** Replicates a change, and calls `done` when this member has applied it. */
  const change = (
    call: UnaryCall,
    memberChange: MemberChange,
    done: (revision: number) => void,
  ): void => {
    const command = Buffer.from(JSON.stringify(memberChange));
    // If the follow-up read fails, the membership change is already committed, so report a timeout, not a rejection.
    const followUp: RequestContext = {
      timeoutMs: call.timeoutMs,
      fail: () => call.fail(apiError('timedOut')),
    };
    member.command(commandKinds.memberChange, command, call, (_, revision) =>
      member.query(() => done(revision), followUp),
    );
  };
  /** The learners that this member is adding. They may not be in the replicated member list yet. */
  const pendingLearners = new Map<string, UnaryCall>();
  /** @throws GrpcError when the learner limit is reached */
  const reserveLearner = (node: string, call: UnaryCall): void => {
    for (const [other, { isOver }] of pendingLearners) if (isOver) pendingLearners.delete(other);
    const currentLearners = [...member.machine.roster.members].filter(({ isLearner }) => isLearner);
    const learners = new Set([
      ...currentLearners.map((record) => record.node),
      ...pendingLearners.keys(),
    ]);
    if (learners.size >= maxLearners) throw apiError('tooManyLearners');
    pendingLearners.set(node, call);
  };
  const replyList = (call: UnaryCall, notReady = false): void => {
    const members = listedMembers(member);
    call.reply(member.header(0), memberListResponse.encode({ members, notReady }));
  };
  /** @throws GrpcError when there is no such member */
  const nodeOf = (id: bigint): string => {
    const found = nodesOf(member).find((node) => member.idOfMember(node) === id);
    if (found === undefined) throw apiError('memberNotFound');
    return found;
  };
  /**
   * Replies once a membership that satisfies `isTarget` is committed. Until then, the change is pending, and the
   * cluster still needs any members that are being removed.
   */
  const replyWhen = (call: UnaryCall, isTarget: (membership: Membership) => boolean): void => {
    const afterMs = (ms: number): number => clock.now() + Math.min(call.timeoutMs, ms);
    const times = { deadlineMs: afterMs(member.timeoutMs), latestMs: afterMs(slowRequestMs) };
    const isReached = (membership: Membership): boolean =>
      membership.outgoing.length === 0 && isTarget(membership);
    const poll = (): void => {
      const { membership, committedMembership } = replica.status();
      if (isReached(membership) && isReached(committedMembership)) replyList(call);
      else if (clock.now() > effectiveDeadline(times, replica.slowUntilMs))
        call.fail(apiError('timedOut'));
      else clock.after(pollMs, poll);
    };
    poll();
  };
  return {
    '/etcdserverpb.Cluster/MemberList': unary((bytes, call) => {
      if (memberListRequest.decode(bytes).linearizable)
        member.query(() => replyList(call, !isReady()), call);
      else replyList(call);
    }),
    '/etcdserverpb.Cluster/MemberAdd': unary((bytes, call) => {
      const { peerURLs: requested, isLearner } = memberAddRequest.decode(bytes);
      const peerURLs = validateURLs(requested);
      if (isStrictReconfig) checkAddition(voters(), isLearner);
      const node = randomBytes(8).toString('hex');
      const add = (): void =>
        change(call, { kind: 'add', node, peerURLs, isLearner }, (revision) => {
          const members = membersOf(member);
          const added = members.find(({ ID }) => ID === member.idOfMember(node));
          // A new member is a learner until it has caught up. Report the requested role instead, because etcdctl prints
          // it.
          const wanted = added && { ...added, isLearner };
          call.reply(
            member.header(revision),
            memberAddResponse.encode({ member: wanted, members }),
          );
        });
      if (!isLearner || maxLearners === Number.POSITIVE_INFINITY) return add();
      // Read linearizably, because the learner count must reflect all earlier membership changes.
      member.query(() => {
        reserveLearner(node, call);
        add();
      }, call);
    }),
    '/etcdserverpb.Cluster/MemberRemove': unary((bytes, call) => {
      const { ID } = memberUpdateRequest.decode(bytes);
      const remove = (): void => {
        const node = nodeOf(ID);
        const reply = (): void =>
          replyWhen(call, (membership) => !isIn(raftMembersOf(membership), node));
        // An earlier MemberRemove call may have recorded the removal and then timed out.
        if (member.machine.roster.removed.has(node)) return reply();
        // Reject removing the last voter. The removal would stay pending, and take effect unexpectedly when another
        // member joins.
        if (voters().every((voter) => voter.node === node)) throw apiError('notEnoughStarted');
        if (isStrictReconfig) checkRemoval(voters(), node);
        change(call, { kind: 'remove', node }, reply);
      };
      // Read linearizably, because the quorum check must see all earlier membership changes.
      member.query(remove, call);
    }),
    '/etcdserverpb.Cluster/MemberUpdate': unary((bytes, call) => {
      const { ID, peerURLs: requested } = memberUpdateRequest.decode(bytes);
      const peerURLs = validateURLs(requested);
      change(call, { kind: 'update', node: nodeOf(ID), peerURLs }, () => replyList(call));
    }),
    '/etcdserverpb.Cluster/MemberPromote': unary((bytes, call) => {
      const { ID } = memberUpdateRequest.decode(bytes);
      const promote = (): void => {
        const node = nodeOf(ID);
        if (isIn(replica.status().membership.voters, node)) throw apiError('notLearner');
        // A learner without client URLs has not started, because every member publishes them at startup. Raft itself
        // delays the promotion until the learner has caught up.
        const { clientURLs = [] } = member.machine.roster.get(node) ?? {};
        const isConnected = node === member.node || guard.connectedMs(node) !== null;
        if (clientURLs.length === 0 || !isConnected) throw apiError('learnerNotReady');
        change(call, { kind: 'promote', node }, () =>
          replyWhen(call, (membership) => isIn(membership.voters, node)),
        );
      };
      // Read linearizably, because the learner may have published its URLs just now.
      member.query(promote, call);
    }),
  };
}
