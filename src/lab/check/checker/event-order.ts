/**
 * Checks that the events of a history are in chronological order. The order of lines decides which
 * operations ended before others began. So a file with two runs, or with the logs of several
 * clients one after the other, would give a wrong verdict.
 */

import { MalformedHistory } from './history.ts';

export interface OrderedEvent {
  readonly line: number;
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly process: number;
  /** Jepsen's `:index`; undefined when there is none. */
  readonly index: number | undefined;
  /** The event's timestamp in any unit, or undefined if it has none. */
  readonly time: number | undefined;
}

interface Moment {
  readonly line: number;
  readonly time: number;
}

const never: Moment = { line: 0, time: Number.NEGATIVE_INFINITY };

/**
 * Clients may take a timestamp shortly before they write the event, so timestamps need not increase globally. They must
 * increase per client. Also, if A completes before B is invoked in line order, B's completion timestamp must not
 * precede A's invocation timestamp.
 */
export class EventOrder {
  #lastIndex = Number.NEGATIVE_INFINITY;
  /** The latest invocation among the operations that have completed. */
  #latest = never;
  /** For each client, its most recent event, and the value of `#latest` when it invoked its most recent operation. */
  readonly #clients = new Map<number, { readonly last: Moment; readonly before: Moment }>();

  /** @throws MalformedHistory when the event is out of order */
  add({ line, type, process, index, time }: OrderedEvent): void {
    if (index !== undefined) {
      if (index < this.#lastIndex)
        throw outOfOrderError(line, `index ${index}`, `${this.#lastIndex}`);
      this.#lastIndex = index;
    }
    if (time === undefined) return;
    const { last, before } = this.#clients.get(process) ?? { last: never, before: never };
    const later = [last, before].find((it) => time < it.time);
    if (later !== undefined) {
      throw outOfOrderError(line, `time ${time}`, `${later.time} of line ${later.line}`);
    }
    const isInvocation = type === 'invoke';
    if (!isInvocation && last.time > this.#latest.time) this.#latest = last;
    this.#clients.set(process, {
      last: { line, time },
      before: isInvocation ? this.#latest : before,
    });
  }
}

function outOfOrderError(line: number, what: string, before: string): MalformedHistory {
  return new MalformedHistory(
    line,
    `${what} appears after ${before}; a history must contain a single run, in chronological order`,
  );
}
