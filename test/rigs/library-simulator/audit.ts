/** Checks that all nodes of a cluster apply each command at the same position, with the same state machine version. */

import type { State } from './machine.ts';
import type { World } from './world.ts';

export class Audit {
  /** The highest number of commands that any node has applied, and thus a lower bound on the number committed. */
  committedCount = 0;
  /** The log index of each acknowledged command, and its position among all commands. */
  readonly acknowledged: { readonly id: number; readonly index: number; readonly count: number }[] =
    [];
  readonly #world: World;
  /** The position and state machine version with which each command was first applied, keyed by command ID. */
  readonly #applied = new Map<number, string>();
  /** The lowest state machine version in the cluster when each command was sent, keyed by command ID. */
  readonly #minVersions = new Map<number, number>();
  /** The number of commands in the snapshot with which the cluster began. */
  #restoredCount = Number.POSITIVE_INFINITY;
  /** The `origin` of the state to which the first command was applied. */
  #origin: number | null = null;

  constructor(world: World) {
    this.#world = world;
  }

  /** Whether this restored cluster contains command `id`, which the original cluster applied at position `count`. */
  includes(id: number, count: number): boolean {
    return count <= this.#restoredCount || this.#applied.has(id);
  }

  recordSent(id: number, minVersion: number): void {
    this.#minVersions.set(id, minVersion);
  }

  recordApplied(node: string, id: number, version: number, before: State): void {
    const position = `at position ${before.count}, after command ${before.lastId}, as version ${version}`;
    const first = this.#applied.get(id) ?? position;
    const minVersion = Math.max(before.lastVersion, this.#minVersions.get(id) ?? 0);
    const what = `${node} applies command ${id} ${position}`;
    this.#restoredCount = Math.min(this.#restoredCount, before.count);
    this.#applied.set(id, first);
    this.committedCount = Math.max(this.committedCount, before.count + 1);
    this.#world.check(
      'once',
      position === first,
      `${what}, but the command was first applied ${first}`,
    );
    this.#origin ??= before.origin;
    this.#world.check(
      'initial',
      before.origin === this.#origin,
      `${what}, to the initial state of build ${before.origin} instead of ${this.#origin}`,
    );
    this.#world.check('version', version >= minVersion, `${what} instead of ${minVersion}`);
  }
}
