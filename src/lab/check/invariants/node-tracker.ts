/** Remembers a node's state between invariant checks, so that each check only needs to examine what changed. */

import type { Entry, MembershipAt, RaftView, RequestId } from '../../../raft/index.ts';
import { DurableLog } from './durable-log.ts';

/** The changes of a node's log since the last check. */
export interface LogChange {
  /** The first entry of the truncated log suffix, or null if the log was not truncated. */
  readonly removed: LogEntry | null;
  /** Entries that are new, oldest first. */
  readonly added: readonly LogEntry[];
}

export type LogEntry = RaftView['log']['entries'][number];

const noChange: LogChange = { removed: null, added: [] };

export class NodeTracker {
  readonly name: string;
  readonly disk: DurableLog = new DurableLog();
  /** The core's in-memory state, or null while the node is down. */
  view: RaftView | null = null;
  /**
   * The node's log as of the last invariant check. Entry objects are shared with the node, and compared by identity.
   */
  #baseIndex = 0;
  #entries: LogEntry[] = [];
  term = 0;
  commitIndex = 0;
  appliedIndex = 0;
  wasLeader = false;
  /** For each pending read, the highest commit index on any node when the read was requested. */
  readonly reads: Map<RequestId, number> = new Map();
  /** Maps each proposal's request ID to the log entry created for it. */
  readonly proposals: Map<RequestId, LogEntry> = new Map();
  /** The membership in effect according to the log. */
  membership: Pick<MembershipAt, 'index'> & { readonly membership: unknown } = {
    index: 0 as MembershipAt['index'],
    membership: null,
  };

  constructor(name: string) {
    this.name = name;
  }

  /** Resets the volatile state when the node starts or restarts. */
  reset(view: RaftView): void {
    this.view = view;
    this.#baseIndex = view.log.baseIndex;
    this.#entries = [];
    this.term = view.currentTerm;
    this.commitIndex = view.commitIndex;
    this.appliedIndex = view.appliedIndex;
    this.wasLeader = false;
    this.reads.clear();
    this.proposals.clear();
  }

  /** Returns the log entries removed and added since the previous call. Takes constant time if nothing changed. */
  diffLog({ log }: RaftView): LogChange {
    const { entries, baseIndex } = log;
    const known = this.#entries;
    const isSame =
      baseIndex === this.#baseIndex &&
      entries.length === known.length &&
      entries.at(-1) === known.at(-1);
    if (isSame) return noChange;
    if (baseIndex > this.#baseIndex) {
      known.splice(0, Math.min(known.length, baseIndex - this.#baseIndex));
      this.#baseIndex = baseIndex;
    }
    let common = Math.min(known.length, entries.length);
    while (common > 0 && known[common - 1] !== entries[common - 1]) common--;
    const removed = known[common] ?? null;
    const added = entries.slice(common);
    if (removed !== null) known.length = common;
    for (const entry of added) known.push(entry);
    return { removed, added };
  }

  get baseIndex(): number {
    return this.#baseIndex;
  }

  get lastIndex(): number {
    return this.#baseIndex + this.#entries.length;
  }

  entryAt(index: number): LogEntry | undefined {
    return index > this.#baseIndex ? this.#entries[index - this.#baseIndex - 1] : undefined;
  }

  /** Whether the log has, or had before compaction, this entry. */
  has(index: number, term: number): boolean {
    return index <= this.#baseIndex || this.entryAt(index)?.term === term;
  }

  /** Returns the last command entry in the log after `index`, if any. */
  lastCommandAfter(index: number): LogEntry | undefined {
    for (let at = this.lastIndex; at > index; at--) {
      const entry = this.entryAt(at);
      if (entry?.kind === 'command') return entry;
    }
    return undefined;
  }

  /** The last entry of the log that sets a membership. */
  findMembership(): Extract<Entry<unknown>, { kind: 'membership' }> | null {
    for (let at = this.#entries.length - 1; at >= 0; at--) {
      const entry = this.#entries[at];
      if (entry?.kind === 'membership') return entry as never;
    }
    return null;
  }
}
