/** Reads the health of a store, and changes its members. */

import { monotonicMs } from '../../common/timers.ts';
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
import { codes } from '../rpc/grpc/status.ts';
import { numberOf, optionsAt, type Signature, wrongTypeError } from './arguments.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { StoreError } from './errors.ts';
import { signatures } from './signatures.ts';

/** A member of a store. */
export interface Member {
  /** The id in hexadecimal, as `raftwright ctl` prints it. */
  readonly id: string;
  /** The member's name. Empty if the member was added but has not started yet. */
  readonly name: string;
  /** The URLs at which other members reach this member. */
  readonly peerUrls: readonly string[];
  /** The URLs for clients. Empty until the member has started. */
  readonly clientUrls: readonly string[];
  /** Whether the member is a learner, which does not vote. */
  readonly isLearner: boolean;
}

/** The current health of a store, as seen by this client. */
export interface Health {
  /** Whether a majority of the members responded during this call. */
  readonly hasMajority: boolean;
  /** Whether the cluster has a quorum and the responding member is ready. A rolling restart may then continue. */
  readonly isReady: boolean;
  /** The leader. Null without a majority, or if the server hides it from this user. */
  readonly leader: Member | null;
  /** The cluster's members. Without a quorum, this is the server's last known list. Empty if no server responds. */
  readonly members: readonly Member[];
  /** The error that prevented a quorum from responding; null if `hasMajority` is true. */
  readonly error: StoreError | null;
}

/** The default timeout of `health`. It is shorter than the one-second default timeout of a Kubernetes probe. */
const defaultHealthTimeoutMs = 800;

/** Implements `StoreClient.health`. `args` are that method's arguments. */
export async function healthOf(channel: Channel, args: ArrayLike<unknown>): Promise<Health> {
  const timeoutOption =
    optionsAt(signatures.health, args, 0)['timeoutMs'] ?? defaultHealthTimeoutMs;
  const timeoutMs = numberOf(timeoutOption);
  if (!(timeoutMs > 0 && Number.isFinite(timeoutMs)))
    throw wrongTypeError(signatures.health, 'timeoutMs', 'a number above 0', timeoutOption);
  const deadlineMs = monotonicMs() + timeoutMs;
  const callOptions = (): CallOptions => ({
    isRepeatable: true,
    timeoutMs: Math.max(1, deadlineMs - monotonicMs()),
    // Try a second server halfway through, so that one unresponsive server does not make the store look unhealthy.
    firstAttemptMs: timeoutMs / 2,
  });
  const localMembers = listMembers(channel, false, callOptions()).catch(() => []);
  try {
    const list = await requestMemberList(channel, true, callOptions());
    const members = list.members.map(toMember);
    const leaderId = await leaderIdOf(channel, callOptions()).catch(() => null);
    // etcd 3.4 serves the member list even without a quorum, so also check that the server has a leader.
    if (leaderId === '0') throw new StoreError(codes.unavailable, 'etcdserver: no leader', false);
    const leader = members.find(({ id }) => id === leaderId) ?? null;
    return { hasMajority: true, isReady: !list.notReady, leader, members, error: null };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return {
      hasMajority: false,
      isReady: false,
      leader: null,
      members: (await localMembers).map(toMember),
      error,
    };
  }
}

async function leaderIdOf(channel: Channel, options: CallOptions): Promise<string> {
  const response = await channel.call(
    '/etcdserverpb.Maintenance/Status',
    new Uint8Array(0),
    options,
  );
  return statusResponse.decode(response).leader.toString(16);
}

/** @param linearizable whether a majority must confirm the list */
async function requestMemberList(
  channel: Channel,
  linearizable: boolean,
  options: CallOptions = { isRepeatable: true },
): Promise<MemberListResponse> {
  const request = memberListRequest.encode({ linearizable });
  const response = await channel.call('/etcdserverpb.Cluster/MemberList', request, options);
  return memberListResponse.decode(response);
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

/**
 * Makes membership changes safe to retry. For each client, records the members that it has tried to remove (by ID or
 * name), and the peer URLs of `addMember` calls whose outcome is unknown.
 */
const sentChanges = new WeakMap<Channel, Set<string>>();

function sentChangesOf(channel: Channel): Set<string> {
  return sentChanges.getOrInsertComputed(channel, () => new Set());
}

export async function addMember(channel: Channel, address: unknown): Promise<Member> {
  checkAddress(signatures.addMember, address);
  const localMembers = await listMembers(channel, false);
  // When a single-member etcd cluster gains a second voter, it has no quorum until that voter starts, so a linearizable
  // read would fail. In that case, use the running member's local member list, which is up to date.
  const hasUnstartedSecondVoter =
    localMembers.length === 2 && localMembers.some((it) => it.name === '' && !it.isLearner);
  const members = hasUnstartedSecondVoter ? localMembers : await listMembers(channel, true);
  const url = peerUrlOf(address, members);
  const uncertainUrls = sentChangesOf(channel);
  const isAdded = ({ peerURLs, name, isLearner, pending }: MemberMessage): boolean =>
    peerURLs.includes(url) &&
    pending === (isLearner ? 'promotion' : '') &&
    (name === '' || uncertainUrls.has(url));
  let member = members.find(isAdded);
  try {
    const request = memberAddRequest.encode({ peerURLs: [url] });
    member ??= memberAddResponse.decode(await sendChange(channel, 'MemberAdd', request)).member;
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    if (error.mayHaveHappened && !members.some((it) => it.peerURLs.includes(url)))
      uncertainUrls.add(url);
    // An earlier `addMember` call that timed out may have added the member in the meantime.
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
  // A missing member is not an error if it may have been removed already: this client has tried to remove it before, or
  // the argument is a member ID. Any other unknown name is probably misspelt.
  const mayBeGone = sentChangesOf(channel).has(nameOrId) || /^[\da-f]{12,16}$/.test(nameOrId);
  if (mayBeGone && !members.some(hasNameOrId(nameOrId))) return;
  const { ID } = findMember(nameOrId, members);
  sentChangesOf(channel).add(nameOrId);
  try {
    await sendChange(channel, 'MemberRemove', memberUpdateRequest.encode({ ID }));
  } catch (error) {
    if (!isApiError(error as Error, 'memberNotFound')) throw error;
    // An earlier `removeMember` call has just removed the member. Retry once, because that removal may still be in
    // progress.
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
  await sendChange(
    channel,
    'MemberUpdate',
    memberUpdateRequest.encode({ ID: member.ID, peerURLs }),
  );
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

/** Converts an address to a peer URL. An address without a scheme uses https if the first member uses TLS. */
function peerUrlOf(address: string, members: readonly MemberMessage[]): string {
  const [otherUrl = ''] = members.flatMap(({ peerURLs }) => peerURLs);
  if (otherUrl.endsWith(':0')) {
    const message = 'this store was started without peers, so no other member can reach it';
    throw new StoreError(codes.failedPrecondition, message, false);
  }
  const scheme = /^(?:https|unixs):/.test(otherUrl) ? 'https' : 'http';
  const url = /^(?:\w+:\/\/|unixs?:\D)/.test(address) ? address : `${scheme}://${address}`;
  // In a URL, the % before an IPv6 zone ID must be escaped as %25.
  return url.replace(/(?<=\[[^%]*)%(?!25[^\]])/, '%25');
}

const hasNameOrId = (nameOrId: string) => (member: MemberMessage) =>
  [member.ID.toString(16), member.name].includes(nameOrId);

/** @throws StoreError unless exactly one member matches */
function findMember(nameOrId: string, members: readonly MemberMessage[]): MemberMessage {
  const [member, duplicate] = members.filter(hasNameOrId(nameOrId));
  const all = members.map(({ ID, name }) => `${name} (${ID.toString(16)})`.trim()).join(', ');
  if (member === undefined)
    throw new StoreError(codes.notFound, `member ${nameOrId} not found among ${all}`, false);
  if (duplicate === undefined) return member;
  const message = `several members are named ${nameOrId}, so specify the ID: ${all}`;
  throw new StoreError(codes.invalidArgument, message, false);
}

const sendChange = (channel: Channel, method: string, request: Uint8Array): Promise<Buffer> =>
  channel.call(`/etcdserverpb.Cluster/${method}`, request, { isRepeatable: false });
