/** etcd's cluster service: lists and changes the members. */

import { randomBytes } from 'node:crypto';
import { apiError } from '../../api/errors.ts';
import {
  type Member as MemberMessage,
  memberAddRequest,
  memberAddResponse,
  memberListRequest,
  memberListResponse,
  memberUpdateRequest,
} from '../../api/maintenance.ts';
import { type Membership, membersOf as raftMembersOf } from '../../raft/index.ts';
import type { Clock } from '../../replica/index.ts';
import type { Method, UnaryCall } from '../../rpc/grpc/server.ts';
import type { Member } from '../member.ts';
import { commandKinds } from '../store-machine.ts';
import { unary } from '../unary.ts';
import type { MemberChange } from './roster.ts';

/** How often to look whether a change is complete, in milliseconds. */
const lookMs = 20;

/** How long a call waits for that, in milliseconds. */
const patienceMs = 7000;

/**
 * The members, also those that were added and have not started yet, and those that are removed but
 * still needed: without them, the others may be too few.
 */
export function membersOf(member: Member): MemberMessage[] {
  const { committedMembership: committed } = member.replica.status();
  const { roster } = member.machine;
  return nodesOf(member).map((node) => {
    // One of the first members that has not started yet.
    const unstarted = {
      name: node,
      peerURLs: member.firstPeerURLs.get(node) ?? [],
      clientURLs: [],
    };
    const { name, peerURLs, clientURLs } = roster.get(node) ?? unstarted;
    // A new member has no vote until it has the data.
    const isLearner = !isVoter(committed, node) && !isIn(committed.outgoing, node);
    return { ID: member.idOfMember(node), name, peerURLs, clientURLs, isLearner };
  });
}

function nodesOf({ replica, machine: { roster } }: Member): string[] {
  const { membership, committedMembership } = replica.status();
  // A new leader may undo a removal that is not committed, and then needs that member again.
  const needed = new Set([membership, committedMembership].flatMap(raftMembersOf));
  return [
    ...roster.nodesWith(membership),
    ...[...needed].filter((node) => roster.removed.has(node)),
  ];
}

/** Whether a vote counts already, and will go on to count. */
const isVoter = ({ voters, outgoing }: Membership, node: string): boolean =>
  isIn(voters, node) && (outgoing.length === 0 || isIn(outgoing, node));

const isIn = (group: readonly string[], node: string): boolean => group.includes(node);

export function clusterService(member: Member, clock: Clock): [path: string, method: Method][] {
  const { replica } = member;
  /** Carries out a change, and goes on when this member's copy has it. */
  const change = (
    call: UnaryCall,
    wanted: MemberChange,
    done: (revision: number) => void,
  ): void => {
    const command = Buffer.from(JSON.stringify(wanted));
    member.command(commandKinds.memberChange, command, call, (_, revision) =>
      member.query(() => done(revision), call),
    );
  };
  const replyList = (call: UnaryCall): void =>
    call.reply(member.header(0), memberListResponse.encode({ members: membersOf(member) }));
  /** @throws GrpcError when there is no such member */
  const nodeOf = (id: bigint): string => {
    const found = nodesOf(member).find((node) => member.idOfMember(node) === id);
    if (found === undefined) throw apiError('memberNotFound');
    return found;
  };
  /**
   * Answers when Raft's members are as wanted, and that is committed. Until then, the change may not
   * have happened, and members that leave are still needed.
   */
  const replyWhen = (call: UnaryCall, isWanted: (membership: Membership) => boolean): void => {
    const untilMs = clock.now() + Math.min(call.timeoutMs, patienceMs);
    const isThere = (membership: Membership): boolean =>
      membership.outgoing.length === 0 && isWanted(membership);
    const look = (): void => {
      const { membership, committedMembership } = replica.status();
      if (isThere(membership) && isThere(committedMembership)) replyList(call);
      else if (clock.now() > untilMs) call.fail(apiError('unhealthy'));
      else clock.after(lookMs, look);
    };
    look();
  };
  return [
    [
      '/etcdserverpb.Cluster/MemberList',
      unary((bytes, call) => {
        if (memberListRequest.decode(bytes).linearizable) member.query(() => replyList(call), call);
        else replyList(call);
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberAdd',
      unary((bytes, call) => {
        const { peerURLs, isLearner } = memberAddRequest.decode(bytes);
        checkURLs(peerURLs);
        const node = randomBytes(8).toString('hex');
        change(call, { kind: 'add', node, peerURLs, isLearner }, (revision) => {
          const members = membersOf(member);
          const added = members.find(({ ID }) => ID === member.idOfMember(node));
          // It is a learner until it has the data. But etcdctl would say that it was added as one.
          const wanted = added && { ...added, isLearner };
          call.reply(
            member.header(revision),
            memberAddResponse.encode({ member: wanted, members }),
          );
        });
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberRemove',
      unary((bytes, call) => {
        const node = nodeOf(memberUpdateRequest.decode(bytes).ID);
        const isLast = replica.status().membership.voters.every((voter) => voter === node);
        // It would have to stay, and would leave when another member comes.
        if (isLast) throw apiError('notEnoughStarted');
        const reply = (): void =>
          replyWhen(call, ({ voters, learners }) => !isIn(voters, node) && !isIn(learners, node));
        // An earlier call may have gone no further.
        if (member.machine.roster.removed.has(node)) reply();
        else change(call, { kind: 'remove', node }, reply);
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberUpdate',
      unary((bytes, call) => {
        const { ID, peerURLs } = memberUpdateRequest.decode(bytes);
        checkURLs(peerURLs);
        change(call, { kind: 'update', node: nodeOf(ID), peerURLs }, () => replyList(call));
      }),
    ],
    [
      '/etcdserverpb.Cluster/MemberPromote',
      unary((bytes, call) => {
        const { ID } = memberUpdateRequest.decode(bytes);
        const promote = (): void => {
          const node = nodeOf(ID);
          if (isIn(replica.status().membership.voters, node)) throw apiError('notLearner');
          // A member tells its addresses when it starts. Raft waits until it has the data.
          const { clientURLs = [] } = member.machine.roster.get(node) ?? {};
          if (clientURLs.length === 0) throw apiError('learnerNotReady');
          change(call, { kind: 'promote', node }, () =>
            replyWhen(call, ({ voters }) => isIn(voters, node)),
          );
        };
        // It may have told them just now.
        member.query(promote, call);
      }),
    ],
  ];
}

/** @throws GrpcError when these are no addresses, such as http://10.0.0.1:2380 */
function checkURLs(urls: readonly string[]): void {
  const areValid = urls.every((url) => /^https?:\/\/[^/?#]+:\d+$/.test(url) && URL.canParse(url));
  if (urls.length === 0 || !areValid) throw apiError('invalidURLs');
}
