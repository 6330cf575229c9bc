/** Draws the cluster's members, and this node's link to each of them. */

import { formatCount, formatDuration, roleLabels, truncate } from '../../format.ts';
import type { LiveMember, LivePeer, LiveStatus } from '../../live-status.ts';
import { type Shape, shape } from '../parts/shapes.ts';

export const clusterHeight = 240;

/** An outline that keeps text readable where a line crosses it. */
const halo = { stroke: 'var(--paper)', 'stroke-width': 5, 'paint-order': 'stroke' };

interface MemberPosition {
  readonly member: LiveMember;
  readonly x: number;
  readonly y: number;
}

export function clusterShapes(status: LiveStatus, width: number): Shape[] {
  const { members } = status;
  const memberCount = members.length;
  const radius = memberCount > 12 ? 14 : memberCount > 7 ? 18 : 24;
  const radiusX = Math.min(width / 2 - radius - 30, 190);
  const angles = members.map((_, position) => (2 * Math.PI * position) / memberCount - Math.PI / 2);
  const lowest = Math.max(...angles.map(Math.sin));
  const [top, bottom] = [radius + 8, clusterHeight - radius - 30];
  const places = members.map((member, position): MemberPosition => {
    const angle = angles[position] ?? 0;
    if (memberCount === 1) return { member, x: width / 2, y: (top + bottom) / 2 };
    // Scale the ring vertically to fill the drawing.
    const y = top + ((Math.sin(angle) + 1) / (lowest + 1)) * (bottom - top);
    return { member, x: width / 2 + radiusX * Math.cos(angle), y };
  });
  const from = places.find(({ member }) => member.node === status.node);
  const others = places.filter((place) => place !== from);
  return [
    ...(from === undefined ? [] : others.flatMap((to) => linkShapes(status, from, to))),
    ...places.map((place) => memberShape(status, place, radius)),
  ];
}

/** Draws the link from this node to another. A link between two followers is shown as unknown. */
function linkShapes(status: LiveStatus, from: MemberPosition, to: MemberPosition): Shape[] {
  const { node } = to.member;
  const peer = status.peers.find((each) => each.node === node);
  if (peer === undefined && status.leader !== node) {
    return [line(from, to, { stroke: 'var(--line)', 'stroke-dasharray': '2 5' })];
  }
  const isSilent = peer !== undefined && peer.silentMs >= status.electionTimeoutMs;
  const link = line(from, to, {
    stroke: `var(--${isSilent ? 'down' : linkColour(peer)})`,
    'stroke-width': 2.5,
    ...(isSilent || peer?.mode === 'probe' ? { 'stroke-dasharray': '7 5' } : {}),
    'data-tip': peer === undefined ? `${status.node} follows ${node}` : peerTip(status, peer),
  });
  if (peer === undefined) return [link];
  const behind = status.marks.lastIndex - peer.matchIndex;
  const label = isSilent
    ? `unreachable for ${formatDuration(peer.silentMs)}`
    : behind > 0
      ? `−${formatCount(behind)}`
      : '';
  if (label === '') return [link];
  const [x, y] = [(from.x + to.x) / 2, (from.y + to.y) / 2];
  return [link, shape('text', { x, y: y + 4, 'text-anchor': 'middle', ...halo }, label)];
}

function linkColour(peer: LivePeer | undefined): string {
  if (peer === undefined || peer.mode === 'replicate') return 'leader';
  return peer.mode === 'probe' ? 'pre-candidate' : 'learner';
}

export function peerTip({ marks }: LiveStatus, peer: LivePeer): string {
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

function line(a: MemberPosition, b: MemberPosition, attributes: Shape['attributes']): Shape {
  return shape('line', { x1: a.x, y1: a.y, x2: b.x, y2: b.y, ...attributes });
}

function memberShape(status: LiveStatus, { member, x, y }: MemberPosition, radius: number): Shape {
  const { node, part } = member;
  const isSelf = node === status.node;
  const isLeader = node === status.leader;
  const role = colourOf(status, member);
  const colour = `var(--${role})`;
  const isFilled = isSelf || isLeader;
  const label = isSelf
    ? `${roleLabels[status.role]}, this node`
    : isLeader
      ? 'leader'
      : part === 'none'
        ? ''
        : part;
  const name = truncate(node, 7);
  return shape('g', { transform: `translate(${x} ${y})`, 'data-tip': memberTip(status, member) }, [
    // The diagram shows this node's own view, and marks the node with a second ring.
    shape('circle', {
      r: radius + 4,
      fill: 'var(--paper)',
      stroke: isSelf ? colour : 'none',
      'stroke-width': 1.5,
    }),
    shape('circle', {
      r: radius,
      fill: isFilled ? colour : 'var(--panel)',
      stroke: colour,
      'stroke-width': 2,
      ...(part === 'outgoing' || part === 'none' ? { 'stroke-dasharray': '4 3' } : {}),
    }),
    shape('text', { class: isFilled ? `on ${role}` : '', y: 4, 'text-anchor': 'middle' }, name),
    shape('text', { class: 'soft', y: radius + 20, 'text-anchor': 'middle', ...halo }, label),
  ]);
}

function colourOf(status: LiveStatus, { node, part }: LiveMember): string {
  if (node === status.node) return roleColour(status);
  if (node === status.leader) return 'leader';
  return part === 'learner' ? 'learner' : 'follower';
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
