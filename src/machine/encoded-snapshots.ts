/** Wraps a state machine to serialize its snapshots, because log stores and transports handle only bytes. */

import type { Assembler, MachineFiles, StateMachine } from './machine.ts';
import { bufferingAssembler, OpenParts } from './snapshot-parts.ts';

/** Converts a machine's snapshots to bytes and back. */
export interface SnapshotFormat<Snapshot> {
  /** Serializes a snapshot, or any other value that this format is used for. */
  encode(snapshot: Snapshot): Uint8Array;
  /**
   * Like `encode`, but produces the bytes lazily, in chunks. Commands are applied between chunks, and must not affect
   * the later ones. If the node abandons the iterator, it calls `return`.
   */
  encodeParts?(snapshot: Snapshot): Iterable<Uint8Array>;
  /** @throws Error when the bytes are not what `encode` returned */
  decode(data: Uint8Array): Snapshot;
  /**
   * Like `decode`, but consumes the bytes in chunks, which may be split at any position.
   *
   * @param bytes the total size of all chunks
   */
  decodeParts?(bytes: number): Assembler<Uint8Array, Snapshot>;
  /**
   * Whether any snapshot chunk can be encoded and decoded alone, as with `bytesFormat`. If so,
   * the machine's `snapshotParts` and `restoreParts` are used.
   */
  readonly isDivisible?: boolean;
}

/**
 * Adds the members that a node uses instead of `encode` and `decode`. They are not enumerable, so that in a copy such as
 * `{ ...format, decode }`, they do not bypass the program's own function.
 */
export function withShortcuts<Snapshot>(
  format: SnapshotFormat<Snapshot>,
  shortcuts: Omit<SnapshotFormat<Snapshot>, 'encode' | 'decode'>,
): SnapshotFormat<Snapshot> {
  for (const [name, value] of Object.entries(shortcuts))
    Object.defineProperty(format, name, { value, writable: true, configurable: true });
  return format;
}

/** Wraps a machine so that its snapshots are bytes. Commands, queries and results do not change. */
export class EncodedSnapshots<Command, Query, Result, Snapshot>
  implements StateMachine<Command, Query, Result, Uint8Array>
{
  readonly #machine: StateMachine<Command, Query, Result, Snapshot>;
  readonly #format: SnapshotFormat<Snapshot>;
  readonly prepare?: (commands: readonly Command[]) => Promise<void> | null;
  readonly prepareQuery?: (query: Query) => Promise<void> | null;
  readonly files?: MachineFiles;

  constructor(
    machine: StateMachine<Command, Query, Result, Snapshot>,
    format: SnapshotFormat<Snapshot>,
  ) {
    this.#machine = machine;
    this.#format = format;
    const { prepare, prepareQuery, files } = machine;
    if (prepare !== undefined) this.prepare = prepare.bind(machine);
    if (prepareQuery !== undefined) this.prepareQuery = prepareQuery.bind(machine);
    if (files !== undefined) this.files = files;
  }

  apply(command: Command): Result {
    return this.#machine.apply(command);
  }

  query(query: Query): Result {
    return this.#machine.query(query);
  }

  snapshot(): Uint8Array {
    return this.#format.encode(this.#machine.snapshot());
  }

  snapshotParts(): Iterable<Uint8Array> {
    const format = this.#format;
    const parts = format.isDivisible === true ? this.#machine.snapshotParts?.() : undefined;
    if (parts !== undefined) return new OpenParts(encodeEach(parts, format));
    const snapshot = this.#machine.snapshot();
    return format.encodeParts?.(snapshot) ?? [format.encode(snapshot)];
  }

  restore(snapshot: Uint8Array): void {
    this.#machine.restore(this.#format.decode(snapshot));
  }

  restoreParts(bytes: number): Assembler<Uint8Array, void> {
    const format = this.#format;
    const restoring = format.isDivisible === true ? this.#machine.restoreParts?.(bytes) : undefined;
    if (restoring !== undefined) {
      return {
        add: (part) => restoring.add(format.decode(part)),
        finish: () => restoring.finish(),
      };
    }
    const decoding =
      format.decodeParts?.(bytes) ?? bufferingAssembler(bytes, (whole) => format.decode(whole));
    return {
      add: (part) => decoding.add(part),
      finish: () => this.#machine.restore(decoding.finish()),
    };
  }
}

function* encodeEach<Snapshot>(
  parts: Iterable<Snapshot>,
  format: SnapshotFormat<Snapshot>,
): Iterable<Uint8Array> {
  for (const part of parts) yield format.encode(part);
}
