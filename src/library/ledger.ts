/**
 * What the log says about the nodes' machines: their versions, and the latest comparison of their
 * states. It depends only on the log, so it is the same on every node. Snapshots contain it.
 */

import type { Note, StateHash } from './notes.ts';

/** The voters' states at one index of the log. */
export interface Comparison {
  readonly index: number;
  readonly voters: readonly string[];
  /** The states of the nodes that have reported theirs. */
  readonly states: ReadonlyMap<string, StateHash>;
}

export interface Ledger {
  /** The latest version that each node has reported. */
  readonly versions: ReadonlyMap<string, number>;
  /** The highest version that any command was written for. */
  readonly usedVersion: number;
  readonly comparison: Comparison | null;
}

export const emptyLedger: Ledger = { versions: new Map(), usedVersion: 0, comparison: null };

/** @param index of the note in the log */
export function withNote(ledger: Ledger, note: Note, index: number): Ledger {
  switch (note.kind) {
    case 'version':
      return { ...ledger, versions: new Map(ledger.versions).set(note.node, note.version) };
    case 'compare':
      return { ...ledger, comparison: { index, voters: note.voters, states: new Map() } };
    case 'state': {
      const { comparison } = ledger;
      const { node, version, hash } = note;
      if (comparison?.index !== note.index || !comparison.voters.includes(node)) return ledger;
      const states = new Map(comparison.states).set(node, { version, hash });
      return { ...ledger, comparison: { ...comparison, states } };
    }
  }
}

/** The highest version that all these nodes support. */
export function commonVersion(ledger: Ledger, nodes: readonly string[]): number {
  const lowest = Math.min(...nodes.map((node) => ledger.versions.get(node) ?? 0));
  // A node that does not support a version already in use has stopped.
  return Math.max(ledger.usedVersion, lowest);
}

/** The state that a majority of the voters has, or null when there is none (yet). */
export function majorityState({ voters, states }: Comparison): StateHash | null {
  const all = [...states.values()];
  const isMajority = (state: StateHash): boolean =>
    2 * all.filter((other) => isSameState(state, other)).length > voters.length;
  return all.find(isMajority) ?? null;
}

export function isSameState(a: StateHash, b: StateHash): boolean {
  return a.version === b.version && a.hash === b.hash;
}
