/** Formats a failure for the terminal. */

import { describeEvent } from '../../check/wire/event-text.ts';
import { pagePath } from './files.ts';
import type { Failure, Stage } from './stage.ts';

/** The terminal shows at most this many events, from the end of the trace. The diagram shows all of them. */
const maxEvents = 40;
const labelWidth = 10;

export interface DisplayOptions {
  readonly columns: number;
  /** The number of hints to show. */
  readonly hints: number;
  /** The command line that reruns this stage and shows the next hint. */
  readonly rerunCommand: string;
  /** The path of the diagram, or the reason that it was not written. Null if there is nothing to draw. */
  readonly diagram: string | null;
  /** The URL of the interactive cluster replay, if the failure occurred in a cluster run. */
  readonly cluster?: string;
}

export function failureText(stage: Stage, failure: Failure, options: DisplayOptions): string {
  const { rule, expected, actual } = failure.violation;
  const { columns, rerunCommand, diagram, cluster } = options;
  const row = (label: string, text: string): string =>
    wrap(text, columns, label.padEnd(labelWidth));
  // Do not wrap paths and commands, so that users can copy them.
  const line = (label: string, text: string): string => label.padEnd(labelWidth) + text;
  const hints = rule.hints.slice(0, options.hints);
  const source = rule.paper === null ? rule.name : `${rule.name}; paper: ${rule.paper}`;
  const isWireRule = rule.guide.startsWith('course/');
  const paragraphs = [
    [row('Rule', `${rule.text} (${source})`)],
    [row('Situation', failure.situation)],
    traceLines(failure, columns),
    [row('Expected', expected), row('Actual', actual), row('Impact', rule.harm)],
    [
      line('Task', pagePath(`course/${stage.page}`)),
      line(isWireRule ? 'See' : 'Guide', pagePath(rule.guide)),
      ...(diagram === null ? [] : [line('Diagram', diagram)]),
      ...(cluster === undefined ? [] : [line('Cluster', cluster)]),
    ],
    hints.map((hint, at) => row(`Hint ${at + 1}/${rule.hints.length}`, hint)),
    hints.length < rule.hints.length
      ? [`For ${hints.length === 0 ? 'a' : 'the next'} hint: ${rerunCommand}`]
      : [],
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

/**
 * Word-wraps `text` after the prefix `head`, with a hanging indent. Lines that start with a space are quoted output,
 * and are not wrapped.
 */
export function wrap(text: string, columns: number, head = ''): string {
  const lines = text.split('\n').flatMap((line) => {
    if (line.startsWith(' ')) return [line];
    const wrapped: string[] = [];
    for (const word of line.split(' ')) {
      const last = wrapped.at(-1);
      const fits = last !== undefined && head.length + last.length + word.length < columns;
      if (fits) wrapped[wrapped.length - 1] = `${last} ${word}`;
      else wrapped.push(word);
    }
    return wrapped;
  });
  return head + lines.join(`\n${' '.repeat(head.length)}`);
}

function traceLines({ trace, violation }: Failure, columns: number): string[] {
  const shown = trace.slice(-maxEvents);
  const lines = shown.map((event) => {
    const [time, route, what] = describeEvent(event, violation);
    const who = route === '' ? '' : `${route} `.padEnd(10);
    return wrap(what, columns, `${time.padStart(labelWidth - 2)}  ${who}`);
  });
  const earlier = trace.length - shown.length;
  return earlier === 0 ? lines : [`(${earlier} earlier steps are in the diagram)`, ...lines];
}
