import type { SnapshotFormat } from './encoded-snapshots.ts';
import type { StateMachine } from './machine.ts';

/** Bundles what is needed to replicate a state machine: a factory, parsers, and a snapshot format. */
export interface MachineKit<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot> = StateMachine<
    Command,
    Query,
    Result,
    Snapshot
  >,
> {
  /** Creates a machine in its initial state. */
  create(): Machine;
  /** @throws TypeError when `value`, from a message or a file, is not a command */
  parseCommand(value: unknown): Command;
  /** @throws TypeError when `value` is not a result of a command */
  parseResult(value: unknown): Result;
  /** The approximate size of a result in memory, in bytes. */
  sizeOfResult(result: Result): number;
  readonly snapshots: SnapshotFormat<Snapshot>;
}
