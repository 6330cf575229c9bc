/**
 * Assigns numbers to the client processes in a history, and counts the events of other processes, such as the nemesis.
 */

import { MalformedHistory } from './history.ts';

const nemesis = 'nemesis';
const numeral = /^[+-]?\d+(\.\d+)?$/;

/**
 * Assigns a number to each client in a history. Jepsen's histories already have numbers. Other tools may record names,
 * or omit the process if there is only one; such clients are numbered in order of appearance. A history with both names
 * and numbers is rejected, because an assigned number could collide with a recorded one.
 */
export class Clients {
  readonly #names = new Map<string, number>();
  readonly #others = new Map<string, number>();
  #hasNumbers = false;

  /** The number of non-client events, by process name. */
  get others(): ReadonlyMap<string, number> {
    return this.#others;
  }

  /** The client names, indexed by client number. Empty if the history identifies its clients by number. */
  get names(): readonly string[] {
    return [...this.#names.keys()];
  }

  /**
   * Returns the client number for an event's `process` field. Returns undefined if the process is not a client: the
   * nemesis, or any other named process that has only `info` events.
   *
   * @param process a number, possibly in quotes, or a name; null when the event has none
   * @throws MalformedHistory if a process number is invalid, or if only some events have a numeric process
   */
  numberOf(process: string | null, isInfo: boolean, line: number): number | undefined {
    if (process !== null && numeral.test(process)) {
      const number = Number(process);
      if (!Number.isSafeInteger(number) || number < 0) {
        throw new MalformedHistory(line, `process is ${process}, not a non-negative integer`);
      }
      if (this.#names.size > 0) throw mixedProcessIdsError(line);
      this.#hasNumbers = true;
      return number;
    }
    const name = process ?? '';
    const known = this.#names.get(name);
    if (known !== undefined) return known;
    if (name === nemesis && !isInfo) {
      throw new MalformedHistory(line, 'nemesis events must have the type info');
    }
    if (process !== null && isInfo) {
      this.#others.set(name, (this.#others.get(name) ?? 0) + 1);
      return undefined;
    }
    if (this.#hasNumbers) throw mixedProcessIdsError(line);
    this.#names.set(name, this.#names.size);
    return this.#names.size - 1;
  }
}

function mixedProcessIdsError(line: number): MalformedHistory {
  return new MalformedHistory(
    line,
    'process is a number in some events, and a name or missing in others',
  );
}
