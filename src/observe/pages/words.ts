/** Formats times, amounts and reasons for pages. */

import type { LiveRoleChange, LiveStatus } from './live-status.ts';

export const roleWords: { readonly [R in LiveStatus['role']]: string } = {
  leader: 'leader',
  follower: 'follower',
  preCandidate: 'pre-candidate',
  candidate: 'candidate',
};

export const reasonWords: { readonly [R in LiveRoleChange['reason']]: string } = {
  started: 'the node was started',
  electionTimeout: 'its election timeout expired',
  preVoteWon: 'it won the pre-vote',
  electionWon: 'a majority voted for it',
  voteGranted: 'it voted for another node',
  transferReceived: 'leadership was transferred to it',
  removed: 'it is no longer a voter',
  higherTerm: 'it saw a higher term',
  leaderFound: 'it heard from the leader of the term',
  quorumLost: 'it lost contact with a quorum',
};

export function clock(ms: number): string {
  return new Date(ms).toLocaleTimeString(undefined, { hourCycle: 'h23' });
}

/** Formats a duration in its two largest units. */
export function duration(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.floor(ms))} ms`;
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  const days = Math.floor(hours / 24);
  if (days > 0) return `${days} d ${hours % 24} h`;
  if (hours > 0) return `${hours} h ${minutes % 60} min`;
  if (minutes > 0 && seconds % 60 === 0) return `${minutes} min`;
  if (minutes > 0) return `${minutes} min ${seconds % 60} s`;
  return `${seconds} s`;
}

export function count(value: number): string {
  return value.toLocaleString('en-US');
}

export function shortened(name: string, lengthMax: number): string {
  return name.length > lengthMax ? `${name.slice(0, lengthMax - 1)}…` : name;
}

export type Unit = 'perSecond' | 'bytesPerSecond' | 'bytes' | 'seconds' | 'percent' | 'count';

/** Formats a value with about three significant digits and a suitable unit. */
export function amount(value: number, unit: Unit): string {
  switch (unit) {
    case 'perSecond':
      return `${digits(value)}/s`;
    case 'bytesPerSecond':
      return `${bytes(value)}/s`;
    case 'bytes':
      return bytes(value);
    case 'seconds':
      return value < 1 ? `${digits(value * 1000)} ms` : `${digits(value)} s`;
    case 'percent':
      return `${digits(value)} %`;
    case 'count':
      return digits(value);
  }
}

function digits(value: number): string {
  if (value >= 100) return count(Math.round(value));
  return String(Number(value.toPrecision(value < 10 ? 2 : 3)));
}

function bytes(value: number): string {
  if (value < 1000) return `${digits(value)} B`;
  if (value < 1e6) return `${digits(value / 1e3)} kB`;
  return value < 1e9 ? `${digits(value / 1e6)} MB` : `${digits(value / 1e9)} GB`;
}
