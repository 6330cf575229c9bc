/**
 * The worst order for a member that forgets. A minority is down, and the others acknowledge a write. Then
 * these stop too. The member comes back first, and is a majority with those that lack the write.
 */

import { shuffle } from '../../ground/faults/targets.ts';
import type { FaultContext } from './fault-context.ts';

/** How often to try the write. Other faults may prevent it. */
const maxWrites = 4;

/** Only for a fault that has all members. */
export class WorstOrder {
  readonly #context: FaultContext;
  readonly #name: string;
  /** The members that lack the write, and those that have it. */
  readonly #behind: readonly string[];
  readonly #witnesses: readonly string[];

  constructor(context: FaultContext, name: string) {
    const others = shuffle(context.othersThan(name), context.random);
    this.#context = context;
    this.#name = name;
    this.#behind = others.slice(0, context.minority);
    this.#witnesses = others.slice(context.minority);
  }

  get text(): string {
    return `, with ${this.#behind.join(', ')} behind and ${this.#witnesses.join(', ')} down`;
  }

  /** Leaves the member and the witnesses down, and starts those that are behind. */
  async begin(): Promise<void> {
    const { members, ledger } = this.#context;
    await Promise.all(this.#behind.map((other) => members.kill(other)));
    for (let at = 0; at < maxWrites; at++) if (await ledger.write(this.#name)) break;
    await Promise.all([this.#name, ...this.#witnesses].map((other) => members.kill(other)));
    for (const other of this.#behind) members.restart(other);
  }

  /** Starts the witnesses. */
  end(): void {
    for (const other of this.#witnesses) this.#context.members.restart(other);
  }
}
