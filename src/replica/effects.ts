/** Executes the core's effects, and completes the requests that are waiting for them. */

import { messageOf } from '../common/message-of.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type {
  CommandEntry,
  Effect,
  Entry,
  Input,
  LogIndex,
  NodeId,
  PersistEffect,
  Refusal,
  RequestId,
  SnapshotMeta,
} from '../raft/index.ts';
import { Applier, haltReasonOf } from './applier.ts';
import { type ControlOutcome, Controls } from './controls.ts';
import { CoreRequests, type OutcomeCallback, outcomeOf } from './core-requests.ts';
import { StoreWithFiles } from './log-store-with-files.ts';
import type { MachineLoad } from './observer.ts';
import { ApplySpeed } from './overload/apply-speed.ts';
import { type ReplicaMessage, type ReplicaOptions, sessionBytes } from './replica-options.ts';

/** The callbacks through which `Effects` accesses its replica. */
interface EffectsHost<Command, Result> {
  step(input: Input<SessionCommand<Command>>): void;
  halt(reason: string, cause?: unknown): void;
  isStopped(): boolean;
  /** Whether a command comes from this node's clients. */
  isOwn(command: SessionCommand<Command>): boolean;
  onLeader(leader: NodeId | null): void;
  onApplying(entries: readonly Entry<SessionCommand<Command>>[]): void;
  /** Receives the results of applied commands for which no local proposal is waiting. */
  onResult(entry: CommandEntry<SessionCommand<Command>>, result: SessionResult<Result>): void;
}

export class Effects<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #host: EffectsHost<Command, Result>;
  readonly #applier: Applier<SessionCommand<Command>, Query, SessionResult<Result>>;
  readonly #coreRequests = new CoreRequests<Query, Result>();
  readonly #controls = new Controls();
  readonly #localApplySpeed = new ApplySpeed();
  /** The first storage write error. It is kept as the halt's cause, because the core receives only its message. */
  #storeFailure: Error | undefined;
  /** The size of the entries that were passed to the applier and are not applied yet. */
  applyingBytes = 0;

  constructor(options: ReplicaOptions<Command, Query, Result>, host: EffectsHost<Command, Result>) {
    this.#options = options;
    this.#host = host;
    this.#applier = new Applier(options, (error) => host.halt(haltReasonOf(error), error));
  }

  get machineLoad(): MachineLoad {
    return { delayMs: this.#applier.delayMs, ownBytesPerMs: this.#localApplySpeed.bytesPerMs };
  }

  execute(effect: Effect<SessionCommand<Command>>): void {
    switch (effect.kind) {
      case 'send':
        return this.send(effect.message);
      case 'persist':
        return this.#persist(effect);
      case 'apply':
        return this.#apply(effect);
      case 'readReady':
        return this.#answerQuery(effect.requestId, effect.index);
      case 'takeSnapshot':
        return this.#takeSnapshot(effect.snapshot);
      case 'restore':
        return this.#restore(effect.snapshot);
      case 'readSnapshot':
        return this.#readSnapshot(effect);
      case 'compact':
        return this.#options.store.compact(effect.index);
      case 'transferred':
        return this.#controls.settle(effect.requestId, { kind: 'done' });
      case 'refuse':
        return this.#handleRejection(effect.requestId, effect.refusal);
      case 'roleChange':
        this.#options.observer?.onRoleChange?.(effect);
        return this.#host.onLeader(effect.leader);
      case 'drop':
        return this.#options.observer?.onDropped?.(effect.message, effect.from, effect.reason);
      case 'halt':
        return this.#host.halt(effect.reason, this.#storeFailure);
    }
  }

  send(message: ReplicaMessage<Command, Result>): void {
    this.#options.observer?.onSent?.(message);
    this.#options.transport.send(message);
  }

  #persist(effect: PersistEffect<SessionCommand<Command>>): void {
    this.#options.store.write(effect, (failure) => {
      this.#storeFailure ??= failure ?? undefined;
      if (failure !== null)
        return this.#host.step({ kind: 'storageFailed', reason: messageOf(failure) });
      if (this.#host.isStopped()) return;
      for (const message of effect.messages) this.send(message);
      if (effect.snapshotChunk !== null) this.#skipKnownFiles();
      this.#host.step({ kind: 'persisted', token: effect.token });
    });
  }

  #skipKnownFiles(): void {
    const { store } = this.#options;
    const known = store instanceof StoreWithFiles ? store.known : null;
    if (known !== null) this.#host.step({ kind: 'snapshotKnown', ...known });
  }

  #takeSnapshot(snapshot: SnapshotMeta): void {
    this.#applier.takeSnapshot(snapshot, (failure) => {
      const kind = failure === null ? 'snapshotTaken' : 'snapshotFailed';
      this.#host.step({ kind, index: snapshot.index });
    });
  }

  #restore(snapshot: SnapshotMeta): void {
    this.#applier.restore(snapshot, (isRestored) => {
      if (isRestored) this.#host.step({ kind: 'applied', index: snapshot.index });
      else this.#host.halt(`snapshot at index ${snapshot.index} not found in the log store`);
    });
  }

  #readSnapshot(effect: Extract<Effect<SessionCommand<Command>>, { kind: 'readSnapshot' }>): void {
    const { peer, snapshotIndex, offset, maxBytes } = effect;
    this.#options.store.readSnapshot(snapshotIndex, offset, maxBytes, (part) => {
      if (part === null) this.#host.step({ kind: 'snapshotLost', peer, snapshotIndex });
      else
        this.#host.step({ kind: 'snapshotRead', peer, chunk: { snapshotIndex, offset, ...part } });
    });
  }

  #apply(effect: Extract<Effect<SessionCommand<Command>>, { kind: 'apply' }>): void {
    const { entries, requestIds } = effect;
    const firstIndex = entries[0]?.index ?? 0;
    let bytes = 0;
    for (const entry of entries) bytes += entry.bytes;
    this.applyingBytes += bytes;
    this.#host.onApplying(entries);
    this.#applier.apply(
      entries,
      (entry, result, tookMs) => {
        if (this.#host.isOwn(entry.command)) this.#localApplySpeed.record(entry.bytes, tookMs);
        const request = this.#coreRequests.take(requestIds[entry.index - firstIndex] ?? null);
        if (request === null) this.#host.onResult(entry, result);
        else request.onOutcome({ kind: 'done', result, index: entry.index });
      },
      () => {
        this.applyingBytes -= bytes;
        for (const requestId of requestIds) this.#controls.settle(requestId, { kind: 'done' });
        const last = entries.at(-1);
        if (last !== undefined) this.#host.step({ kind: 'applied', index: last.index });
      },
    );
  }

  /** Answers a query. The machine has already applied everything up to `index`. */
  #answerQuery(requestId: RequestId, index: LogIndex): void {
    const request = this.#coreRequests.take(requestId);
    if (request === null || !('query' in request)) return;
    this.#applier.query(request.query, (result, tookMs) => {
      // Include queries in the throughput estimate only if load shedding is enabled, because they then count towards
      // its limit on in-flight requests.
      if (this.#options.shedsLoad) this.#localApplySpeed.record(0, tookMs);
      request.onOutcome({ kind: 'done', result, index });
    });
  }

  #handleRejection(requestId: RequestId, refusal: Refusal): void {
    const request = this.#coreRequests.take(requestId);
    if (request === null) return this.#controls.settle(requestId, { kind: 'refused', refusal });
    request.onOutcome(outcomeOf(refusal));
  }

  read(query: Query, onOutcome: OutcomeCallback<Result>): void {
    const { readConsistency: consistency = 'linearizable' } = this.#options;
    const requestId = this.#coreRequests.open({ onOutcome, query });
    this.#host.step({ kind: 'read', requestId, consistency });
  }

  propose(
    command: SessionCommand<Command>,
    bytes: number,
    onOutcome: OutcomeCallback<Result>,
  ): void {
    const { beforeAppend } = this.#options;
    if (!beforeAppend || command.kind !== 'command')
      return this.#propose(command, bytes, onOutcome);
    const final = beforeAppend(command.command);
    if (final === null) return onOutcome({ kind: 'refused', reason: 'notLeader' });
    this.#propose(
      final === command.command ? command : { ...command, command: final },
      bytes,
      onOutcome,
    );
  }

  #propose(
    command: SessionCommand<Command>,
    bytes: number,
    onOutcome: OutcomeCallback<Result>,
  ): void {
    const requestId = this.#coreRequests.open({ onOutcome });
    const input = { kind: 'propose', requestId, command, bytes: sessionBytes + bytes } as const;
    if (!this.#options.gather || command.kind !== 'command') return this.#host.step(input);
    this.#options.gather(command.command, () => this.#host.step(input));
  }

  control(
    input: (requestId: RequestId) => Input<SessionCommand<Command>>,
  ): Promise<ControlOutcome> {
    if (this.#host.isStopped()) return Promise.resolve({ kind: 'stopped' });
    return this.#controls.open((requestId) => this.#host.step(input(requestId)));
  }

  stop(): void {
    this.#controls.stop();
    this.#applier.stop();
  }
}
