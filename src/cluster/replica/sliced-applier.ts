/**
 * An applier for state machines that may be slow, or wait for a disk. It calls their `prepare` methods, yields to the
 * event loop after each time slice to keep heartbeats on time, and measures their load.
 */

import { isNativePromise } from '../../common/realm.ts';
import type { SteppingMachine } from '../../machine/machine.ts';
import type { CommandEntry, Entry, LogIndex, SnapshotMeta } from '../../raft/index.ts';
import {
  type Applier,
  type ApplierOptions,
  DirectApplier,
  type OnResult,
} from '../../replica/applier.ts';
import { WorkQueue } from '../../replica/work-queue.ts';
import { ApplyMeter } from './overload/apply-meter.ts';
import { ApplySpeed } from './overload/apply-speed.ts';
import type { MachineLoad } from './overload/in-flight-limit.ts';

/** Limits on the entries passed to one `prepare` call, so that the data preloaded for them fits in memory. */
const maxBatchEntries = 50;
const maxBatchBytes = 256 * 1024;

/** `ClusterReplicaOptions` documents the hooks. */
export interface SlicedApplierOptions<Command, Query, Result>
  extends ApplierOptions<Command, Query, Result> {
  readonly machine: SteppingMachine<Command, Query, Result, Uint8Array>;
  readonly beforeApply?: (index: LogIndex) => void;
  readonly wantsSnapshot?: (index: LogIndex) => boolean;
  readonly shedsLoad?: boolean;
  /** Whether a command comes from this node's clients. */
  readonly isOwn?: (command: Command) => boolean;
  /** Called with the entries of each `apply`, before they are queued. */
  readonly onCommitted?: (entries: readonly Entry<Command>[]) => void;
  /** Called after the `done` of `apply` and `restore`. */
  readonly onAdvanced?: () => void;
}

export class SlicedApplier<Command, Query, Result> implements Applier<Command, Query, Result> {
  readonly #queue: WorkQueue;
  /** Takes and restores the snapshots. */
  readonly #direct: DirectApplier<Command, Query, Result>;
  readonly #options: SlicedApplierOptions<Command, Query, Result>;
  readonly #meter: ApplyMeter;
  readonly #ownSpeed = new ApplySpeed();
  /** The size of the entries that were passed to `apply` and are not applied yet. */
  applyingBytes = 0;

  constructor(
    options: SlicedApplierOptions<Command, Query, Result>,
    onFailure: (error: unknown) => void,
  ) {
    this.#queue = new WorkQueue(onFailure);
    this.#direct = new DirectApplier(options, this.#queue);
    this.#options = options;
    this.#meter = new ApplyMeter(options.clock);
  }

  get machineLoad(): MachineLoad {
    return { delayMs: this.#meter.delayMs, ownBytesPerMs: this.#ownSpeed.bytesPerMs };
  }

  apply(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    this.#options.onCommitted?.(entries);
    const parts = this.#options.machine.prepare === undefined ? [entries] : batchesOf(entries);
    const last = parts.pop() ?? [];
    let bytes = 0;
    for (const entry of entries) bytes += entry.bytes;
    this.applyingBytes += bytes;
    this.#meter.recordQueued();
    for (const part of parts) this.#applyPrepared(part, onResult, () => {});
    this.#applyPrepared(last, onResult, () => {
      this.#meter.recordFinished();
      this.applyingBytes -= bytes;
      done();
      this.#options.onAdvanced?.();
    });
  }

  /** Like `WorkQueue.run`, but first yields to the event loop if the state machine has used up its time slice. */
  #runInSlice(action: () => void): void {
    this.#queue.run(() => {
      if (!this.#meter.mustYield) return action();
      this.#meter.recordYield();
      const resume = this.#queue.pause();
      this.#options.clock.after(0, () => resume(action));
    });
  }

  #applyPrepared(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    this.#runInSlice(() => {
      const preparing = this.#prepare(entries);
      if (preparing === null) return this.#applyNow(entries, onResult, done);
      this.#queue.continueAfter(preparing, () => this.#applyNow(entries, onResult, done));
    });
  }

  #prepare(entries: readonly Entry<Command>[]): Promise<void> | null {
    if (this.#options.machine.prepare === undefined) return null;
    const commands: Command[] = [];
    for (const entry of entries) if (entry.kind === 'command') commands.push(entry.command);
    return this.#options.machine.prepare(commands);
  }

  #applyNow(
    entries: readonly Entry<Command>[],
    onResult: OnResult<Command, Result>,
    done: () => void,
  ): void {
    const { machine, clock, observer, beforeApply } = this.#options;
    const startMs = observer?.onApplied === undefined ? 0 : clock.now();
    const end = (applied: number): void => {
      observer?.onApplied?.(applied, clock.now() - startMs);
      if (applied === entries.length) done();
      else this.#applyPrepared(entries.slice(applied), onResult, done);
    };
    this.#meter.recordIdle();
    for (let position = 0; position < entries.length; position++) {
      const entry = entries[position];
      if (entry?.kind !== 'command') continue;
      beforeApply?.(entry.index);
      const result =
        machine.applyInSteps === undefined
          ? machine.apply(entry.command)
          : machine.applyInSteps(entry.command);
      if (isNativePromise(result)) {
        return this.#queue.continueAfter(result, (resolved) => {
          this.#meter.recordIdle();
          this.#recordResult(entry);
          onResult(entry, resolved);
          end(position + 1);
        });
      }
      this.#meter.recordWork();
      this.#recordResult(entry);
      onResult(entry, result);
      if (this.#meter.mustYield) return end(position + 1);
    }
    end(entries.length);
  }

  #recordResult({ command, bytes }: CommandEntry<Command>): void {
    const tookMs = this.#meter.recordResult();
    if (this.#options.isOwn?.(command)) this.#ownSpeed.record(bytes, tookMs);
  }

  query(query: Query, done: (result: Result) => void): void {
    const runQuery = (): void => {
      this.#meter.recordIdle();
      const result = this.#options.machine.query(query);
      this.#meter.recordWork();
      const tookMs = this.#meter.recordResult();
      this.#meter.recordFinished();
      // With load shedding, queries count towards the limit on in-flight requests, and so towards the throughput.
      if (this.#options.shedsLoad) this.#ownSpeed.record(0, tookMs);
      done(result);
    };
    this.#meter.recordQueued();
    this.#runInSlice(() => {
      const preparing = this.#options.machine.prepareQuery?.(query) ?? null;
      if (preparing === null) return runQuery();
      this.#queue.continueAfter(preparing, runQuery);
    });
  }

  takeSnapshot(meta: SnapshotMeta, done: (failure: Error | null) => void): void {
    this.#queue.run(() => {
      if (this.#options.wantsSnapshot?.(meta.index) ?? true) this.#direct.takeSnapshot(meta, done);
      else done(new Error('the snapshot was declined by wantsSnapshot'));
    });
  }

  restore(meta: SnapshotMeta, done: (isRestored: boolean) => void): void {
    this.#direct.restore(meta, (isRestored) => {
      done(isRestored);
      this.#options.onAdvanced?.();
    });
  }

  stop(): void {
    this.#direct.stop();
  }
}

/** Splits entries into batches for `prepare`. */
export function batchesOf<Command>(entries: readonly Entry<Command>[]): Entry<Command>[][] {
  const parts: Entry<Command>[][] = [];
  let bytes = 0;
  for (const entry of entries) {
    const part = parts.at(-1);
    if (part === undefined || part.length === maxBatchEntries || bytes >= maxBatchBytes) {
      parts.push([entry]);
      bytes = 0;
    } else part.push(entry);
    bytes += entry.bytes;
  }
  return parts;
}
