/** Adds and deletes users, and checks that each member has the expected users at the end. */

import { Rng } from '../../../src/lab/model/rng.ts';
import { changeUser } from './gateway.ts';
import type { TimeLimit } from './time-limit.ts';

/** The maximum time between two user additions or deletions, in milliseconds. */
const maxPauseMs = 2000;

export class UserTest {
  readonly #endpoints: readonly string[];
  readonly #rng: Rng;
  /** Whether each user must exist. Omits users whose last change had an unknown outcome. */
  readonly #users = new Map<string, boolean>();

  constructor(endpoints: readonly string[], seed: number) {
    this.#endpoints = endpoints;
    this.#rng = new Rng(seed + 5);
  }

  async run(limit: TimeLimit): Promise<void> {
    for (let at = 0; limit.leftMs > 0; at++) {
      const endpoint = this.#endpoints[at % this.#endpoints.length] as string;
      const known = [...this.#users].filter(([, exists]) => exists).map(([name]) => name);
      const old = known[this.#rng.below(3 * known.length + 1)];
      await this.#change(endpoint, old === undefined ? 'add' : 'delete', old ?? `user${at}`);
      await limit.sleep(this.#rng.below(maxPauseMs));
    }
  }

  async #change(endpoint: string, what: 'add' | 'delete', name: string): Promise<void> {
    this.#users.delete(name);
    const exists = await changeUser(endpoint, what, name).then(
      () => what === 'add',
      // "Not found" means that the store has lost the user. Keep expecting the user to exist, so that the final check
      // fails.
      (error: Error) => (/not found/.test(error.message) ? true : null),
    );
    if (exists !== null) this.#users.set(name, exists);
  }

  /** Compares the user names found on a member with the expected ones. Returns one message per difference. */
  check(member: string, found: readonly string[]): string[] {
    return [...this.#users].flatMap(([name, exists]) => {
      if (found.includes(name) === exists) return [];
      const problem = exists ? 'lacks a user that was added' : 'has a user that was deleted';
      return [`the member at ${member} ${problem}: ${name}`];
    });
  }
}
