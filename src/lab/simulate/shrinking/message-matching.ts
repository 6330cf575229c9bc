/** Matches the messages of a scenario with those of a simulated run. */

import type { Entry, Message } from '../../../raft/index.ts';
import { formatMessage, formatMessageFields } from '../scenario/messages.ts';
import { type Command, formatPosition } from '../scenario/notation.ts';

/** Returns a string that identifies a message. It omits commands, because index and term already identify an entry. */
export function messageKey(message: Message<unknown>): string {
  return `${message.from} ${message.to} ${formatMessage(withoutContent(message))}`;
}

/** Converts a message to its scenario form: each command is replaced by `index@term`, and snapshot data is removed. */
export function withoutContent(message: Message<unknown>): Message<Command> {
  switch (message.kind) {
    case 'appendRequest':
      return { ...message, entries: message.entries.map(withoutCommand) };
    case 'snapshotRequest':
      return { ...message, data: new Uint8Array() };
    default:
      return message;
  }
}

function withoutCommand(entry: Entry<unknown>): Entry<Command> {
  if (entry.kind !== 'command') return entry;
  return { ...entry, command: formatPosition(entry.index, entry.term) };
}

/**
 * Returns the fewest fields that distinguish this message from the others, or all of its fields if more than two are
 * needed.
 */
export function distinguishingFields(
  message: Message<Command>,
  others: readonly Message<Command>[],
): readonly string[] {
  if (others.length === 0) return [];
  const words = wordsOf(message);
  const otherWords = others.map(wordsOf);
  const isUnique = (choice: readonly string[]): boolean =>
    !otherWords.some((theirs) => choice.every((word) => theirs.includes(word)));
  const choices = [
    ...words.map((word) => [word]),
    ...words.flatMap((word, at) => words.slice(at + 1).map((second) => [word, second])),
  ];
  return choices.find(isUnique) ?? words;
}

function wordsOf(message: Message<Command>): readonly string[] {
  return formatMessageFields(message).split(' ');
}
