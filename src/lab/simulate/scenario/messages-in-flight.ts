/** The in-flight messages of a scenario. Only script commands deliver or drop them. */

import type { Message } from '../../../raft/index.ts';
import { formatMessage } from './messages.ts';
import type { Command } from './notation.ts';
import { formatPattern, matches, type Pattern } from './pattern.ts';
import { ScriptError } from './script-error.ts';

/** The maximum number of in-flight messages that an error lists. */
const maxListedMessages = 50;

export class MessagesInFlight {
  /** The undelivered messages, in the order in which they were sent. */
  #inFlight: Message<Command>[] = [];
  /** All messages that were ever sent, for counting. */
  readonly sent: Message<Command>[] = [];
  readonly #cut = new Set<string>();
  /** Messages that match these patterns stay in flight until they are released. */
  readonly #held: Pattern[] = [];

  get inFlight(): readonly Message<Command>[] {
    return this.#inFlight;
  }

  send(message: Message<Command>): void {
    this.sent.push(message);
    this.#inFlight.push(message);
  }

  /** Adds a duplicate made by the network, which does not count as sent. */
  addCopy(message: Message<Command>): void {
    this.#inFlight.push(message);
  }

  /** The messages that match, in the order of sending. */
  find(pattern: Pattern): Message<Command>[] {
    return this.#inFlight.filter((message) => matches(pattern, message));
  }

  /** Like `find`, but throws if no message matches. */
  findOrThrow(pattern: Pattern): Message<Command>[] {
    const found = this.find(pattern);
    if (found.length > 0) return found;
    const inFlight = this.#inFlight
      .slice(0, maxListedMessages)
      .map((message) => `\n  ${message.from} → ${message.to} ${formatMessage(message)}`);
    throw new ScriptError(
      `no ${formatPattern(pattern)} in flight; currently in flight:${inFlight.join('') || ' nothing'}`,
    );
  }

  /** Returns the in-flight messages that no `hold` command is holding back. */
  findDeliverable(): Message<Command>[] {
    return this.#inFlight.filter(
      (message) => !this.#held.some((pattern) => matches(pattern, message)),
    );
  }

  remove(message: Message<Command>): void {
    this.#inFlight = this.#inFlight.filter((other) => other !== message);
  }

  hold(pattern: Pattern): void {
    this.#held.push(pattern);
  }

  releaseAll(): void {
    this.#held.length = 0;
  }

  /** Links that drop their messages, as `from>to`, in alphabetical order. */
  get cutLinks(): readonly string[] {
    return [...this.#cut].sort();
  }

  isCut(from: string, to: string): boolean {
    return this.#cut.has(`${from}>${to}`);
  }

  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(from: string, to: string): void {
    this.#cut.delete(`${from}>${to}`);
  }

  healAll(): void {
    this.#cut.clear();
  }
}
