/** Takes backups of a running node, without blocking its commands. */

import { basename, dirname, resolve } from 'node:path';
import { OpenParts, SnapshotAbortedError } from '../../machine/snapshot-parts.ts';
import type { Outcome } from '../../replica/index.ts';
import type { Host } from '../host.ts';
import type { AnyTextMachine } from '../machine/text-machine.ts';
import type { Operations } from '../node/operations.ts';
import type { TimeLimits } from '../node/time-limits.ts';
import { chunkBytes } from './backup-format.ts';
import { writeBackup } from './backup-writing.ts';

export interface BackupsOptions<Query> {
  readonly host: Host;
  readonly operations: Pick<Operations<Query>, 'submit'>;
  /** Returns null until the machine has applied the log with which the node started. */
  readonly localMachine: () => AnyTextMachine<Query> | null;
  readonly machineVersion: number;
  readonly cluster: string;
  /** The index of the last command that the machine has applied. */
  readonly appliedIndex: () => number;
}

class BackupStoppedError extends Error {}

export class Backups<Query> {
  readonly #options: BackupsOptions<Query>;
  readonly #running = new Set<Promise<unknown>>();
  #isStopped = false;

  constructor(options: BackupsOptions<Query>) {
    this.#options = options;
  }

  /**
   * Writes the state to a file. It includes everything that was completed before the call.
   *
   * @param limits the timeouts for the linearizable read that captures the state
   * @returns the outcome of that read. The file is written only if it is `done`
   * @throws Error when the file cannot be written
   */
  async write(path: string, limits: TimeLimits): Promise<Outcome<unknown>> {
    const writing = this.#write(resolve(path), limits);
    this.#running.add(writing);
    try {
      return await writing;
    } finally {
      this.#running.delete(writing);
    }
  }

  /**
   * Writes this node's own state, also after the node has stopped. No leader confirms that state, and it may be wrong, so
   * it must not replace a regular backup.
   *
   * @throws Error when the file exists or cannot be written, or the node has no state yet
   */
  async writeStale(path: string): Promise<void> {
    const { host, machineVersion, cluster, appliedIndex, localMachine } = this.#options;
    const file = resolve(path);
    const refusal = (reason: string) => new Error(`cannot write the backup ${file}: ${reason}`);
    if ((await host.namesIn(dirname(file))).includes(basename(file)))
      throw refusal('a stale backup replaces no file');
    const machine = localMachine();
    if (machine === null) throw refusal('this node has not replayed its log. Use another node');
    const header = { machineVersion, index: appliedIndex(), cluster };
    const parts = new OpenParts(snapshotOf(machine));
    await writeBackup(host, file, header, rechunk(parts)).finally(() => parts.return());
  }

  async #write(path: string, limits: TimeLimits): Promise<Outcome<unknown>> {
    const { host, operations, machineVersion, cluster, appliedIndex } = this.#options;
    for (;;) {
      let parts = new OpenParts([]);
      let index = 0;
      let isAnswered = false;
      // The read may be retried, and it may reach the machine after its timeout.
      const take = (taken: Iterable<Uint8Array>): void => {
        if (isAnswered) return void new OpenParts(taken).return();
        parts.return();
        parts = new OpenParts(taken);
        index = appliedIndex();
      };
      const request = { take, failure: null as { readonly error: unknown } | null };
      try {
        const outcome = await operations.submit({ kind: 'query', query: request }, limits);
        isAnswered = true;
        if (request.failure !== null) throw request.failure.error;
        if (outcome.kind !== 'done') return outcome;
        const header = { machineVersion, index: Math.max(index, outcome.index), cluster };
        await writeBackup(host, path, header, this.#whileRunning(parts));
        return outcome;
      } catch (error) {
        if (error instanceof BackupStoppedError) return { kind: 'refused', reason: 'stopped' };
        if (!(error instanceof SnapshotAbortedError)) throw error;
      } finally {
        parts.return();
      }
    }
  }

  *#whileRunning(parts: Iterable<Uint8Array>): Iterable<Uint8Array> {
    for (const chunk of rechunk(parts)) {
      if (this.#isStopped) throw new BackupStoppedError();
      yield chunk;
    }
  }

  /** Aborts all backups, and resolves when their files are closed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.allSettled(this.#running);
  }
}

/** @throws whatever the machine throws */
function snapshotOf(machine: AnyTextMachine<never>): Iterable<Uint8Array> {
  let parts: Iterable<Uint8Array> = [];
  const take = (taken: Iterable<Uint8Array>): void => {
    parts = taken;
  };
  const request = { take, failure: null as { readonly error: unknown } | null };
  machine.query(request);
  if (request.failure !== null) throw request.failure.error;
  return parts;
}

/** Splits large parts and merges small ones, to get chunks of roughly `chunkBytes`. */
function* rechunk(parts: Iterable<Uint8Array>): Iterable<Uint8Array> {
  let pending: Uint8Array[] = [];
  let bytes = 0;
  for (const part of parts) {
    for (let at = 0; at < part.length; at += chunkBytes) {
      const chunk = part.subarray(at, at + chunkBytes);
      pending.push(chunk);
      bytes += chunk.length;
      if (bytes < chunkBytes) continue;
      yield Buffer.concat(pending);
      pending = [];
      bytes = 0;
    }
  }
  yield Buffer.concat(pending);
}
