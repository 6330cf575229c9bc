import type { MachineFiles } from '../../../machine/machine.ts';

/** What the state machine needs of the place where its keys are. */
export interface KeyStorage {
  readonly files?: MachineFiles;
  /** Called before commands are applied. Returns a promise if they must wait. */
  prepare(): Promise<void> | null;
  /** Called between two steps of work that writes. Returns a promise if the next one must wait. */
  pause(): Promise<void> | null;
}
