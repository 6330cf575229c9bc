/**
 * Finds the commands of a log that take effect after deduplication, using a simple model of client sessions that shares
 * no code with the real implementation. A command takes effect if its session exists, and its sequence number is both
 * new to that session and not below the session's floor. The floor is the oldest sequence number that the client is
 * still waiting for. Evicting cached results can raise the floor further.
 */

import type { SessionCommand } from '../../../machine/session-command.ts';
import type { SessionLimits } from '../../../machine/sessions.ts';
import type { LogEntry } from '../../check/invariants/node-tracker.ts';

export interface EffectiveCommand<Command> {
  readonly index: number;
  readonly command: Command;
}

export interface SessionModelLimits extends SessionLimits {
  /** The assumed size of each command result in the session cache, including overhead, in bytes. */
  readonly resultWeight: number;
}

interface ModelSession {
  readonly id: number;
  readonly node: string;
  usedAt: number;
  floor: number;
  /** The sequence numbers whose results are cached, oldest first, each with its log index. */
  results: readonly { readonly sequence: number; readonly index: number }[];
}

export function effectiveCommands<Command>(
  log: readonly LogEntry[],
  limits: SessionModelLimits,
): readonly EffectiveCommand<Command>[] {
  const effective: EffectiveCommand<Command>[] = [];
  let sessions: ModelSession[] = [];
  let opened = 0;
  for (const entry of log) {
    if (entry.kind !== 'command') continue;
    const { index } = entry;
    const command = entry.command as SessionCommand<Command>;
    if (command.kind === 'openSession') {
      const { node } = command.owner;
      sessions = evictSessionsFor(node, sessions, limits);
      sessions.push({ id: ++opened, node, usedAt: index, floor: 1, results: [] });
      continue;
    }
    const session = sessions.find(({ id }) => id === command.session);
    if (session === undefined) continue;
    session.usedAt = index;
    raiseFloor(session, command.firstOpen);
    const { sequence } = command;
    if (sequence < session.floor || session.results.some((it) => it.sequence === sequence))
      continue;
    session.results = [...session.results, { sequence, index }];
    effective.push({ index, command: command.command });
    if (session.results.length > limits.maxResults) dropOldest([session]);
    while (totalResultBytes(sessions, limits) > limits.maxResultBytes) dropOldest(sessions);
  }
  return effective;
}

/** Evicts sessions so that `node` can open one: its own older sessions, or else the least recently used. */
function evictSessionsFor(
  node: string,
  sessions: readonly ModelSession[],
  { maxSessions }: SessionModelLimits,
): ModelSession[] {
  const byUse = sessions.toSorted((a, b) => b.usedAt - a.usedAt);
  const nodeSessions = byUse.filter((session) => session.node === node);
  if (nodeSessions.length > 1)
    return byUse.filter((session) => session.node !== node || session === nodeSessions[0]);
  return byUse.slice(0, maxSessions - 1);
}

function totalResultBytes(
  sessions: readonly ModelSession[],
  { resultWeight }: SessionModelLimits,
): number {
  return resultWeight * sessions.reduce((sum, { results }) => sum + results.length, 0);
}

function dropOldest(sessions: readonly ModelSession[]): void {
  const [oldest] = sessions
    .flatMap((session) => session.results.map((result) => ({ session, ...result })))
    .sort((a, b) => a.index - b.index);
  if (oldest !== undefined) raiseFloor(oldest.session, oldest.sequence + 1);
}

function raiseFloor(session: ModelSession, floor: number): void {
  session.floor = Math.max(session.floor, floor);
  session.results = session.results.filter(({ sequence }) => sequence >= session.floor);
}
