/**
 * Checks in every scenario that a term has one leader, and that all nodes have the same command
 * at each committed index. (Paper, Figure 3)
 *
 * It remains when a script presets logs or terms. `ClusterInvariants` cannot run then, because it needs the whole history.
 */

import type { Entry } from '../../../raft/index.ts';
import { commandsIn } from './machine.ts';
import type { ScenarioNode } from './node.ts';
import { type Command, formatEntries } from './notation.ts';

/** The part of a node that is checked. */
export type CheckedNode = Pick<ScenarioNode, 'id' | 'roleChanges' | 'applied' | 'restored'>;

/** How much of a node's history has already been checked. */
interface CheckProgress {
  readonly roleChanges: number;
  readonly applied: number;
  readonly restored: CheckedNode['restored'];
}

export class SafetyChecker {
  readonly #leaderOfTerm = new Map<number, string>();
  readonly #committed: Entry<Command>[] = [];
  readonly #seen = new Map<string, CheckProgress>();
  /** Disables the check. Set when the script forges a message, because forged messages can violate safety. */
  isOff = false;

  /** Returns a description of a safety violation, or null. Must not be called again after a violation. */
  check(nodes: readonly CheckedNode[]): string | null {
    if (this.isOff) return null;
    for (const node of nodes) {
      const [violation] = this.#violations(node);
      if (violation !== undefined) return violation;
    }
    return null;
  }

  *#violations(node: CheckedNode): Generator<string, void, undefined> {
    const { id, roleChanges, applied, restored } = node;
    const seen = this.#seen.get(id);
    const isSameIncarnation = seen?.restored === restored;
    for (const { role, term } of roleChanges.slice(seen?.roleChanges ?? 0)) {
      if (role === 'leader') yield* this.#checkLeader(id, term);
    }
    if (!isSameIncarnation) yield* this.#checkRestored(id, restored);
    for (const entry of applied.slice(isSameIncarnation ? seen.applied : 0)) {
      yield* this.#checkCommitted(id, entry, entry.index - 1);
    }
    const counts = { roleChanges: roleChanges.length, applied: applied.length };
    this.#seen.set(id, { ...counts, restored });
  }

  /** Checks that a restored snapshot contains exactly the committed commands. Skipped if not all of them are known. */
  *#checkRestored(id: string, { index, commands }: CheckedNode['restored']): Generator<string> {
    const known = this.#committed.slice(0, index).filter((entry) => entry !== undefined);
    if (known.length < index) return;
    const expected = commandsIn(known).join(' ');
    const actual = commands.join(' ');
    if (expected !== actual) yield `${id} restores ${actual} where ${expected} is committed`;
  }

  *#checkLeader(id: string, term: number): Generator<string> {
    const leader = this.#leaderOfTerm.get(term) ?? id;
    if (leader !== id) yield `${leader} and ${id} both lead term ${term}`;
    this.#leaderOfTerm.set(term, id);
  }

  *#checkCommitted(id: string, entry: Entry<Command>, at: number): Generator<string> {
    const known = this.#committed[at] ?? entry;
    const [expected, actual] = [formatEntries([known]), formatEntries([entry])];
    if (expected !== actual) yield `${id} commits ${actual} where ${expected} is committed`;
    this.#committed[at] = entry;
  }
}
