/** A failure as text for a terminal. */

import { escapeControls } from '../../../common/escape-controls.ts';
import { pagePath } from './files.ts';
import type { Message } from './program.ts';
import type { Failure, Happening, Mistake, Stage } from './stage.ts';
import { excerpt } from './wire-line.ts';

/** The terminal shows the end of a longer story. The diagram has all of it. */
const maxHappenings = 40;
const maxEntries = 12;
const labelWidth = 10;

export interface Showing {
  readonly columns: number;
  /** The number of hints to show. */
  readonly hints: number;
  /** The command that checks this stage. */
  readonly again: string;
  /** The path of the diagram, or why there is none. Null if there is nothing to draw. */
  readonly diagram: string | null;
}

export function failureText(stage: Stage, failure: Failure, showing: Showing): string {
  const { rule, expected, came } = failure.mistake;
  const { columns, again, diagram } = showing;
  const row = (label: string, text: string): string =>
    wrap(text, columns, label.padEnd(labelWidth));
  // A path or a command stays on one line, to be copied.
  const line = (label: string, text: string): string => label.padEnd(labelWidth) + text;
  const hints = rule.hints.slice(0, showing.hints);
  const source = rule.paper === null ? rule.name : `${rule.name}; paper: ${rule.paper}`;
  const isOfWire = rule.guide.startsWith('course/');
  const paragraphs = [
    [row('Rule', `${rule.text} (${source})`)],
    [row('Situation', failure.situation)],
    storyLines(failure, columns),
    [row('Expected', expected), row('Came', came), row('Harm', rule.harm)],
    [
      line('Task', pagePath(`course/${stage.page}`)),
      line(isOfWire ? 'See' : 'Guide', pagePath(rule.guide)),
      ...(diagram === null ? [] : [line('Diagram', diagram)]),
    ],
    hints.map((hint, at) => row(`Hint ${at + 1}/${rule.hints.length}`, hint)),
    hints.length < rule.hints.length
      ? [`For ${hints.length === 0 ? 'a' : 'the next'} hint: ${again}`]
      : [],
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

/** Breaks lines between words, and indents them as far as `head`. An indented line is a quotation, and stays whole. */
export function wrap(text: string, columns: number, head = ''): string {
  const lines = text.split('\n').flatMap((line) => {
    if (line.startsWith(' ')) return [line];
    const broken: string[] = [];
    for (const word of line.split(' ')) {
      const last = broken.at(-1);
      const fits = last !== undefined && head.length + last.length + word.length < columns;
      if (fits) broken[broken.length - 1] = `${last} ${word}`;
      else broken.push(word);
    }
    return broken;
  });
  return head + lines.join(`\n${' '.repeat(head.length)}`);
}

function storyLines({ story, mistake }: Failure, columns: number): string[] {
  const shown = story.slice(-maxHappenings);
  const lines = shown.map((happening) => {
    const [time, route, what] = describe(happening, mistake);
    const who = route === '' ? '' : `${route} `.padEnd(10);
    return wrap(what, columns, `${time.padStart(labelWidth - 2)}  ${who}`);
  });
  const earlier = story.length - shown.length;
  return earlier === 0 ? lines : [`(${earlier} earlier steps are in the diagram)`, ...lines];
}

export function describe(
  happening: Happening,
  mistake: Mistake,
): [time: string, route: string, what: string] {
  const route = ({ src, dest }: Message): string => escapeControls(`${src} → ${dest}`);
  const who = happening.kind === 'message' ? route(happening.message) : '';
  return [`${Math.round(happening.atMs)} ms`, who, say(happening, indexesIn(mistake))];
}

/** The indexes that a mistake names. Their entries are shown, however long a request is. */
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
      return `${happening.node} starts again, with what it has saved`;
    case 'remark':
      return happening.text;
  }
}

function sayFate(sentMs: number, arrivesMs: number | null): string {
  if (arrivesMs === null) return ' (lost)';
  if (!Number.isFinite(arrivesMs)) return ' (under way)';
  return arrivesMs - sentMs > 20 ? ` (arrives at ${arrivesMs} ms)` : '';
}

/** `RequestVote #4 term=2 …`, and `RequestVoteResult re #4 term=2 …` for its answer. */
function sayBody(body: Message['body'], named: readonly number[]): string {
  const { type, msg_id, in_reply_to, ...fields } = body;
  const isAnswer = /(Result|_ok|^error)$/.test(type);
  const id = isAnswer ? in_reply_to : msg_id;
  // The envelope has the sender.
  const words = Object.entries(fields)
    .filter(([name]) => name !== 'candidateId' && name !== 'leaderId')
    .map(
      ([name, value]) =>
        `${name}=${name === 'entries' ? sayEntries(body, named) : sayValue(value)}`,
    );
  // The skeletons count from a random million.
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
