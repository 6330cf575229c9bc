/** Process warnings, for problems that must be visible even if the application has no observer. */

import { escapeControls } from '../common/escape-controls.ts';

/** The `code` of a process warning. docs/library/monitoring.md lists them. */
export type WarningCode =
  | 'RAFTWRIGHT_STATE_WRONG'
  | 'RAFTWRIGHT_STATES_DIFFER'
  | 'RAFTWRIGHT_COMPARISON_SKIPPED'
  | 'RAFTWRIGHT_SNAPSHOT_FAILED'
  | 'RAFTWRIGHT_SNAPSHOT_SLOW'
  | 'RAFTWRIGHT_SNAPSHOT_REFUSED'
  | 'RAFTWRIGHT_MACHINE_RESET'
  | 'RAFTWRIGHT_FOREIGN_CLUSTER'
  | 'RAFTWRIGHT_RECOVERED'
  | 'RAFTWRIGHT_BACKUP_IGNORED';

/** Warnings are truncated to this length, because they may quote client-chosen keys from the state. */
const maxMessageLength = 2000;

/** Emits a process warning when a problem begins, and keeps its message for `explain()` until it ends. */
export class Warnings {
  readonly #active = new Map<WarningCode, string>();
  readonly #emit: (code: WarningCode, message: string) => void;

  constructor(emit: (code: WarningCode, message: string) => void) {
    this.#emit = emit;
  }

  get messages(): string[] {
    return [...this.#active.values()];
  }

  raise(code: WarningCode, message: string): void {
    const line = escapeControls(message.slice(0, maxMessageLength));
    if (!this.#active.has(code)) this.#emit(code, line);
    this.#active.set(code, line);
  }

  clear(code: WarningCode): void {
    this.#active.delete(code);
  }
}
