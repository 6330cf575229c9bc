/**
 * The machine registry holds each node's machine version, and the latest comparison of the nodes' states. It is derived
 * only from the log, so it is the same on every node. Snapshots include it.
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

/** Returns the registry after applying the client command or internal command at `index`. */
export function withCommand(ledger: Ledger, command: Text, index: number): Ledger {
  if (isNote(command)) return withNote(ledger, parseNote(command), index);
  const usedVersion = Math.max(ledger.usedVersion, versionOf(command));
  const isUnchanged = usedVersion === ledger.usedVersion && !ledger.isNew;
  return isUnchanged ? ledger : { ...ledger, usedVersion, isNew: false };
}

/** @param index the log index of the internal command */
export function withNote(ledger: Ledger, note: Note, index: number): Ledger {
  switch (note.kind) {
    case 'version':
      return { ...ledger, versions: new Map(ledger.versions).set(note.node, note.version) };
    case 'compare':
      return { ...ledger, comparison: { index, voters: note.voters, states: new Map() } };
    case 'state': {
      const { comparison } = ledger;
      const { node, version, hash, state, results, isRestored } = note;
      if (comparison?.index !== note.index || !comparison.voters.includes(node)) return ledger;
      const states = new Map(comparison.states).set(node, {
        version,
        hash,
        state,
        results,
        isRestored,
      });
      return { ...ledger, comparison: { ...comparison, states } };
    }
  }
}

/**
 * Returns a report whose version and `field` are shared by a majority of the voters, or null if there is none yet.
 * Prefers a report whose `isRestored` is false.
 */
export function majorityState(
  { voters, states }: Comparison,
  field: 'hash' | 'state' | 'results',
): StateHash | null {
  const all = [...states.values()].filter((report) => report[field]);
  const keyOf = (report: StateHash): string => `${report.version} ${report[field]}`;
  const isMajority = (report: StateHash): boolean =>
    2 * all.filter((other) => keyOf(other) === keyOf(report)).length > voters.length;
  const majority = all.filter(isMajority);
  return majority.find(({ isRestored }) => !isRestored) ?? majority[0] ?? null;
}
