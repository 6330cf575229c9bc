/** Parses YAML scalars: plain, quoted and block. `indent` is the column of the scalar's key or dash. */

import { type Cursor, YamlError } from './cursor.ts';

/** One line of a plain scalar. It ends before `: `, before ` #`, and before one of `stops`. */
function plainLine(stops: string): string {
  return String.raw`(?:[ \t]*(?:[^ \t\n:#${stops}]|:(?![ \t\n${stops}])|(?<![ \t\n])#))+`;
}

function plainPatterns(stops: string): { first: RegExp; next: RegExp } {
  const indicator = String.raw`[ \t,[\]{}#&*!|>'"%@\x60]|[-?:][ \t\n${stops}]`;
  return {
    first: new RegExp(`(?!${indicator})${plainLine(stops)}`, 'y'),
    next: new RegExp(
      String.raw`(?:[ \t]*\n)+(?!(?:---|\.\.\.)[ \t\n])( *)(?! )${plainLine(stops)}`,
      'y',
    ),
  };
}

const blockPatterns = plainPatterns('');
const flowPatterns = plainPatterns(String.raw`,[\]{}?`);

/** Matches a block mapping key and its colon. */
export const blockKey: RegExp = new RegExp(
  String.raw`(?:"(?:[^"\\\n]|\\.)*"|'(?:[^'\n]|'')*'|${blockPatterns.first.source})[ \t]*:[ \t\n]`,
  'y',
);

/** A line end becomes a space, unless empty lines follow it. */
const foldLines = (text: string): string =>
  text.replace(/(?<![ \t])[ \t]*\n[ \t\n]*/g, (gap) => foldedGap(gap));
const foldedGap = (gap: string): string => gap.replace(/[ \t]/g, '').slice(1) || ' ';

/** @param indent null inside brackets */
export function readPlain(cursor: Cursor, indent: number | null): string {
  const { first, next } = indent === null ? flowPatterns : blockPatterns;
  let text = cursor.take(first);
  if (text === null) throw cursor.unexpected();
  while ((cursor.peek(next)?.[1]?.length ?? -1) > (indent ?? -1)) text += cursor.take(next);
  return foldLines(text);
}

const escapes: { readonly [letter: string]: string } = {
  0: '\0',
  a: '\x07',
  b: '\b',
  t: '\t',
  n: '\n',
  v: '\v',
  f: '\f',
  r: '\r',
  e: '\x1b',
  N: '\x85',
  _: '\xa0',
  L: '\u2028',
  P: '\u2029',
  '\t': '\t',
  ' ': ' ',
  '"': '"',
  '/': '/',
  '\\': '\\',
};

const escapeOrGap =
  /\\(?:x\p{AHex}{2}|u\p{AHex}{4}|U00(?:0\p{AHex}|10)\p{AHex}{4}|\n[ \t\n]*|.)|[ \t\n]+/gu;

export function readQuoted(cursor: Cursor): string {
  const { line } = cursor;
  const quoted = cursor.take(/"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'(?!')/sy);
  // If the closing quote is missing, the next setting must not be parsed as part of this string.
  if (quoted === null || /\n *[\w-]+:[ \n]/.test(quoted)) {
    throw new YamlError(line, 'the quote that opens here is not closed');
  }
  const text = quoted.slice(1, -1);
  if (quoted.startsWith("'")) return foldLines(text).replaceAll("''", "'");
  return text.replace(escapeOrGap, (found) => {
    if (!found.startsWith('\\')) return found.includes('\n') ? foldedGap(found) : found;
    if (found[1] === '\n') return found.slice(2).replace(/[ \t]/g, '');
    if (found.length > 3) return String.fromCodePoint(Number.parseInt(found.slice(2), 16));
    const escaped = escapes[found.slice(1)];
    if (escaped !== undefined) return escaped;
    throw new YamlError(line, `${found} is not a valid escape in double quotes: use single quotes`);
  });
}

/** Reads a block scalar, which starts with `|` or `>`. */
export function readBlockScalar(cursor: Cursor, indent: number): string {
  const [style, chomping] = cursor.take(/[|>][+-]?/y) ?? '';
  cursor.endLine();
  const [, empty = '', margin = ''] = cursor.peek(/((?: *\n)*)( *)/y) ?? [];
  const width = Math.max(margin.length, indent + 1);
  if (empty.includes(' '.repeat(width + 1))) {
    throw cursor.error('the empty lines at the start of this block scalar have too many spaces');
  }
  const lines = cursor.take(new RegExp(String.raw`(?: {${width}}.*\n| *\n)*`, 'y')) ?? '';
  let text = lines.replace(new RegExp(`^ {0,${width}}`, 'gm'), '');
  // Lines that are indented further keep their line breaks.
  if (style === '>') {
    text = text.replace(/^([^ \t\n].*)\n(\n*)(?=[^ \t\n])/gm, (_, row, gap) => row + (gap || ' '));
  }
  if (chomping === '+') return text;
  const stripped = text.replace(/(?<!\n)\n+$/, '');
  return chomping === '-' || stripped === '' ? stripped : `${stripped}\n`;
}
