/**
 * Parses the YAML, and therefore also the JSON, of configuration files. Rejects tags, non-string keys and multiple
 * documents. Scalars are returned as strings, which each setting then parses.
 */

import { Cursor, YamlError } from './cursor.ts';
import { blockKey, readBlockScalar, readPlain, readQuoted } from './scalars.ts';

export type YamlNode = Scalar | List | Mapping;

export interface Scalar {
  readonly kind: 'scalar';
  readonly text: string;
  /** Written without quotes, and not as a block. A missing value is plain and empty. */
  readonly isPlain: boolean;
}

export interface List {
  readonly kind: 'list';
  readonly items: readonly YamlNode[];
}

export interface Mapping {
  readonly kind: 'mapping';
  /** In document order. A key may repeat. */
  readonly entries: readonly Entry[];
}

export interface Entry {
  readonly key: string;
  readonly line: number;
  readonly value: YamlNode;
}

const emptyScalar: Scalar = { kind: 'scalar', text: '', isPlain: true };
const maxDepth = 32;
const dash = /-(?=[ \t\n])/y;

/** Characters that YAML forbids, or that only some YAML versions treat as line breaks. */
const forbidden = /(?![\t\n])[\p{Cc}\u2028\u2029\ufeff]/u;

/**
 * @param text with lines that end in \n
 * @throws YamlError
 */
export function readYaml(text: string): Mapping {
  const found = forbidden.exec(text);
  if (found === null) return new Reader(text).document();
  const code = found[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  const line = text.slice(0, found.index).split('\n').length;
  throw new YamlError(line, `delete the invisible character U+${code}`);
}

/** The YAML parser. In its methods, `indent` is the column of the value's key or dash, or null inside brackets. */
class Reader {
  readonly #cursor: Cursor;
  readonly #anchors = new Map<string, YamlNode>();
  #depth = 0;

  constructor(text: string) {
    this.#cursor = new Cursor(text);
  }

  document(): Mapping {
    const cursor = this.#cursor;
    cursor.skipBlank();
    cursor.take(/^(?:%YAML 1\.[12] *\n)?---(?=[ \t\n])/my);
    cursor.skipBlank();
    const { line } = cursor;
    const root = this.#value(-1, 'other');
    do cursor.skipBlank();
    while (cursor.take(/^(?:---|\.\.\.)(?=[ \t\n])/my) !== null);
    if (root.kind !== 'mapping' && root !== emptyScalar) {
      throw new YamlError(line, 'expected lines such as "name: n1", with a space after the colon');
    }
    if (!cursor.isAtEnd) throw cursor.error('this line does not belong to the settings above it');
    return root.kind === 'mapping' ? root : { kind: 'mapping', entries: [] };
  }

  #value(indent: number, after: 'key' | 'dash' | 'other'): YamlNode {
    const cursor = this.#cursor;
    if (!this.#next()) return emptyScalar;
    const { column } = cursor;
    const isFirstOnLine = /^ *$/.test(cursor.linePrefix);
    // The dashes of a list may be in the same column as their key.
    const isListBelow = after === 'key' && column === indent && cursor.matches(dash);
    if (isFirstOnLine && column <= indent && !isListBelow) return emptyScalar;
    if (cursor.matches(/&/y)) {
      return this.#anchored(() => this.#value(indent, after === 'key' ? after : 'other'));
    }
    if (isFirstOnLine || (after === 'dash' && !cursor.linePrefix.includes('\t'))) {
      if (cursor.matches(dash)) return this.#nested(() => this.#list(column));
      if (cursor.matches(blockKey)) return this.#nested(() => this.#mapping(column));
    }
    if (cursor.matches(/[|>]/y)) {
      return { kind: 'scalar', text: readBlockScalar(cursor, indent), isPlain: false };
    }
    const node = this.#inline(indent);
    cursor.endLine();
    return node;
  }

  /** Moves to the next token, and returns whether there is any. */
  #next(): boolean {
    const cursor = this.#cursor;
    cursor.skipBlank();
    if (/^ *\t[ \t]*$/.test(cursor.linePrefix))
      throw cursor.error('indent with spaces, not with tabs');
    return !cursor.isAtEnd;
  }

  /** Whether the next line belongs to the block that begins at this column. */
  #continues(column: number): boolean {
    if (!this.#next() || this.#cursor.column < column) return false;
    if (this.#cursor.column === column) return true;
    throw this.#cursor.error('the indentation matches none of the lines above');
  }

  #list(column: number): List {
    const items: YamlNode[] = [];
    while (this.#cursor.take(dash) !== null) {
      items.push(this.#value(column, 'dash'));
      if (!this.#continues(column)) break;
    }
    return { kind: 'list', items };
  }

  #mapping(column: number): Mapping {
    const cursor = this.#cursor;
    const entries: Entry[] = [];
    do {
      const { line } = cursor;
      if (!cursor.matches(blockKey)) throw cursor.error('expected a name, a colon and a space');
      const key = this.#scalar(column).text;
      cursor.take(/[ \t]*:/y);
      entries.push({ key, line, value: this.#value(column, 'key') });
    } while (this.#continues(column));
    return { kind: 'mapping', entries };
  }

  #inline(indent: number | null): YamlNode {
    const cursor = this.#cursor;
    if (cursor.matches(/\[/y)) {
      return { kind: 'list', items: this.#flowCollection(/]/y, () => this.#item()) };
    }
    if (cursor.matches(/\{/y)) {
      return { kind: 'mapping', entries: this.#flowCollection(/}/y, () => this.#entry()) };
    }
    const alias = cursor.take(/\*[\w-]+(?=[ \t\n,\]}])/y);
    if (alias === null) return this.#scalar(indent);
    const node = this.#anchors.get(alias.slice(1));
    if (node === undefined)
      throw cursor.error(`anchor &${alias.slice(1)} is not defined before ${alias}`);
    return node;
  }

  #scalar(indent: number | null): Scalar {
    const isPlain = !this.#cursor.matches(/["']/y);
    const text = isPlain ? readPlain(this.#cursor, indent) : readQuoted(this.#cursor);
    return { kind: 'scalar', text, isPlain };
  }

  #flowCollection<Item>(closing: RegExp, read: () => Item): Item[] {
    const cursor = this.#cursor;
    const { line } = cursor;
    const items: Item[] = [];
    cursor.take(/./y);
    for (let hasComma = true; ; hasComma = cursor.take(/,/y) !== null) {
      cursor.skipBlank();
      if (cursor.take(closing) !== null) return items;
      if (cursor.isAtEnd) throw new YamlError(line, 'the bracket that opens here is not closed');
      if (!hasComma)
        throw cursor.error(
          `expected a comma, or a closing bracket for the one opened on line ${line}`,
        );
      items.push(this.#nested(read));
      cursor.skipBlank();
    }
  }

  #item(): YamlNode {
    const cursor = this.#cursor;
    const read = (): YamlNode => {
      cursor.skipBlank();
      if (cursor.isAtEnd) throw cursor.error('a value is missing');
      return cursor.matches(/[,\]}]/y) ? emptyScalar : this.#inline(null);
    };
    if (cursor.matches(/[,\]}]/y)) throw cursor.unexpected();
    return cursor.matches(/&/y) ? this.#anchored(read) : read();
  }

  #entry(): Entry {
    const cursor = this.#cursor;
    const { line } = cursor;
    const { text: key, isPlain } = this.#scalar(null);
    const colon = cursor.take(isPlain ? /[ \t]*:(?=[ \t\n])/y : /[ \t]*:/y);
    if (colon === null || cursor.line !== line) {
      throw new YamlError(line, 'expected a name, a colon and a space');
    }
    cursor.skipBlank();
    return { key, line, value: cursor.matches(/[,}]/y) ? emptyScalar : this.#item() };
  }

  #anchored(read: () => YamlNode): YamlNode {
    const name = this.#cursor.take(/&[\w-]+(?=[ \t\n])/y)?.slice(1);
    if (name === undefined) throw this.#cursor.unexpected();
    // Undefine the anchor while its value is parsed, so that the value cannot refer to itself.
    this.#anchors.delete(name);
    const node = this.#nested(read);
    if (!this.#anchors.has(name)) this.#anchors.set(name, node);
    return node;
  }

  #nested<Result>(read: () => Result): Result {
    if (++this.#depth > maxDepth) throw this.#cursor.error('values are nested too deeply');
    const result = read();
    this.#depth--;
    return result;
  }
}
