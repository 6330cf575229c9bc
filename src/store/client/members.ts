/** Reads the health of a store, and changes its members. */

import { monotonicMs } from '../../common/timers.ts';
import { codes } from '../../rpc/grpc/status.ts';
import { isApiError } from '../api/errors.ts';
import {
  type MemberListResponse,
  type Member as MemberMessage,
  memberAddRequest,
  memberAddResponse,
  memberListRequest,
  memberListResponse,
  memberUpdateRequest,
  statusResponse,
} from '../api/maintenance.ts';
import { numberOf, optionsAt, type Signature, wrongTypeError } from './arguments.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { StoreError } from './errors.ts';
import { signatures } from './signatures.ts';

/** A member of a store. */
export interface Member {
  /** The id in hexadecimal, as `raftwright ctl` prints it. */
  readonly id: string;
  /** Empty if the member was added, and has not started yet. */
  readonly name: string;
  /** The URLs for the other members. */
  readonly peerUrls: readonly string[];
  /** The URLs for clients. Empty until the member has started. */
  readonly clientUrls: readonly string[];
  /** Whether the member is a learner, which does not vote. */
  readonly isLearner: boolean;
}

/** The current health of a store, as seen by this client. */
export interface Health {
  /** Whether a majority of the members has answered during this call. */
  readonly hasMajority: boolean;
  /** Whether there is a majority and the answering member is ready, so that the next one may be stopped. */
  readonly isReady: boolean;
  /** The leader. Null without a majority, or if the server hides it from this user. */
  readonly leader: Member | null;
  /** Without a majority, the members that the server last knew. Empty if no server answers. */
  readonly members: readonly Member[];
  /** Why no majority has answered; null if one has. */
  readonly error: StoreError | null;
}

/** The default timeout of `health`. It leaves time to respond within the one second of a Kubernetes probe. */
const healthMs = 800;

/** @param args the arguments of `health` */
export async function healthOf(channel: Channel, args: ArrayLike<unknown>): Promise<Health> {
  const stated = optionsAt(signatures.health, args, 0)['timeoutMs'] ?? healthMs;
  const timeoutMs = numberOf(stated);
  if (!(timeoutMs > 0 && Number.isFinite(timeoutMs)))
    throw wrongTypeError(signatures.health, 'timeoutMs', 'a number above 0', stated);
  const untilMs = monotonicMs() + timeoutMs;
  const callOptions = (): CallOptions => ({
    isRepeatable: true,
    timeoutMs: Math.max(1, untilMs - monotonicMs()),
    // One silent server must not make the store look unhealthy.
    firstAttemptMs: timeoutMs / 2,
  });
  const known = listMembers(channel, false, callOptions()).catch(() => []);
  try {
    const list = await requestMemberList(channel, true, callOptions());
    const members = list.members.map(toMember);
    const leaderId = await leaderIdOf(channel, callOptions()).catch(() => null);
    // etcd 3.4 lists its members without asking the others.
    if (leaderId === '0') throw new StoreError(codes.unavailable, 'etcdserver: no leader', false);
    const leader = members.find(({ id }) => id === leaderId) ?? null;
    return { hasMajority: true, isReady: !list.notReady, leader, members, error: null };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return {
      hasMajority: false,
      isReady: false,
      leader: null,
      members: (await known).map(toMember),
      error,
    };
  }
}

async function leaderIdOf(channel: Channel, options: CallOptions): Promise<string> {
  const answer = await channel.call('/etcdserverpb.Maintenance/Status', new Uint8Array(0), options);
  return statusResponse.decode(answer).leader.toString(16);
}

/** @param linearizable whether a majority must confirm the list */
async function requestMemberList(
  channel: Channel,
  linearizable: boolean,
  options: CallOptions = { isRepeatable: true },
): Promise<MemberListResponse> {
  const request = memberListRequest.encode({ linearizable });
  const answer = await channel.call('/etcdserverpb.Cluster/MemberList', request, options);
  return memberListResponse.decode(answer);
}

const listMembers = async (...args: Parameters<typeof requestMemberList>) =>
  (await requestMemberList(...args)).members;

const toMember = ({ ID, name, peerURLs, clientURLs, isLearner }: MemberMessage): Member => ({
  id: ID.toString(16),
  name,
  peerUrls: peerURLs,
  clientUrls: clientURLs,
  isLearner,
});

/** For each client, the IDs and names of members that it removed, and peer URLs that it may or may not have added. */
const sent = new WeakMap<Channel, Set<string>>();

function sentBy(channel: Channel): Set<string> {
  const changes = sent.get(channel) ?? new Set();
  sent.set(channel, changes);
  return changes;
}

export async function addMember(channel: Channel, address: unknown): Promise<Member> {
  checkAddress(signatures.addMember, address);
  const known = await listMembers(channel, false);
  // A two-member etcd has no quorum until the second member starts, but the first one's local list is current.
  const isAlone = known.length === 2 && known.some((it) => it.name === '' && !it.isLearner);
  const members = isAlone ? known : await listMembers(channel, true);
  const url = peerUrlOf(address, members);
  const uncertainUrls = sentBy(channel);
  const isAdded = ({ peerURLs, name, isLearner, pending }: MemberMessage): boolean =>
    peerURLs.includes(url) &&
    pending === (isLearner ? 'promotion' : '') &&
    (name === '' || uncertainUrls.has(url));
  let member = members.find(isAdded);
  try {
    const request = memberAddRequest.encode({ peerURLs: [url] });
    member ??= memberAddResponse.decode(await change(channel, 'MemberAdd', request)).member;
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    if (error.mayHaveHappened && !members.some((it) => it.peerURLs.includes(url)))
      uncertainUrls.add(url);
    // An earlier call may have taken effect just now.
    if (isApiError(error, 'peerURLsExist'))
      member = (await listMembers(channel, true)).find(isAdded);
    if (member === undefined) throw error;
  }
  if (member === undefined)
    throw new StoreError(codes.internal, 'the MemberAdd response contains no member', true);
  uncertainUrls.delete(url);
  return { ...toMember(member), isLearner: false };
}

export async function removeMember(
  channel: Channel,
  nameOrId: unknown,
  isRetry = false,
): Promise<void> {
  checkName(signatures.removeMember, nameOrId);
  const members = await listMembers(channel, true);
  // Succeed for a member that may be removed already. Any other unknown name is probably misspelt.
  const mayBeGone = sentBy(channel).has(nameOrId) || /^[\da-f]{12,16}$/.test(nameOrId);
  if (mayBeGone && !members.some(hasNameOrId(nameOrId))) return;
  const { ID } = findMember(nameOrId, members);
  sentBy(channel).add(nameOrId);
  try {
    await change(channel, 'MemberRemove', memberUpdateRequest.encode({ ID }));
  } catch (error) {
    if (!isApiError(error as Error, 'memberNotFound')) throw error;
    // An earlier call has taken effect just now, and its removal may not be complete yet.
    if (!isRetry) await removeMember(channel, nameOrId, true);
  }
}

export async function updateMember(
  channel: Channel,
  nameOrId: unknown,
  address: unknown,
): Promise<Member> {
  checkName(signatures.updateMember, nameOrId);
  checkAddress(signatures.updateMember, address);
  const members = await listMembers(channel, true);
  const member = findMember(nameOrId, members);
  const peerURLs = [peerUrlOf(address, [member, ...members])];
  await change(channel, 'MemberUpdate', memberUpdateRequest.encode({ ID: member.ID, peerURLs }));
  return toMember({ ...member, peerURLs });
}

function checkAddress(signature: Signature, address: unknown): asserts address is string {
  if (typeof address !== 'string' || !/^(?:\w+:\/\/)?[^\s/=,]+:\d+$|^unixs?:\S+$/.test(address))
    throw wrongTypeError(
      signature,
      'the address',
      "a peer address such as '10.0.0.4:2380'",
      address,
    );
}

function checkName(signature: Signature, nameOrId: unknown): asserts nameOrId is string {
  if (typeof nameOrId !== 'string' || nameOrId === '')
    throw wrongTypeError(signature, 'the argument', "a member's name or id", nameOrId);
}

/** An address without a scheme gets that of the first member. */
function peerUrlOf(address: string, members: readonly MemberMessage[]): string {
  const [otherUrl = ''] = members.flatMap(({ peerURLs }) => peerURLs);
  if (otherUrl.endsWith(':0')) {
    const message = 'this store was started without peers, so no other member can reach it';
    throw new StoreError(codes.failedPrecondition, message, false);
  }
  const scheme = /^(?:https|unixs):/.test(otherUrl) ? 'https' : 'http';
  const url = /^(?:\w+:\/\/|unixs?:\D)/.test(address) ? address : `${scheme}://${address}`;
  // A URL escapes the % before a zone.
  return url.replace(/(?<=\[[^%]*)%(?!25[^\]])/, '%25');
}

const hasNameOrId = (nameOrId: string) => (member: MemberMessage) =>
  [member.ID.toString(16), member.name].includes(nameOrId);

/** @throws StoreError unless exactly one member matches */
function findMember(nameOrId: string, members: readonly MemberMessage[]): MemberMessage {
  const [member, duplicate] = members.filter(hasNameOrId(nameOrId));
  const all = members.map(({ ID, name }) => `${name} (${ID.toString(16)})`.trim()).join(', ');
  if (member === undefined)
    throw new StoreError(codes.notFound, `there is no member ${nameOrId} among ${all}`, false);
  if (duplicate === undefined) return member;
  const message = `several members are named ${nameOrId}, so give the id: ${all}`;
  throw new StoreError(codes.invalidArgument, message, false);
}

const change = (channel: Channel, method: string, request: Uint8Array): Promise<Buffer> =>
  channel.call(`/etcdserverpb.Cluster/${method}`, request, { isRepeatable: false });
