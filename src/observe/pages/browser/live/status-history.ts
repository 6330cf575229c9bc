/**
 * The state that the node page keeps between polls, in bounded memory: the node's latest status, its role changes from
 * before restarts, and the periods in which it did not respond.
 */

import type { LiveRoleChange, LiveStatus } from '../../live-status.ts';

const changesMax = 512;
const silencesMax = 64;

export interface UnresponsivePeriod {
  readonly fromMs: number;
  /** When the node responded again, or null if it is still unresponsive. */
  readonly toMs: number | null;
}

export class StatusHistory {
  #status: LiveStatus | null = null;
  /** The role changes of earlier incarnations, oldest first. */
  #earlierChanges: readonly LiveRoleChange[] = [];
  #silences: readonly UnresponsivePeriod[] = [];
  /** The node's clock minus the page's. */
  #clockOffsetMs = 0;

  get status(): LiveStatus | null {
    return this.#status;
  }

  get changes(): readonly LiveRoleChange[] {
    return [...this.#earlierChanges, ...(this.#status?.roleChanges ?? [])].slice(-changesMax);
  }

  get silences(): readonly UnresponsivePeriod[] {
    return this.#silences;
  }

  /** When the node stopped responding, by the node's clock; null while it is responding. */
  get silentSinceMs(): number | null {
    const last = this.#silences.at(-1);
    return last?.toMs === null ? last.fromMs : null;
  }

  /** Converts a time on the browser's clock to the estimated time on the node's clock. */
  nodeMs(pageMs: number): number {
    return pageMs + this.#clockOffsetMs;
  }

  recordResponse(status: LiveStatus, pageMs: number): void {
    const before = this.#status;
    if (before !== null && before.node !== status.node)
      this.#reset(); // a different node now uses this port
    else if (before !== null && before.startedMs !== status.startedMs) {
      this.#earlierChanges = this.changes;
    }
    this.#status = status;
    this.#clockOffsetMs = status.nowMs - pageMs;
    const last = this.#silences.at(-1);
    if (last?.toMs === null) {
      this.#silences = [...this.#silences.slice(0, -1), { ...last, toMs: status.nowMs }];
    }
  }

  recordNoResponse(): void {
    if (this.#status === null || this.silentSinceMs !== null) return;
    const silence: UnresponsivePeriod = { fromMs: this.#status.nowMs, toMs: null };
    this.#silences = [...this.#silences, silence].slice(-silencesMax);
  }

  #reset(): void {
    this.#earlierChanges = [];
    this.#silences = [];
  }
}
