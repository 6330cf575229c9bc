import type { MachineFiles } from '../../../machine/machine.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';

/** The hooks that the state machine needs when its keys are on disk. */
export interface KeyStorage {
  readonly files?: MachineFiles;
  prepare(keyspace: Keyspace, commands: readonly Uint8Array[]): Promise<void> | null;
  /** The commands read too much to be prepared together. So each write must be prepared by itself. */
  readonly isUnprepared: boolean;
  /** Called before each command, and before each step of a long one. */
  enter(): void;
  /** Called after each command. */
  leave(): void;
  /** Begins a command that must be applied in steps. Returns false for all other commands. */
  beginLong(keyspace: Keyspace, command: Uint8Array): boolean;
  /** Called between two steps. */
  pause(): Promise<void> | null;
}
