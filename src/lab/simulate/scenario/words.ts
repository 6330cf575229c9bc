/** Parses the words of a command from left to right, with an error for missing or extra words. */

import { ensure, ScriptError } from './script-error.ts';

export function parseCount(text: string, what: string): number {
  const count = Number(text);
  const isCount = /^\d+$/.test(text) && Number.isSafeInteger(count);
  ensure(isCount, `${what} must be a non-negative integer, not "${text}"`);
  return count;
}

/** Limits counts in commands, because scripts are not load tests. */
export function checkCountLimit(count: number, what: string): void {
  ensure(count <= 10_000, `${what} must be at most 10000, not ${count}`);
}

export class Words {
  readonly #words: string[];

  constructor(words: readonly string[]) {
    this.#words = [...words];
  }

  get isDone(): boolean {
    return this.#words.length === 0;
  }

  peek(): string | undefined {
    return this.#words[0];
  }

  /** @throws ScriptError when no word is left; `what` names the missing word */
  next(what: string): string {
    const word = this.#words.shift();
    if (word === undefined) throw new ScriptError(`${what} is missing`);
    return word;
  }

  /** Takes the next word if it equals `word`. */
  skip(word: string): boolean {
    if (this.#words[0] !== word) return false;
    this.#words.shift();
    return true;
  }

  count(what: string): number {
    return parseCount(this.next(what), what);
  }

  /** Takes the next word if it is a number. */
  optionalCount(fallback: number): number {
    return /^\d+$/.test(this.#words[0] ?? '') ? this.count('COUNT') : fallback;
  }

  /** All remaining words. */
  rest(): string[] {
    return this.#words.splice(0);
  }

  end(): void {
    ensure(this.isDone, `unexpected argument "${this.#words.join(' ')}"`);
  }
}

/** Arguments such as `term=3` and `granted`, which are looked up by name. */
export class NamedWords {
  readonly #words: string[];

  constructor(words: readonly string[]) {
    this.#words = [...words];
  }

  /** The value of `name=value`, or null. */
  value(name: string): string | null {
    const at = this.#words.findIndex((word) => word.startsWith(`${name}=`));
    const [word] = at < 0 ? [] : this.#words.splice(at, 1);
    return word === undefined ? null : word.slice(name.length + 1);
  }

  count(name: string): number | null {
    const value = this.value(name);
    return value === null ? null : parseCount(value, name);
  }

  /** Consumes a flag, and returns whether it was present. */
  flag(word: string): boolean {
    const at = this.#words.indexOf(word);
    if (at >= 0) this.#words.splice(at, 1);
    return at >= 0;
  }

  end(usage: string): void {
    ensure(this.#words.length === 0, `unknown argument "${this.#words.join(' ')}"; ${usage}`);
  }
}
