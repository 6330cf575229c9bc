/**
 * Kafka-style message logs. Each log has a key and a committed consumer offset.
 *
 * - Offsets count a log's messages from 0 without a gap. The message at an offset never changes.
 * - A committed offset never moves back.
 * - A poll returns the messages from each requested offset on, without a gap, up to a limit. All
 *   keys are read round-robin, so that one long log cannot starve the others.
 */

import type { Json } from './json.ts';
import type { StateMachine } from './machine.ts';

/** Adds a message to the log of a key, or commits offsets. */
export type LogsCommand =
  | { readonly kind: 'send'; readonly key: string; readonly message: Json }
  /** Commits consumer offsets, marking all messages up to and including them as processed. */
  | { readonly kind: 'commit'; readonly offsets: readonly KeyOffset[] };

/** A query that polls for messages starting at the given offsets, or reads the committed offsets. */
export type LogsQuery =
  | { readonly kind: 'poll'; readonly from: readonly KeyOffset[] }
  | { readonly kind: 'committed'; readonly keys: readonly string[] };

/** The result of a `LogsMachine` command or query. */
export type LogsResult =
  | {
      readonly kind: 'sent';
      /** The zero-based offset assigned to the sent message. */
      readonly offset: number;
    }
  | { readonly kind: 'done' }
  /** One item per requested key that has messages. The first message is at the requested offset. */
  | { readonly kind: 'messages'; readonly polled: readonly PolledLog[] }
  /** One item per requested key that has a committed offset. */
  | { readonly kind: 'offsets'; readonly offsets: readonly KeyOffset[] };

/** A key, and an offset in its log: messages are counted from 0. */
export type KeyOffset = readonly [key: string, offset: number];

/** Consecutive messages from one key's log, starting at the offset `first`. */
export interface PolledLog {
  readonly key: string;
  readonly first: number;
  readonly messages: readonly Json[];
}

/** A `LogsMachine` snapshot. Logs are append-only, so it references their arrays and records their current lengths. */
export interface LogsSnapshot {
  readonly logs: readonly (readonly [key: string, messages: readonly Json[], length: number])[];
  readonly committed: readonly KeyOffset[];
}

/** The limits of a poll, in messages and in characters. A single message may exceed the size limit. */
export const maxPolledMessages: number = 1000;
export const maxPolledLength: number = 1024 * 1024;

/**
 * Kafka-style message logs. Each log has a key and a committed consumer offset. The message
 * at an offset never changes, and a committed offset never moves back.
 */
export class LogsMachine implements StateMachine<LogsCommand, LogsQuery, LogsResult, LogsSnapshot> {
  readonly #logs = new Map<string, Json[]>();
  readonly #committed = new Map<string, number>();

  apply(command: LogsCommand): LogsResult {
    if (command.kind === 'send') {
      const log = this.#logs.getOrInsert(command.key, []);
      log.push(command.message);
      return { kind: 'sent', offset: log.length - 1 };
    }
    for (const [key, offset] of command.offsets) {
      if (offset > (this.#committed.get(key) ?? -1)) this.#committed.set(key, offset);
    }
    return { kind: 'done' };
  }

  query(query: LogsQuery): LogsResult {
    if (query.kind === 'poll') return { kind: 'messages', polled: this.#poll(query.from) };
    const offsets = query.keys.map((key) => [key, this.#committed.get(key) ?? -1] as const);
    return { kind: 'offsets', offsets: offsets.filter(([, offset]) => offset >= 0) };
  }

  #poll(from: readonly KeyOffset[]): readonly PolledLog[] {
    const polled = from.map(([key, first]) => ({ key, first, messages: [] as Json[] }));
    let [count, length] = [0, 0];
    // Exhausted logs are dropped, so that they are not searched again for each message.
    for (let open = polled; open.length > 0;) {
      const more: typeof open = [];
      for (const log of open) {
        const { key, first, messages } = log;
        const message = this.#logs.get(key)?.[first + messages.length];
        if (message === undefined) continue;
        length += JSON.stringify(message).length;
        if (count > 0 && (count === maxPolledMessages || length > maxPolledLength))
          return nonEmpty(polled);
        messages.push(message);
        count++;
        more.push(log);
      }
      open = more;
    }
    return nonEmpty(polled);
  }

  snapshot(): LogsSnapshot {
    const logs = [...this.#logs].map(
      ([key, messages]) => [key, messages, messages.length] as const,
    );
    return { logs, committed: [...this.#committed] };
  }

  restore({ logs, committed }: LogsSnapshot): void {
    this.#logs.clear();
    for (const [key, messages, length] of logs) this.#logs.set(key, messages.slice(0, length));
    this.#committed.clear();
    for (const [key, offset] of committed) this.#committed.set(key, offset);
  }
}

function nonEmpty(polled: readonly PolledLog[]): readonly PolledLog[] {
  return polled.filter(({ messages }) => messages.length > 0);
}
