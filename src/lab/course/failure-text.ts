/** A failure as text for a terminal. */

import { escapeControls } from '../../common/escape-controls.ts';
import { pagePath } from './files.ts';
import type { Message } from './program.ts';
import type { Failure, Happening, Stage } from './stage.ts';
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
    storyLines(failure.story, columns),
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

function storyLines(story: readonly Happening[], columns: number): string[] {
  const shown = story.slice(-maxHappenings);
  const lines = shown.map(describe).map(([time, route, what]) => {
    const who = route === '' ? '' : `${route} `.padEnd(10);
    return wrap(what, columns, `${time.padStart(labelWidth - 2)}  ${who}`);
  });
  const earlier = story.length - shown.length;
  return earlier === 0 ? lines : [`(${earlier} earlier steps are in the diagram)`, ...lines];
}

export function describe(happening: Happening): [time: string, route: string, what: string] {
  const route = ({ src, dest }: Message): string => escapeControls(`${src} → ${dest}`);
  const who = happening.kind === 'message' ? route(happening.message) : '';
  return [`${Math.round(happening.atMs)} ms`, who, say(happening)];
}

function say(happening: Happening): string {
  switch (happening.kind) {
    case 'message': {
      const { message, atMs, arrivesMs } = happening;
      const isLate = arrivesMs !== null && arrivesMs - atMs > 20;
      const fate = arrivesMs === null ? ' (lost)' : isLate ? ` (arrives at ${arrivesMs} ms)` : '';
      return sayBody(message.body) + fate;
    }
    case 'crash':
      return `the grader crashes ${happening.node}`;
    case 'restart':
      return `${happening.node} starts again, with what it has saved`;
    case 'remark':
      return happening.text;
  }
}

/** `RequestVote #4 term=2 …`, and `RequestVoteResult re #4 term=2 …` for its answer. */
function sayBody({ type, msg_id, in_reply_to, ...fields }: Message['body']): string {
  const isAnswer = /(Result|_ok|^error)$/.test(type);
  const id = isAnswer ? in_reply_to : msg_id;
  // The envelope has the sender.
  const words = Object.entries(fields)
    .filter(([name]) => name !== 'candidateId' && name !== 'leaderId')
    .map(([name, value]) => `${name}=${name === 'entries' ? sayEntries(value) : sayValue(value)}`);
  // The skeletons count from a random million.
  const digits = `${id}`.replace(/^\d{4,}(\d{3})$/, '…$1');
  const number = typeof id === 'number' ? [`${isAnswer ? 're ' : ''}#${digits}`] : [];
  return escapeControls(excerpt([type, ...number, ...words].join(' '), 500));
}

const sayValue = (value: unknown): string => excerpt(JSON.stringify(value ?? null), 160);

interface Entry {
  readonly term: number;
  readonly command: Message['body'] | null;
}

function sayEntries(value: unknown): string {
  if (!Array.isArray(value)) return sayValue(value);
  const entries = value
    .slice(0, maxEntries)
    .map(({ term, command }: Entry) => `term ${term}: ${sayCommand(command)}`);
  if (value.length > maxEntries) entries.push(`and ${value.length - maxEntries} more`);
  return `[${entries.join(', ')}]`;
}

function sayCommand(command: Entry['command']): string {
  if (command === null) return 'no-op';
  const { type, key, value, from, to } = command;
  if (type === 'write') return `write ${sayValue(key)}=${sayValue(value)}`;
  if (type === 'cas') return `cas ${sayValue(key)} ${sayValue(from)}→${sayValue(to)}`;
  return `${type} ${sayValue(key)}`;
}
