/**
 * The format of a scenario file.
 *
 * Comments (`#`) and commands start at the left margin. Indented lines are the trace of the command above them, and are
 * overwritten when the file's traces are updated. If the whole script is indented, as on a web page or in an email,
 * that indentation is ignored.
 *
 * The comments at the top have named fields: the rule that the scenario shows, the rule's source, and the functions
 * that implement it. The rest of the first block of comments is free text. A script can be run without these fields.
 */

import { ScriptError } from './script-error.ts';

/** A reference to a function in the Raft core that implements the rule that a scenario demonstrates. */
export interface CodeReference {
  /** The path in the repository. */
  readonly file: string;
  readonly name: string;
}

export interface Step {
  /** The line number in the file, starting at 1. */
  readonly line: number;
  /** Whether the command has the prefix `quiet`, which suppresses its trace. */
  readonly isQuiet: boolean;
  readonly command: string;
  readonly words: readonly string[];
}

/** A command, comment or blank line of a script. `step` is null unless the line is a command. */
export interface ScriptLine {
  readonly text: string;
  readonly step: Step | null;
}

export interface Scenario {
  /** The path within the folder of the scenarios: `elections/one-vote-per-term.txt`. */
  readonly path: string;
  /** The file's folder. */
  readonly topic: string;
  /** The file's name without its extension. */
  readonly name: string;
  /** The rule that the scenario shows, in one sentence. Empty for a script without a header. */
  readonly rule: string;
  readonly sources: readonly string[];
  readonly code: readonly CodeReference[];
  readonly lines: readonly ScriptLine[];
  /** The unchanged text of the file. */
  readonly text: string;
}

const headerNames = ['rule', 'source', 'code'];

const knownSources: readonly { readonly pattern: RegExp; readonly usage: string }[] = [
  { pattern: /^paper \d|^paper Figure \d/, usage: 'paper 5.4.1' },
  { pattern: /^dissertation (\d|Figure \d)/, usage: 'dissertation 9.6' },
  { pattern: /^report .*https?:\/\//, usage: 'report of NAME, https://...' },
  { pattern: /^docs\/\S+\.md/, usage: 'docs/internals/protocol/README.md' },
];

/** @throws ScriptError with file and line of the error */
export function parseScenario(path: string, text: string): Scenario {
  const rows = text.replace(/\n$/, '').split('\n');
  const header = parseHeader(path, rows);
  const [rule, ...more] = header.get('rule') ?? [];
  if (rule === undefined || more.length > 0 || !rule.endsWith('.')) {
    throw new ScriptError(
      `${path}:1: a scenario must begin with one sentence in the form "# rule: ..."`,
    );
  }
  return {
    ...parseScript(path, text),
    rule,
    sources: parseSources(path, header.get('source') ?? []),
    code: parseCode(path, header.get('code') ?? []),
  };
}

/** Parses a script without requiring a header. */
export function parseScript(path: string, text: string): Scenario {
  const rows = dedent(text.replace(/\n$/, '').split('\n'));
  return {
    path,
    ...splitPath(path),
    rule: '',
    sources: [],
    code: [],
    lines: rows.flatMap((row, at) => (/^\s/.test(row) ? [] : [parseLine(row, at + 1)])),
    text,
  };
}

/** Removes the indentation that all lines have in common. */
export function dedent(rows: readonly string[]): readonly string[] {
  const nonBlank = rows.filter((row) => row.trim() !== '');
  const [first = ''] = nonBlank;
  let width = first.length - first.trimStart().length;
  while (!nonBlank.every((row) => row.startsWith(first.slice(0, width)))) width--;
  return width === 0 ? rows : rows.map((row) => row.slice(width));
}

function splitPath(path: string): { readonly topic: string; readonly name: string } {
  const end = path.lastIndexOf('/');
  const name = path.slice(end + 1).replace(/\.txt$/, '');
  return { topic: end < 0 ? '.' : path.slice(0, end), name };
}

/** Parses the `# name: value` comments at the top of a scenario. An indented comment continues the previous value. */
function parseHeader(path: string, rows: readonly string[]): Map<string, string[]> {
  const header = new Map<string, string[]>();
  let open: string[] | null = null;
  for (const [at, row] of rows.entries()) {
    if (!row.startsWith('#')) break;
    const [, name, value] = /^# (\w+): (.*)$/.exec(row) ?? [];
    if (name !== undefined && value !== undefined) {
      if (!headerNames.includes(name)) {
        const known = headerNames.join(', ');
        throw new ScriptError(`${path}:${at + 1}: unknown header field "${name}"; known: ${known}`);
      }
      open = header.get(name) ?? [];
      open.push(value.trim());
      header.set(name, open);
    } else if (open !== null && row.startsWith('#   ')) {
      open.push(`${open.pop()} ${row.slice(4).trim()}`);
    } else {
      open = null;
    }
  }
  return header;
}

function parseSources(path: string, values: readonly string[]): readonly string[] {
  const sources = values.flatMap((value) => value.split(';')).map((source) => source.trim());
  const wrong = sources.find((source) => !knownSources.some(({ pattern }) => pattern.test(source)));
  if (sources.length === 0 || wrong !== undefined) {
    const forms = knownSources.map(({ usage }) => `"${usage}"`).join(', ');
    throw new ScriptError(
      `${path}:1: "# source: ${wrong ?? ''}" must name its source, like ${forms}; ` +
        'separate multiple sources with semicolons',
    );
  }
  return sources;
}

function parseCode(path: string, values: readonly string[]): readonly CodeReference[] {
  const references = values
    .flatMap((value) => value.split(';'))
    .flatMap((part) => {
      const [file = '', ...names] = part.trim().split(/[\s,]+/);
      return names.map((name) => ({ file, name }));
    });
  if (references.length === 0) {
    throw new ScriptError(`${path}:1: "# code: src/raft/FILE.ts FUNCTION, FUNCTION" is missing`);
  }
  return references;
}

/**
 * Parses a line that is not part of a trace. A comment may follow a command, and node names may
 * be separated by commas. The fence of a Markdown code block counts as a comment.
 */
export function parseLine(text: string, line: number): ScriptLine {
  const command = text.replace(/(^|\s)#.*|^(```|~~~).*/, '').replace(/[\s,]+$/, '');
  if (command === '') return { text, step: null };
  const words = command
    .replaceAll(/\{[^}]*\}/g, (membership) => membership.replaceAll(/\s/g, ''))
    .split(/,?\s+/)
    .flatMap((word) => (nodesPattern.test(word) ? word.split(',') : [word]));
  const isQuiet = words[0] === 'quiet';
  const [name = '', ...rest] = isQuiet ? words.slice(1) : words;
  return { text, step: { line, isQuiet, command: name, words: rest } };
}

/** Matches a comma-separated list of node names, such as `n1,n2,n3`. */
const nodesPattern = /^[a-z]+\d+(,[a-z]+\d+)+$/i;

/** The text of the file with these traces below its commands. */
export function renderScenario(
  scenario: Scenario,
  traceOf: (step: Step) => readonly string[],
): string {
  const rows = scenario.lines.flatMap(({ text, step }) =>
    step === null ? [text] : [text, ...traceOf(step).map((row) => `  ${row}`)],
  );
  return `${rows.join('\n')}\n`;
}
