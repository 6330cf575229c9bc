/** Draws the cluster's members, and this node's link to each of them. */

import { formatCount, formatDuration, roleLabels } from '../../format.ts';
import type { LiveMember, LivePeer, LiveStatus } from '../../live-status.ts';
import { type NodePosition, positionOnRing } from '../../ring-layout.ts';
import { type Disc, discShape, halo, hatchings, linkShape, outlineShape } from '../parts/ring.ts';
import { type Shape, shape } from '../parts/shapes.ts';

export const clusterHeight = 240;

interface MemberPosition extends NodePosition {
  readonly member: LiveMember;
}

export function clusterShapes(status: LiveStatus, width: number): Shape[] {
  const count = status.members.length;
  const radius = count > 12 ? 14 : count > 7 ? 18 : 24;
  const ring = {
    count,
    radius,
    centreX: width / 2,
    halfWidth: Math.min(width / 2 - radius - 50, 190),
    top: radius + 8,
    bottom: clusterHeight - radius - 30,
  };
  const places = status.members.map((member, at) => ({ member, ...positionOnRing(ring, at) }));
  const self = places.find(({ member }) => member.node === status.node);
  const others = places.filter((place) => place !== self);
  return [
    hatchings,
    ...(self === undefined ? [] : others.flatMap((other) => linkShapes(status, self, other))),
    ...places.map((place) => memberShape(status, place)),
  ];
}

/** Draws the link between this node and another, from the leader. A follower knows nothing of its other links. */
function linkShapes(status: LiveStatus, self: MemberPosition, other: MemberPosition): Shape[] {
  const { node } = other.member;
  const peer = status.peers.find((each) => each.node === node);
  if (peer === undefined) {
    const tip = { 'data-tip': `${status.node} follows ${node}` };
    return status.leader === node ? [linkShape(other, self, 'carrying', tip)] : [];
  }
  const isSilent = isUnreachable(status, peer);
  const link = linkShape(self, other, isSilent ? 'cut' : 'carrying', {
    stroke: `var(--${isSilent ? 'down' : modeColours[peer.mode]})`,
    'data-tip': peerTip(status, peer),
  });
  const behind = status.marks.lastIndex - peer.matchIndex;
  // A new leader starts at match index 0, which is not a position of the follower.
  if (behind <= 0 || (peer.matchIndex === 0 && peer.mode === 'probe')) return [link];
  const label = `−${formatCount(behind)}`;
  const [x, y] = [0.4 * self.x + 0.6 * other.x, 0.4 * self.y + 0.6 * other.y];
  return [link, shape('text', { x, y: y + 4, 'text-anchor': 'middle', ...halo }, label)];
}

export function isUnreachable({ electionTimeoutMs }: LiveStatus, { silentMs }: LivePeer): boolean {
  return silentMs >= electionTimeoutMs;
}

const modeColours = { replicate: 'accent', probe: 'pre-candidate', snapshot: 'learner' } as const;

function peerTip({ marks }: LiveStatus, peer: LivePeer): string {
  const { node, mode, matchIndex, nextIndex, inflightAppends, silentMs } = peer;
  return [
    `${node}: ${modeLabels[mode]}`,
    `match index ${formatCount(matchIndex)} of ${formatCount(marks.lastIndex)}, next index ${formatCount(nextIndex)}`,
    `${inflightAppends} ${inflightAppends === 1 ? 'append' : 'appends'} in flight; last contact ${formatDuration(silentMs)} ago`,
  ].join('\n');
}

export const modeLabels: { readonly [M in LivePeer['mode']]: string } = {
  probe: 'probing for the last matching entry',
  replicate: 'replicating entries',
  snapshot: 'receiving a snapshot',
};

function memberShape(status: LiveStatus, { member, x, y, radius }: MemberPosition): Shape {
  const { node, part } = member;
  const isSelf = node === status.node;
  const partText = node === status.leader ? 'leader' : part === 'none' ? '' : part;
  const silent = status.peers.find((peer) => peer.node === node && isUnreachable(status, peer));
  const otherText = silent ? `unreachable for ${formatDuration(silent.silentMs)}` : partText;
  const label = isSelf ? `${roleLabels[status.role]}, this node` : otherText;
  return shape('g', { transform: `translate(${x} ${y})`, 'data-tip': memberTip(status, member) }, [
    discShape(discOf(status, member), radius),
    outlineShape(radius, { stroke: isSelf ? `var(--${roleColour(status)})` : 'none' }),
    shape('text', { class: 'soft', y: radius + 20, 'text-anchor': 'middle', ...halo }, label),
  ]);
}

/** This node knows only its own role, and the leader. */
function discOf(status: LiveStatus, { node: name, part }: LiveMember): Disc {
  const isSelf = name === status.node;
  if (isSelf && status.haltReason !== null)
    return { name, role: 'none', term: status.term, absence: 'down' };
  const isLeader = name === status.leader;
  const known = isSelf ? status.role : isLeader ? 'leader' : 'follower';
  const role = known === 'follower' && (part === 'learner' || part === 'none') ? part : known;
  return { name, role, term: isSelf || isLeader ? status.term : null, absence: null };
}

/** The CSS colour, and class, of this node's role. */
export function roleColour({ node, role, members, haltReason }: LiveStatus): string {
  if (haltReason !== null) return 'down';
  const isLearner = members.some((member) => member.node === node && member.part === 'learner');
  if (role === 'preCandidate') return 'pre-candidate';
  return role === 'follower' && isLearner ? 'learner' : role;
}

function memberTip(status: LiveStatus, { node, part }: LiveMember): string {
  const lines = [`${node}: ${part === 'none' ? 'not a member' : part}`];
  if (node === status.node)
    lines.push(`this node: ${roleLabels[status.role]} in term ${status.term}`);
  else if (node === status.leader) lines.push(`leads term ${status.term}`);
  const peer = status.peers.find((each) => each.node === node);
  return peer === undefined ? lines.join('\n') : [...lines, peerTip(status, peer)].join('\n');
}
