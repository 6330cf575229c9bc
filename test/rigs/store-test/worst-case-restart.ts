/**
 * The worst-case restart order for a member that loses data. While a minority is down, the other members acknowledge a
 * write, and then stop too. The member that lost its data restarts before the others that stored the write, so it forms
 * a majority with the members that missed the write.
 */

import type { FaultContext } from './fault-context.ts';

/** The maximum number of write attempts, which other faults may cause to fail. */
const maxWrites = 4;

/**
 * Restarts a member while the only other running members are those that lack the latest write. The caller must hold all
 * member locks, to keep other faults away.
 */
export class WorstCaseRestart {
  readonly #context: FaultContext;
  readonly #name: string;
  /**
   * The other members, split into those that miss the test write (`#lagging`) and those that store it (`#upToDate`).
   */
  readonly #lagging: readonly string[];
  readonly #upToDate: readonly string[];

  constructor(context: FaultContext, name: string) {
    const others = context.rng.shuffle(context.othersThan(name));
    this.#context = context;
    this.#name = name;
    this.#lagging = others.slice(0, context.minority);
    this.#upToDate = others.slice(context.minority);
  }

  get text(): string {
    return `, with ${this.#lagging.join(', ')} behind and ${this.#upToDate.join(', ')} down`;
  }

  /** Writes a key while a minority is down, then stops all members that have the key and restarts the minority. */
  async begin(): Promise<void> {
    const { members, expectedWrites } = this.#context;
    await Promise.all(this.#lagging.map((other) => members.kill(other)));
    for (let at = 0; at < maxWrites; at++) if (await expectedWrites.write(this.#name)) break;
    await Promise.all([this.#name, ...this.#upToDate].map((other) => members.kill(other)));
    for (const other of this.#lagging) members.restart(other);
  }

  /** Restarts the other members that stored the key written by `begin`. */
  end(): void {
    for (const other of this.#upToDate) this.#context.members.restart(other);
  }
}
