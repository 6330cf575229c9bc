/** Formats the messages and faults that lead to a violation. */

import { escapeControls } from '../../../common/escape-controls.ts';
import type { Happening, Message, Mistake } from './mistake.ts';
import { excerpt } from './wire-line.ts';

const maxEntries = 12;

export function describe(
  happening: Happening,
  mistake: Mistake,
): [time: string, route: string, what: string] {
  const route = ({ src, dest }: Message): string => escapeControls(`${src} → ${dest}`);
  const who = happening.kind === 'message' ? route(happening.message) : '';
  return [`${Math.round(happening.atMs)} ms`, who, say(happening, indexesIn(mistake))];
}

/** The log indexes that a violation mentions. Their entries are always printed, even if the request is truncated. */
function indexesIn({ expected, came }: Mistake): number[] {
  return [...`${expected} ${came}`.matchAll(/\b(?:index|entry) (\d+)/g)].map(([, it]) =>
    Number(it),
  );
}

function say(happening: Happening, named: readonly number[]): string {
  switch (happening.kind) {
    case 'message':
      return sayBody(happening.message.body, named) + sayFate(happening.atMs, happening.arrivesMs);
    case 'crash':
      return `the grader crashes ${happening.node}`;
    case 'restart':
      return `${happening.node} restarts with its saved state`;
    case 'remark':
      return happening.text;
  }
}

function sayFate(sentMs: number, arrivesMs: number | null): string {
  if (arrivesMs === null) return ' (lost)';
  if (!Number.isFinite(arrivesMs)) return ' (in flight)';
  return arrivesMs - sentMs > 20 ? ` (arrives at ${Math.round(arrivesMs)} ms)` : '';
}

/** Formats a message body, such as `RequestVote #4 term=2 …` or its response `RequestVoteResult re #4 term=2 …`. */
function sayBody(body: Message['body'], named: readonly number[]): string {
  const { type, msg_id, in_reply_to, ...fields } = body;
  const isAnswer = /(Result|_ok|^error)$/.test(type);
  const id = isAnswer ? in_reply_to : msg_id;
  // Omit the sender's ID, which is already printed in the `src → dest` column.
  const words = Object.entries(fields)
    .filter(([name]) => name !== 'candidateId' && name !== 'leaderId')
    .map(
      ([name, value]) =>
        `${name}=${name === 'entries' ? sayEntries(body, named) : sayValue(value)}`,
    );
  // Abbreviate long IDs, because the course's starter programs begin `msg_id` at a large random number.
  const digits = `${id}`.replace(/^\d{4,}(\d{3})$/, '…$1');
  const number = typeof id === 'number' ? [`${isAnswer ? 're ' : ''}#${digits}`] : [];
  return escapeControls(excerpt([type, ...number, ...words].join(' '), 1500));
}

const sayValue = (value: unknown): string => excerpt(JSON.stringify(value ?? null), 160);

interface Entry {
  readonly term: number;
  readonly command: Message['body'] | null;
}

function sayEntries({ entries, prevLogIndex }: Message['body'], named: readonly number[]): string {
  if (!Array.isArray(entries)) return sayValue(entries);
  const texts: string[] = [];
  let leftOut = 0;
  for (const [offset, { term, command }] of (entries as Entry[]).entries()) {
    const index = Number(prevLogIndex) + 1 + offset;
    const isNamed = named.includes(index);
    if (offset >= maxEntries && !isNamed) {
      leftOut += 1;
      continue;
    }
    if (leftOut > 0) texts.push(`${leftOut} more`);
    leftOut = 0;
    texts.push(`term ${term}${isNamed ? ` at index ${index}` : ''}: ${sayCommand(command)}`);
  }
  if (leftOut > 0) texts.push(`and ${leftOut} more`);
  return `[${texts.join(', ')}]`;
}

function sayCommand(command: Entry['command']): string {
  if (command === null) return 'no-op';
  const { type, key, value, from, to } = command;
  if (type === 'write') return `write ${sayValue(key)}=${sayValue(value)}`;
  if (type === 'cas') return `cas ${sayValue(key)} ${sayValue(from)}→${sayValue(to)}`;
  return `${type} ${sayValue(key)}`;
}
