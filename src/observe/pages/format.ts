/** Formats times, amounts and reasons for pages. */

import type { LiveRoleChange, LiveStatus } from './live-status.ts';

export const roleLabels: { readonly [R in LiveStatus['role']]: string } = {
  leader: 'leader',
  follower: 'follower',
  preCandidate: 'pre-candidate',
  candidate: 'candidate',
};

export const reasonLabels: { readonly [R in LiveRoleChange['reason']]: string } = {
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

export function formatTime(ms: number): string {
  return new Date(ms).toLocaleTimeString(undefined, { hourCycle: 'h23' });
}

/** Formats a duration in its two largest units. */
export function formatDuration(ms: number): string {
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

export function formatCount(value: number): string {
  return value.toLocaleString('en-US');
}

export function truncate(name: string, lengthMax: number): string {
  return name.length > lengthMax ? `${name.slice(0, lengthMax - 1)}…` : name;
}

export type Unit = 'perSecond' | 'bytesPerSecond' | 'bytes' | 'seconds' | 'percent' | 'count';

/** Formats a value with about three significant digits and a suitable unit. */
export function formatAmount(value: number, unit: Unit): string {
  switch (unit) {
    case 'perSecond':
      return `${formatDigits(value)}/s`;
    case 'bytesPerSecond':
      return `${formatBytes(value)}/s`;
    case 'bytes':
      return formatBytes(value);
    case 'seconds':
      return value < 1 ? `${formatDigits(value * 1000)} ms` : `${formatDigits(value)} s`;
    case 'percent':
      return `${formatDigits(value)} %`;
    case 'count':
      return formatDigits(value);
  }
}

function formatDigits(value: number): string {
  if (value >= 100) return formatCount(Math.round(value));
  return String(Number(value.toPrecision(value < 10 ? 2 : 3)));
}

function formatBytes(value: number): string {
  if (value < 1000) return `${formatDigits(value)} B`;
  if (value < 1e6) return `${formatDigits(value / 1e3)} kB`;
  return value < 1e9 ? `${formatDigits(value / 1e6)} MB` : `${formatDigits(value / 1e9)} GB`;
}

/** Rounds up to one of `factors` times a power of ten. Returns 1 unless the value is positive. */
export function roundUp(value: number, factors: readonly number[] = [1, 2, 5]): number {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * (factors.find((factor) => factor * power >= value * (1 - 1e-9)) ?? 10);
}
