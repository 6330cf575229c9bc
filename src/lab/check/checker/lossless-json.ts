/**
 * A lossless JSON reader. `JSON.parse` rounds numbers to doubles, and silently keeps only the
 * last of repeated members. A checker that compares values must do neither. It shares no code with the
 * nodes' reader, src/machine/json.ts, so that it notices if that one confuses two values.
 */

import { canonicalDecimal } from './decimal.ts';

/** A parsed JSON value. Numbers are kept as exact strings, and object members stay in input order. */
export type LosslessJson =
  | { readonly kind: 'null' }
  | { readonly kind: 'boolean'; readonly value: boolean }
  | { readonly kind: 'number'; readonly text: string }
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'array'; readonly items: readonly LosslessJson[] }
  | { readonly kind: 'object'; readonly members: ReadonlyMap<string, LosslessJson> };

/** The maximum nesting depth. Deeper input is rejected, because it could overflow the stack. */
const maxDepth = 200;

/**
 * Matches a JSON string literal. It consumes runs of characters, because a per-character alternation would overflow the
 * regex stack after a few million characters.
 */
const stringPattern = /"[^"\\]*(?:\\.[^"\\]*)*"/y;
const numberPattern = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const literalPattern = /(?:true|false|null)\b/y;

/** Integers with at most this many digits take a fast path without a regex. */
const maxFastPathDigits = 15;

/** Reads one JSON text. Throws a `SyntaxError` that gives the problem and its column. */
export function parseLosslessJson(text: string): LosslessJson {
  const reader = new JsonReader(text);
  const value = reader.value(0);
  reader.end();
  return value;
}

/**
 * The canonical text of a JSON value: equal values have equal texts, whatever the order of members.
 */
export function canonicalLosslessJson(json: LosslessJson): string {
  switch (json.kind) {
    case 'null':
      return 'null';
    case 'boolean':
      return String(json.value);
    case 'number':
      return json.text;
    case 'string':
      return JSON.stringify(json.value);
    case 'array':
      return `[${json.items.map(canonicalLosslessJson).join(',')}]`;
    case 'object': {
      const names = [...json.members].sort(([a], [b]) => (a < b ? -1 : 1));
      const members = names.map(
        ([name, it]) => `${JSON.stringify(name)}:${canonicalLosslessJson(it)}`,
      );
      return `{${members.join(',')}}`;
    }
  }
}

/** The UTF-16 code units of JSON syntax. None equals NaN, which `charCodeAt` returns at the end of the input. */
const code = {
  tab: 0x09,
  newline: 0x0a,
  return: 0x0d,
  space: 0x20,
  quote: 0x22,
  comma: 0x2c,
  minus: 0x2d,
  point: 0x2e,
  zero: 0x30,
  nine: 0x39,
  colon: 0x3a,
  largeE: 0x45,
  openBracket: 0x5b,
  backslash: 0x5c,
  closeBracket: 0x5d,
  smallE: 0x65,
  openBrace: 0x7b,
  closeBrace: 0x7d,
} as const;

/**
 * A JSON parser that scans character by character, and uses regexes only for rare cases. With a regex per token,
 * parsing a long history would take much longer than checking it.
 */
class JsonReader {
  private readonly text: string;
  private at = 0;

  constructor(text: string) {
    this.text = text;
  }

  end(): void {
    this.next();
    if (this.at < this.text.length) throw this.syntaxError('unexpected text after the value');
  }

  value(depth: number): LosslessJson {
    if (depth > maxDepth) throw this.syntaxError(`nested deeper than ${maxDepth}`);
    const first = this.next();
    switch (first) {
      case code.quote:
        return { kind: 'string', value: this.string() };
      case code.openBrace:
        return { kind: 'object', members: this.members(depth) };
      case code.openBracket:
        return { kind: 'array', items: this.items(depth) };
      default:
        if (first === code.minus || isDigit(first)) return { kind: 'number', text: this.number() };
        return this.literal();
    }
  }

  private items(depth: number): readonly LosslessJson[] {
    const items: LosslessJson[] = [];
    this.at += 1;
    if (this.skip(code.closeBracket)) return items;
    for (;;) {
      items.push(this.value(depth + 1));
      if (this.skip(code.closeBracket)) return items;
      if (!this.skip(code.comma)) throw this.syntaxError('"," or "]" is missing');
    }
  }

  private members(depth: number): ReadonlyMap<string, LosslessJson> {
    const members = new Map<string, LosslessJson>();
    this.at += 1;
    if (this.skip(code.closeBrace)) return members;
    for (;;) {
      if (this.next() !== code.quote) throw this.syntaxError('a member name is missing');
      const start = this.at;
      const name = this.string();
      if (members.has(name)) {
        const quoted = this.text.slice(start, this.at);
        this.at = start;
        throw this.syntaxError(`member ${quoted} appears twice`);
      }
      if (!this.skip(code.colon)) throw this.syntaxError('":" is missing');
      members.set(name, this.value(depth + 1));
      if (this.skip(code.closeBrace)) return members;
      if (!this.skip(code.comma)) throw this.syntaxError('"," or "}" is missing');
    }
  }

  /** Skips whitespace, and returns the first code unit of the next token. */
  private next(): number {
    for (;;) {
      const unit = this.text.charCodeAt(this.at);
      const isBlank =
        unit === code.space || unit === code.tab || unit === code.newline || unit === code.return;
      if (!isBlank) return unit;
      this.at += 1;
    }
  }

  /** Consumes the next token if it is the given punctuation character, and returns whether it did. */
  private skip(punctuation: number): boolean {
    if (this.next() !== punctuation) return false;
    this.at += 1;
    return true;
  }

  private string(): string {
    const start = this.at + 1;
    for (let end = start; ; end += 1) {
      const unit = this.text.charCodeAt(end);
      if (unit === code.quote) {
        this.at = end + 1;
        return this.text.slice(start, end);
      }
      // Escapes and control characters take the slow path.
      if (!(unit >= code.space) || unit === code.backslash) return this.escapedString();
    }
  }

  private escapedString(): string {
    const start = this.at;
    const quoted = this.match(stringPattern);
    try {
      return String(JSON.parse(quoted));
    } catch {
      this.at = start;
      throw this.syntaxError('invalid escape or control character in a string');
    }
  }

  private number(): string {
    const start = this.at;
    let end = start;
    while (isDigit(this.text.charCodeAt(end))) end += 1;
    const isPlain =
      end > start &&
      end - start <= maxFastPathDigits &&
      (this.text.charCodeAt(start) !== code.zero || end === start + 1) &&
      !continuesNumber(this.text.charCodeAt(end));
    if (!isPlain) return canonicalDecimal(this.match(numberPattern));
    this.at = end;
    return this.text.slice(start, end);
  }

  private literal(): LosslessJson {
    const isPresent = this.at < this.text.length && !']},:'.includes(this.text.charAt(this.at));
    if (!isPresent) throw this.syntaxError('a value is missing');
    const literal = this.match(literalPattern);
    return literal === 'null' ? { kind: 'null' } : { kind: 'boolean', value: literal === 'true' };
  }

  private match(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const match = pattern.exec(this.text);
    if (match === null) throw this.syntaxError('not JSON');
    this.at = pattern.lastIndex;
    return match[0];
  }

  private syntaxError(problem: string): SyntaxError {
    return new SyntaxError(`${problem}, at column ${this.at + 1}`);
  }
}

function isDigit(unit: number): boolean {
  return unit >= code.zero && unit <= code.nine;
}

/** Whether this character starts the fraction or the exponent of a number. */
function continuesNumber(unit: number): boolean {
  return unit === code.point || unit === code.smallE || unit === code.largeE;
}
