/** Checks that the state machines of all nodes apply the same commands, exactly once, with the same results. */

import { isSameValue } from '../../check/invariants/same-value.ts';
import { showValue } from './show-value.ts';

interface AppliedCommand {
  readonly node: string;
  readonly command: unknown;
  readonly result: unknown;
}

export class MachineComparison {
  readonly #onBroken: (rule: string, node: string, detail: string) => void;
  readonly #idOf: (command: unknown) => unknown;
  /** The IDs of the commands that were applied. */
  readonly #ids = new Set<unknown>();
  /** Each command and its result on the first node that applied it, in the order of application. */
  readonly #applied: AppliedCommand[] = [];

  /** @param idOf returns a unique ID of a command, or null if commands have none */
  constructor(
    onBroken: (rule: string, node: string, detail: string) => void,
    idOf: (command: unknown) => unknown,
  ) {
    this.#onBroken = onBroken;
    this.#idOf = idOf;
  }

  record(node: string, ordinal: number, command: unknown, result: unknown): void {
    const known = this.#applied[ordinal - 1];
    if (known === undefined) {
      if (ordinal !== this.#applied.length + 1) {
        this.#onBroken(
          'state machines apply every command',
          node,
          `command ${ordinal} was applied after a gap`,
        );
      }
      this.#applied.push({ node, command, result });
      this.#checkNotDuplicate(node, ordinal, command);
      return;
    }
    if (!isSameValue(known.command, command)) {
      const detail =
        `command ${ordinal} is ${showValue(command)} on this node, ` +
        `but was ${showValue(known.command)} on ${known.node}`;
      this.#onBroken('state machines apply the same commands', node, detail);
    } else if (!isSameValue(known.result, result)) {
      const detail =
        `command ${ordinal}, ${showValue(command)}, returned ${showValue(result)} on this node, ` +
        `but ${showValue(known.result)} on ${known.node}`;
      this.#onBroken('the same commands have the same results', node, detail);
    }
  }

  /**
   * Checks that a command has not been applied before. Checking the first node that applies it is enough, because all
   * other nodes are compared with that node.
   */
  #checkNotDuplicate(node: string, ordinal: number, command: unknown): void {
    const id = this.#idOf(command);
    if (id === null) return;
    if (this.#ids.has(id)) {
      const detail = `command ${ordinal}: ${showValue(command)}`;
      this.#onBroken('a command is applied only once', node, detail);
    }
    this.#ids.add(id);
  }
}
