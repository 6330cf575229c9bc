/** What the log stores of a Maelstrom node share: the logged commands, their owner, and the directory lock. */

import { type Batch, parseBatch } from '../machine/batches.ts';
import type { SessionCommand } from '../machine/session-command.ts';
import { parseSessionCommand } from '../machine/session-wire.ts';
import { StoreRefusal } from '../persistence/refusal.ts';
import { realClock } from '../replica/index.ts';

/** The command of a log entry: a batch of a workload's commands, with its session and sequence number. */
export type Logged<Command> = SessionCommand<Batch<Command>>;

/** The parts of a workload that the log store needs: its name and its command parser. */
export interface StoredWorkload<Command> {
  readonly name: string;
  readonly machine: { parseCommand(value: unknown): Command };
}

/** @throws TypeError when `value` is not the command of a log entry */
export function parseLogged<Command>(
  value: unknown,
  machine: StoredWorkload<Command>['machine'],
): Logged<Command> {
  return parseSessionCommand(value, (batch) =>
    parseBatch(batch, (command) => machine.parseCommand(command)),
  );
}

/**
 * Builds the cluster name from the node IDs and the state machine's name, so that a node rejects a log written for
 * another state machine. The machine's name is omitted for lin-kv, which was originally the only machine.
 */
export function clusterName(nodeIds: readonly string[], machine: string): string {
  const nodes = [...nodeIds].sort().join(' ');
  return machine === 'lin-kv' ? nodes : `${nodes}, machine ${machine}`;
}

const lockTimeoutMs = 3000;
const retryMs = 50;

/** Retries acquiring a directory lock, because a process that was just killed may still hold it. */
export async function withLockRetry<Lock>(acquire: () => Promise<Lock>): Promise<Lock> {
  const deadlineMs = realClock.now() + lockTimeoutMs;
  for (;;) {
    try {
      return await acquire();
    } catch (error) {
      const isRetryable = error instanceof StoreRefusal && error.problem === 'inUse';
      if (!isRetryable || realClock.now() > deadlineMs) throw error;
    }
    await new Promise<void>((resolve) => {
      realClock.after(retryMs, resolve);
    });
  }
}
