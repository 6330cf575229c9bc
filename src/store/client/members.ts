/** The members of a store: whether a majority of them works, who leads, and changes of them. */

import { codes } from '../../rpc/grpc/status.ts';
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
import { notA, numberOf, optionsAt } from './arguments.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { StoreError } from './errors.ts';
import { forms } from './forms.ts';

/** A member of a store. */
export interface Member {
  /** In hexadecimal, as `raftwright ctl` prints it. */
  readonly id: string;
  /** Empty if the member was added, and has not started yet. */
  readonly name: string;
  /** Where the other members reach it. */
  readonly peerUrls: readonly string[];
  /** Where clients reach it. Empty until it has started. */
  readonly clientUrls: readonly string[];
  /** Whether it has no vote. */
  readonly isLearner: boolean;
}

/** The state of a store, as this client finds it now. */
export interface Health {
  /** Whether a majority of the members has answered during this call. */
  readonly hasMajority: boolean;
  /** Whether, besides, the member that has answered is ready, so that the next one may be stopped. */
  readonly isReady: boolean;
  /** Null without a majority, and if the server does not tell this user. */
  readonly leader: Member | null;
  /** Without a majority, the members that the server last knew. Empty if no server answers. */
  readonly members: readonly Member[];
  /** Why there is no answer of a majority; null if there is one. */
  readonly error: StoreError | null;
}

/** The default limit of `health`. Kubernetes gives a probe one second, and the answer needs a part of it. */
const healthMs = 800;

/** @param given the arguments of `health` */
export async function healthOf(channel: Channel, given: ArrayLike<unknown>): Promise<Health> {
  const stated = optionsAt(forms.health, given, 0)['timeoutMs'] ?? healthMs;
  const timeoutMs = numberOf(stated);
  if (!(timeoutMs > 0 && Number.isFinite(timeoutMs)))
    throw notA(forms.health, 'timeoutMs', 'a number above 0', stated);
  const untilMs = performance.now() + timeoutMs;
  const inTime = (): CallOptions => ({
    isRepeatable: true,
    timeoutMs: Math.max(1, untilMs - performance.now()),
    // One silent server must not make the store look sick.
    firstAttemptMs: timeoutMs / 2,
  });
  const known = listMembers(channel, false, inTime()).catch(() => []);
  try {
    const list = await askForList(channel, true, inTime());
    const members = list.members.map(toMember);
    const leaderId = await leaderIdOf(channel, inTime()).catch(() => null);
    // etcd 3.4 lists its members without asking the others.
    if (leaderId === '0') throw new StoreError(codes.unavailable, 'etcdserver: no leader', false);
    const leader = members.find(({ id }) => id === leaderId) ?? null;
    return { hasMajority: true, isReady: !list.notReady, leader, members, error: null };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return { hasMajority: false, isReady: false, leader: null, members: await known, error };
  }
}

async function leaderIdOf(channel: Channel, options: CallOptions): Promise<string> {
  const answer = await channel.call('/etcdserverpb.Maintenance/Status', new Uint8Array(0), options);
  return statusResponse.decode(answer).leader.toString(16);
}

/** @param linearizable whether a majority must confirm the list */
async function askForList(
  channel: Channel,
  linearizable: boolean,
  options: CallOptions = { isRepeatable: true },
): Promise<MemberListResponse> {
  const request = memberListRequest.encode({ linearizable });
  const answer = await channel.call('/etcdserverpb.Cluster/MemberList', request, options);
  return memberListResponse.decode(answer);
}

const listMembers = async (...asked: Parameters<typeof askForList>): Promise<Member[]> =>
  (await askForList(...asked)).members.map(toMember);

const toMember = ({ ID, name, peerURLs, clientURLs, isLearner }: MemberMessage): Member => ({
  id: ID.toString(16),
  name,
  peerUrls: peerURLs,
  clientUrls: clientURLs,
  isLearner,
});

export async function addMember(channel: Channel, address: unknown): Promise<Member> {
  if (typeof address !== 'string' || !/^(?:\w+:\/\/)?[^\s/=,]+:\d+$|^unixs?:\S+$/.test(address))
    throw notA(forms.addMember, 'the address', "a peer address such as '10.0.0.4:2380'", address);
  const [otherUrl = ''] = (await listMembers(channel, true)).flatMap(({ peerUrls }) => peerUrls);
  if (otherUrl.endsWith(':0')) {
    const message = 'this store was started without peers, so no other member can reach it';
    throw new StoreError(codes.failedPrecondition, message, false);
  }
  const scheme = /^(?:https|unixs):/.test(otherUrl) ? 'https' : 'http';
  const url = /^(?:\w+:\/\/|unixs?:\D)/.test(address) ? address : `${scheme}://${address}`;
  // A URL escapes the % before a zone.
  const request = memberAddRequest.encode({
    peerURLs: [url.replace(/(?<=\[[^%]*)%(?!25[^\]])/, '%25')],
  });
  const { member } = memberAddResponse.decode(await change(channel, 'MemberAdd', request));
  if (member === undefined) throw new StoreError(codes.internal, 'the answer has no member', true);
  return toMember(member);
}

export async function removeMember(channel: Channel, nameOrId: unknown): Promise<void> {
  if (typeof nameOrId !== 'string' || nameOrId === '')
    throw notA(forms.removeMember, 'the argument', "a member's name or id", nameOrId);
  const members = await listMembers(channel, true);
  const [member, namesake] = members.filter(({ id, name }) => [id, name].includes(nameOrId));
  const all = members.map(({ id, name }) => `${name} (${id})`.trim()).join(', ');
  if (member === undefined)
    throw new StoreError(codes.notFound, `there is no member ${nameOrId} among ${all}`, false);
  if (namesake !== undefined) {
    const message = `several members are named ${nameOrId}, so give the id: ${all}`;
    throw new StoreError(codes.invalidArgument, message, false);
  }
  await change(
    channel,
    'MemberRemove',
    memberUpdateRequest.encode({ ID: BigInt(`0x${member.id}`) }),
  );
}

const change = (channel: Channel, method: string, request: Uint8Array): Promise<Buffer> =>
  channel.call(`/etcdserverpb.Cluster/${method}`, request, { isRepeatable: false });
