/** Accessors for recorded messages, whose format has already been validated. */

import type { RecordedMessage } from './journal.ts';

export interface AppendEntries {
  readonly term: number;
  readonly prevLogIndex: number;
  readonly prevLogTerm: number;
  readonly entries: readonly { readonly term: number; readonly command: unknown }[];
  readonly leaderCommit: number;
}

export function isOfType(line: RecordedMessage, type: string): boolean {
  return line.message.body.type === type;
}

export function requestOf(line: RecordedMessage): AppendEntries {
  return line.message.body as unknown as AppendEntries;
}

export function termOf(line: RecordedMessage): number {
  return Number(line.message.body['term']);
}

/** Serializes a command's standard fields, ignoring any that the program has added. */
export function formatCommand(command: unknown): string {
  if (command === null || command === undefined) return 'no command';
  return JSON.stringify(command, ['type', 'key', 'value', 'from', 'to']).slice(0, 100);
}

/** A log position: an entry's term and index. */
export interface LogPosition {
  readonly term: number;
  readonly index: number;
}
