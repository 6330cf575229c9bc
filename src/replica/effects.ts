/** Executes the core's effects, and completes the requests that wait for them. */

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
import { Applier, reasonOf } from './applier.ts';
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
  readonly #owner: EffectsHost<Command, Result>;
  readonly #applier: Applier<SessionCommand<Command>, Query, SessionResult<Result>>;
  readonly #coreRequests = new CoreRequests<Query, Result>();
  readonly #controls = new Controls();
  readonly #ownSpeed = new ApplySpeed();
  /** The first storage write error. It is kept as the halt's cause, because the core receives only its message. */
  #storeFailure: Error | undefined;
  /** The size of the entries that were passed to the applier and are not applied yet. */
  applyingBytes = 0;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    owner: EffectsHost<Command, Result>,
  ) {
    this.#options = options;
    this.#owner = owner;
    this.#applier = new Applier(options, (error) => owner.halt(reasonOf(error), error));
  }

  get machineLoad(): MachineLoad {
    return { delayMs: this.#applier.delayMs, ownBytesPerMs: this.#ownSpeed.bytesPerMs };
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
        return this.#owner.onLeader(effect.leader);
      case 'drop':
        return this.#options.observer?.onDropped?.(effect.message, effect.from, effect.reason);
      case 'halt':
        return this.#owner.halt(effect.reason, this.#storeFailure);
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
        return this.#owner.step({ kind: 'storageFailed', reason: messageOf(failure) });
      if (this.#owner.isStopped()) return;
      for (const message of effect.messages) this.send(message);
      if (effect.snapshotChunk !== null) this.#skipKnownFiles();
      this.#owner.step({ kind: 'persisted', token: effect.token });
    });
  }

  #skipKnownFiles(): void {
    const { store } = this.#options;
    const known = store instanceof StoreWithFiles ? store.known : null;
    if (known !== null) this.#owner.step({ kind: 'snapshotKnown', ...known });
  }

  #takeSnapshot(snapshot: SnapshotMeta): void {
    this.#applier.takeSnapshot(snapshot, (failure) => {
      const kind = failure === null ? 'snapshotTaken' : 'snapshotFailed';
      this.#owner.step({ kind, index: snapshot.index });
    });
  }

  #restore(snapshot: SnapshotMeta): void {
    this.#applier.restore(snapshot, (isRestored) => {
      if (isRestored) this.#owner.step({ kind: 'applied', index: snapshot.index });
      else this.#owner.halt(`snapshot at index ${snapshot.index} not found in the log store`);
    });
  }

  #readSnapshot(effect: Extract<Effect<SessionCommand<Command>>, { kind: 'readSnapshot' }>): void {
    const { peer, snapshotIndex, offset, maxBytes } = effect;
    this.#options.store.readSnapshot(snapshotIndex, offset, maxBytes, (part) => {
      if (part === null) this.#owner.step({ kind: 'snapshotLost', peer, snapshotIndex });
      else
        this.#owner.step({ kind: 'snapshotRead', peer, chunk: { snapshotIndex, offset, ...part } });
    });
  }

  #apply(effect: Extract<Effect<SessionCommand<Command>>, { kind: 'apply' }>): void {
    const { entries, requestIds } = effect;
    const firstIndex = entries[0]?.index ?? 0;
    let bytes = 0;
    for (const entry of entries) bytes += entry.bytes;
    this.applyingBytes += bytes;
    this.#owner.onApplying(entries);
    this.#applier.apply(
      entries,
      (entry, result, tookMs) => {
        if (this.#owner.isOwn(entry.command)) this.#ownSpeed.note(entry.bytes, tookMs);
        const request = this.#coreRequests.take(requestIds[entry.index - firstIndex] ?? null);
        if (request === null) this.#owner.onResult(entry, result);
        else request.answer({ kind: 'done', result, index: entry.index });
      },
      () => {
        this.applyingBytes -= bytes;
        for (const requestId of requestIds) this.#controls.settle(requestId, { kind: 'done' });
        const last = entries.at(-1);
        if (last !== undefined) this.#owner.step({ kind: 'applied', index: last.index });
      },
    );
  }

  /** Answers a query. The machine has already applied everything up to `index`. */
  #answerQuery(requestId: RequestId, index: LogIndex): void {
    const request = this.#coreRequests.take(requestId);
    if (request === null || !('query' in request)) return;
    this.#applier.query(request.query, (result, tookMs) => {
      // Include queries in the throughput estimate only with load shedding, where they count towards the in-flight
      // limit.
      if (this.#options.shedsLoad) this.#ownSpeed.note(0, tookMs);
      request.answer({ kind: 'done', result, index });
    });
  }

  #handleRejection(requestId: RequestId, refusal: Refusal): void {
    const request = this.#coreRequests.take(requestId);
    if (request === null) return this.#controls.settle(requestId, { kind: 'refused', refusal });
    request.answer(outcomeOf(refusal));
  }

  read(query: Query, answer: OutcomeCallback<Result>): void {
    const { readConsistency: consistency = 'linearizable' } = this.#options;
    const requestId = this.#coreRequests.open({ answer, query });
    this.#owner.step({ kind: 'read', requestId, consistency });
  }

  propose(command: SessionCommand<Command>, bytes: number, answer: OutcomeCallback<Result>): void {
    const { beforeAppend } = this.#options;
    if (!beforeAppend || command.kind !== 'command') return this.#propose(command, bytes, answer);
    const final = beforeAppend(command.command);
    if (final === null) return answer({ kind: 'refused', reason: 'notLeader' });
    this.#propose(
      final === command.command ? command : { ...command, command: final },
      bytes,
      answer,
    );
  }

  #propose(command: SessionCommand<Command>, bytes: number, answer: OutcomeCallback<Result>): void {
    const requestId = this.#coreRequests.open({ answer });
    const input = { kind: 'propose', requestId, command, bytes: sessionBytes + bytes } as const;
    if (!this.#options.gather || command.kind !== 'command') return this.#owner.step(input);
    this.#options.gather(command.command, () => this.#owner.step(input));
  }

  control(
    input: (requestId: RequestId) => Input<SessionCommand<Command>>,
  ): Promise<ControlOutcome> {
    if (this.#owner.isStopped()) return Promise.resolve({ kind: 'stopped' });
    return this.#controls.open((requestId) => this.#owner.step(input(requestId)));
  }

  stop(): void {
    this.#controls.stop();
    this.#applier.stop();
  }
}
