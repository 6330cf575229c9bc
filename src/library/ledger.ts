/**
 * What the log says about the nodes' machines: their versions, and the latest comparison of their
 * states. It depends only on the log, so it is the same on every node. Snapshots contain it.
 */

import { isNote, type Note, parseNote, type StateHash } from './notes.ts';
import { type Text, versionOf } from './text.ts';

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
  /** The highest version that any command was written for, or that of the restored backup. */
  readonly usedVersion: number;
  /** True until the first command of a client in this cluster. */
  readonly isNew: boolean;
  readonly comparison: Comparison | null;
}

export const emptyLedger: Ledger = {
  versions: new Map(),
  usedVersion: 0,
  isNew: true,
  comparison: null,
};

/** The ledger after the client's command or the note at `index`. */
export function withCommand(ledger: Ledger, command: Text, index: number): Ledger {
  if (isNote(command)) return withNote(ledger, parseNote(command), index);
  const usedVersion = Math.max(ledger.usedVersion, versionOf(command));
  const isUnchanged = usedVersion === ledger.usedVersion && !ledger.isNew;
  return isUnchanged ? ledger : { ...ledger, usedVersion, isNew: false };
}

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
