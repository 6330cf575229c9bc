/** A node's log as a page knows it: the input of browser/parts/logs.ts. */

import type { TermRun } from '../samples/sample.ts';

/** The optional fields are drawn only on the pages that know them. */
export interface ShownLog {
  readonly node: string;
  /** The node's role as the page names it, such as `pre-candidate` or `down`; empty if it is unknown. */
  readonly role: string;
  /** The entries whose terms are known, oldest first; null if nothing is known about the log. */
  readonly terms: readonly TermRun[] | null;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly durableIndex?: number;
  readonly appliedIndex?: number;
  /** The last index that the node's snapshot covers. */
  readonly snapshotIndex?: number;
  /** The entries' contents, by index. */
  readonly contents?: ReadonlyMap<number, EntryContent>;
  /** The entries that a leader overwrote most recently. */
  readonly replaced?: TermRun | null;
  /** An entry to outline. */
  readonly markedIndex?: number | null;
  /** The leader's record of this follower. Null keeps the space for it, so that rows stay in place. */
  readonly progress?: Progress | null;
  /** Only a selected log's entries are focusable, to limit the number of tab stops. */
  readonly isSelected?: boolean;
}

export interface EntryContent {
  readonly kind: 'command' | 'noop' | 'membership';
  /** The text in the entry's box; empty to show only the term. */
  readonly label: string;
  /** The text in its tooltip. */
  readonly text: string;
}

export interface Progress {
  readonly leader: string;
  readonly matchIndex: number;
  readonly nextIndex: number;
  /** How the leader replicates to the follower. */
  readonly mode: string;
}

/** The term of an entry. Undefined if the log lacks the entry, or its term is unknown. */
export function termAt(terms: ShownLog['terms'], index: number): number | undefined {
  return terms?.find(([, first, last]) => first <= index && index <= last)?.[0];
}

/** The width of the column of node names and roles. */
export const logNameWidthPx = 120;
/** The space after the last entry, for the labels that extend beyond it. */
export const logMarginPx = 14;
