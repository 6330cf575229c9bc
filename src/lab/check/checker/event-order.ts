/**
 * Checks that the events of a history are in the order of time. The order of lines decides which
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
  /** In any unit; undefined when there is none. */
  readonly time: number | undefined;
}

interface Moment {
  readonly line: number;
  readonly time: number;
}

const never: Moment = { line: 0, time: Number.NEGATIVE_INFINITY };

/**
 * Clients may take the time some moments before they write an event, so the times of all events
 * need not increase. But those of one client must. And an operation must not end, by its times,
 * before the beginning of one that had ended before it by the order of lines.
 */
export class EventOrder {
  #lastIndex = Number.NEGATIVE_INFINITY;
  /** The latest beginning among the operations that have ended. */
  #latest = never;
  /** For each process, its last event, and `#latest` at the beginning of its last operation. */
  readonly #clients = new Map<number, { readonly last: Moment; readonly before: Moment }>();

  /** @throws MalformedHistory when the event belongs before earlier ones */
  add({ line, type, process, index, time }: OrderedEvent): void {
    if (index !== undefined) {
      if (index < this.#lastIndex) throw misplaced(line, `index ${index}`, `${this.#lastIndex}`);
      this.#lastIndex = index;
    }
    if (time === undefined) return;
    const { last, before } = this.#clients.get(process) ?? { last: never, before: never };
    const later = [last, before].find((it) => time < it.time);
    if (later !== undefined) {
      throw misplaced(line, `time ${time}`, `${later.time} of line ${later.line}`);
    }
    const isBeginning = type === 'invoke';
    if (!isBeginning && last.time > this.#latest.time) this.#latest = last;
    this.#clients.set(process, {
      last: { line, time },
      before: isBeginning ? this.#latest : before,
    });
  }
}

function misplaced(line: number, what: string, before: string): MalformedHistory {
  return new MalformedHistory(
    line,
    `${what} stands after ${before}; a history is one run, with its events in the order of time`,
  );
}
