/**
 * The replicated state machine interface, formats for snapshots, and a key-value machine. This module does no I/O
 * and does not depend on Raft.
 *
 * ```ts
 * import type { StateMachine } from 'raftwright/machine';
 *
 * export class Counter implements StateMachine<number, 'total', number, number> {
 *   #total = 0;
 *   apply(amount: number): number {
 *     this.#total += amount;
 *     return this.#total;
 *   }
 *   query(): number {
 *     return this.#total;
 *   }
 *   snapshot(): number {
 *     return this.#total;
 *   }
 *   restore(snapshot: number): void {
 *     this.#total = snapshot;
 *   }
 * }
 * ```
 */

export type { SnapshotFormat } from './encoded-snapshots.ts';
export { ExactNumber, type Json, type JsonObject } from './json.ts';
export { bytesFormat, jsonFormat } from './json-format.ts';
export {
  type KeyValueCommand,
  KeyValueMachine,
  type KeyValueQuery,
  type KeyValueResult,
  type KeyValueSnapshot,
} from './key-value.ts';
export { linesFormat } from './lines-format.ts';
export type {
  Assembler,
  HealableFiles,
  MachineFiles,
  ReceivingFiles,
  StateFile,
  StateFiles,
  StateMachine,
} from './machine.ts';
export type { MachineKit } from './machine-kit.ts';
export type { SessionCommand, SessionOwner } from './session-command.ts';
export type { SessionLimits } from './sessions.ts';
