/**
 * The state machine of a scenario, which records every command. Its snapshot is the comma-separated list of commands.
 * If the script sets the snapshot size, the snapshot is instead a reference to that list, padded to the size.
 */

import type { Entry } from '../../../raft/index.ts';
import type { Command } from './notation.ts';
import { ensure } from './script-error.ts';

/** The index and commands that a state machine restored from a snapshot. The index is 0 if there was no snapshot. */
export interface RestoredSnapshot {
  readonly index: number;
  readonly commands: readonly Command[];
}

export function commandsIn(entries: readonly Entry<Command>[]): Command[] {
  return entries.flatMap((entry) => (entry.kind === 'command' ? [entry.command] : []));
}

export function encodeCommands(commands: readonly Command[]): Uint8Array {
  return new TextEncoder().encode(commands.join(','));
}

/**
 * Encodes and decodes snapshots. If a script sets a snapshot's size, the snapshot holds only an ID, and this class
 * stores the commands under that ID.
 */
export class SnapshotContents {
  readonly #contents: (readonly Command[])[] = [];

  /** Encodes commands as a snapshot. `bytes` sets the snapshot's size; with null, the commands determine the size. */
  encode(commands: readonly Command[], bytes: number | null): Uint8Array {
    if (bytes === null) return encodeCommands(commands);
    const name = `@${this.#contents.push(commands)}`;
    return new TextEncoder().encode(name.padEnd(bytes, '.'));
  }

  decode(data: Uint8Array | undefined): readonly Command[] {
    const text = new TextDecoder().decode(data);
    const [, number] = /^@(\d+)\.*$/.exec(text) ?? [];
    if (number !== undefined) return this.#contents[Number(number) - 1] ?? [];
    return text === '' ? [] : text.split(',');
  }
}

export class StateMachine {
  readonly #contents: SnapshotContents;
  /** The size of the next snapshot, if the script sets it. */
  snapshotBytes: number | null = null;
  restored: RestoredSnapshot = { index: 0, commands: [] };
  /** The entries applied since the snapshot was restored. */
  readonly applied: Entry<Command>[] = [];

  constructor(contents: SnapshotContents) {
    this.#contents = contents;
  }

  get commands(): readonly Command[] {
    return [...this.restored.commands, ...commandsIn(this.applied)];
  }

  apply(entries: readonly Entry<Command>[]): void {
    for (const entry of entries) {
      const next = (this.applied.at(-1)?.index ?? this.restored.index) + 1;
      ensure(
        entry.index === next,
        `the core applies entry ${entry.index}, but the next index to apply is ${next}`,
      );
      this.applied.push(entry);
    }
  }

  snapshot(): Uint8Array {
    const bytes = this.snapshotBytes;
    this.snapshotBytes = null;
    return this.#contents.encode(this.commands, bytes);
  }

  /** Resets the state to a snapshot, or to the empty state. */
  restore(snapshot: { readonly index: number; readonly data: Uint8Array } | null): void {
    this.restored = {
      index: snapshot?.index ?? 0,
      commands: this.#contents.decode(snapshot?.data),
    };
    this.applied.length = 0;
  }
}
