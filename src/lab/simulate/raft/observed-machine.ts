/**
 * Wraps a state machine to report each command that it applies. Commands are numbered by a counter that is saved in
 * snapshots, so that different nodes can be compared command by command.
 */

import type { StateMachine } from '../../../machine/machine.ts';
import { snapshotPartsAfter } from '../../../machine/snapshot-parts.ts';

/** Called for each applied command. `ordinal` is its position among all applied commands, starting at 1. */
export type OnApplied = (ordinal: number, command: unknown, result: unknown) => void;

const headerBytes = 8;

export class ObservedMachine<Command, Query, Result>
  implements StateMachine<Command, Query, Result, Uint8Array>
{
  readonly #machine: StateMachine<Command, Query, Result, Uint8Array>;
  readonly #onApplied: OnApplied;
  #ordinal = 0;

  constructor(machine: StateMachine<Command, Query, Result, Uint8Array>, onApplied: OnApplied) {
    this.#machine = machine;
    this.#onApplied = onApplied;
  }

  apply(command: Command): Result {
    const result = this.#machine.apply(command);
    this.#onApplied(++this.#ordinal, command, result);
    return result;
  }

  query(query: Query): Result {
    return this.#machine.query(query);
  }

  snapshot(): Uint8Array {
    return Buffer.concat([this.#header(), this.#machine.snapshot()]);
  }

  snapshotParts(): Iterable<Uint8Array> {
    return snapshotPartsAfter(this.#header(), this.#machine);
  }

  #header(): Uint8Array {
    const header = Buffer.alloc(headerBytes);
    header.writeDoubleBE(this.#ordinal);
    return header;
  }

  restore(snapshot: Uint8Array): void {
    const { buffer, byteOffset, byteLength } = snapshot;
    this.#ordinal = new DataView(buffer, byteOffset, byteLength).getFloat64(0);
    this.#machine.restore(snapshot.slice(headerBytes));
  }
}
