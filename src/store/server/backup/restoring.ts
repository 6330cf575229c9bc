/** Types and options shared by the steps of a restore. */

import type { EngineOptions } from '../../../lsm/index.ts';
import type { MachineFiles } from '../../../machine/machine.ts';
import type { AccessState } from '../../mvcc/access.ts';
import type { Lease } from '../../mvcc/leases.ts';
import type { StoreMachine } from '../machine/store-machine.ts';

/**
 * Called frequently with the progress of the current step. The unit of `done` and `total` depends on the step. Throwing
 * aborts the operation, which then removes its partial output.
 */
export type OnProgress = (step: string, done: number, total: number) => void;

/** A state whose keys are in the engine of the new directory. */
export interface RestoredState {
  /** A new machine that has only the keyspace, without leases. */
  readonly machine: StoreMachine;
  readonly files: MachineFiles & { close(): Promise<void> };
  /** The leases can be read once. */
  readonly leases: Iterable<Pick<Lease, 'id' | 'ttl'>>;
  readonly access: AccessState;
  /** See `Backup`. */
  readonly wasEnabledInStore?: boolean;
  readonly keyCount: number;
  /** Identifies the source of the state, the same on every machine. */
  readonly source: string;
}

/** The engine of a restore reads nothing twice, so its cache is small. */
export const engineOptions: Pick<EngineOptions, 'cacheBytes' | 'memtableBytes'> = {
  cacheBytes: 4 * 2 ** 20,
  memtableBytes: 8 * 2 ** 20,
};
