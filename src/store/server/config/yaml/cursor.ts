/** A position in a YAML text. */

/** Invalid or unsupported YAML. The message does not name the file or the line. */
export class YamlError extends Error {
  override readonly name: string = 'YamlError';
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** Scans a YAML document. All patterns passed to it must have the sticky flag. */
export class Cursor {
  readonly #text: string;
  #at = 0;
  #lineStart = 0;
  line = 1;

  /** @param text with lines that end in \n */
  constructor(text: string) {
    this.#text = text.endsWith('\n') ? text : `${text}\n`;
  }

  get column(): number {
    return this.#at - this.#lineStart;
  }

  /** The current line, up to the cursor. */
  get linePrefix(): string {
    return this.#text.slice(this.#lineStart, this.#at);
  }

  /** At the end of the text, or at `---` or `...`. */
  get isAtEnd(): boolean {
    return this.#at === this.#text.length || this.matches(/^(?:---|\.\.\.)[ \t\n]/my);
  }

  peek(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    return pattern.exec(this.#text);
  }

  matches(pattern: RegExp): boolean {
    return this.peek(pattern) !== null;
  }

  /** Moves past the match, and returns it. Null if there is none. */
  take(pattern: RegExp): string | null {
    const taken = this.peek(pattern)?.[0] ?? null;
    if (taken === null) return null;
    for (let at = taken.indexOf('\n'); at !== -1; at = taken.indexOf('\n', at + 1)) {
      this.line++;
      this.#lineStart = this.#at + at + 1;
    }
    this.#at += taken.length;
    return taken;
  }

  /** Moves past spaces, comments and line ends. */
  skipBlank(): void {
    while (this.take(/[ \t\n]+|(?<![^ \t\n])#.*/y) !== null);
  }

  /** @throws YamlError unless the rest of the line is blank or a comment */
  endLine(): void {
    if (this.take(/(?:[ \t]+(?:#.*)?)?\n/y) !== null) return;
    throw this.matches(/[ \t]*:[ \t\n]/y)
      ? this.error(
          'a setting name cannot begin here: check the indentation, or put the value in quotes',
        )
      : this.unexpected();
  }

  error(message: string): YamlError {
    return new YamlError(this.line, message);
  }

  unexpected(): YamlError {
    const rest = this.peek(/[ \t]*(.{0,20})/y)?.[1] ?? '';
    return this.error(`unexpected ${JSON.stringify(rest)}. If it is a string, put it in quotes`);
  }
}
