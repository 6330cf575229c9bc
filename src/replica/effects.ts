/** Executes the core's effects, and completes the requests that are waiting for them. */

import { messageOf } from '../common/message-of.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import type {
  Effect,
  LogIndex,
  PersistEffect,
  Refusal,
  RequestId,
  SnapshotMeta,
} from '../raft/index.ts';
import { Applier, haltReasonOf } from './applier.ts';
import { ApplyLag } from './apply-lag.ts';
import type { Controls } from './controls.ts';
import { type CoreRequests, outcomeOf } from './core-requests.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Driver } from './driver.ts';
import { StoreWithFiles } from './log-store-with-files.ts';
import type { MachineLoad } from './observer.ts';
import { ApplySpeed } from './overload/apply-speed.ts';
import type { PeerLinks } from './peer-links.ts';
import type { ReplicaOptions } from './replica-options.ts';

export class Effects<Command, Query, Result> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  readonly #driver: Driver<Command>;
  readonly #links: PeerLinks<Command, Result>;
  readonly #coreRequests: CoreRequests<Command, Query, Result>;
  readonly #controls: Controls<Command>;
  readonly #dispatcher: Dispatcher<Command, Query, Result>;
  readonly #applier: Applier<SessionCommand<Command>, Query, SessionResult<Result>>;
  readonly #applyLag: ApplyLag;
  readonly #localApplySpeed = new ApplySpeed();
  /** The first storage write error. It is kept as the halt's cause, because the core receives only its message. */
  #storeFailure: Error | undefined;
  /** The size of the entries that were passed to the applier and are not applied yet. */
  applyingBytes = 0;

  constructor(
    options: ReplicaOptions<Command, Query, Result>,
    driver: Driver<Command>,
    links: PeerLinks<Command, Result>,
    coreRequests: CoreRequests<Command, Query, Result>,
    controls: Controls<Command>,
    dispatcher: Dispatcher<Command, Query, Result>,
  ) {
    this.#options = options;
    this.#driver = driver;
    this.#links = links;
    this.#coreRequests = coreRequests;
    this.#controls = controls;
    this.#dispatcher = dispatcher;
    this.#applier = new Applier(options, (error) => driver.halt(haltReasonOf(error), error));
    this.#applyLag = new ApplyLag(options.clock);
  }

  get machineLoad(): MachineLoad {
    return { delayMs: this.#applier.delayMs, ownBytesPerMs: this.#localApplySpeed.bytesPerMs };
  }

  execute(effect: Effect<SessionCommand<Command>>): void {
    switch (effect.kind) {
      case 'send':
        return this.#links.send(effect.message);
      case 'persist':
        return this.#persist(effect);
      case 'apply':
        return this.#apply(effect);
      case 'readReady':
        return this.#answerQuery(effect.requestId);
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
        if (effect.leader !== this.#dispatcher.leader) this.#dispatcher.setLeader(effect.leader);
        return;
      case 'drop':
        return this.#options.observer?.onDropped?.(effect.message, effect.from, effect.reason);
      case 'halt':
        return this.#driver.halt(effect.reason, this.#storeFailure);
    }
  }

  #persist(effect: PersistEffect<SessionCommand<Command>>): void {
    this.#options.store.write(effect, (failure) => {
      this.#storeFailure ??= failure ?? undefined;
      if (failure !== null)
        return this.#driver.step({ kind: 'storageFailed', reason: messageOf(failure) });
      if (this.#driver.isStopped) return;
      for (const message of effect.messages) this.#links.send(message);
      if (effect.snapshotChunk !== null) this.#skipKnownFiles();
      this.#driver.step({ kind: 'persisted', token: effect.token });
    });
  }

  #skipKnownFiles(): void {
    const { store } = this.#options;
    const known = store instanceof StoreWithFiles ? store.known : null;
    if (known !== null) this.#driver.step({ kind: 'snapshotKnown', ...known });
  }

  #takeSnapshot(snapshot: SnapshotMeta): void {
    this.#applier.takeSnapshot(snapshot, (failure) => {
      const kind = failure === null ? 'snapshotTaken' : 'snapshotFailed';
      this.#driver.step({ kind, index: snapshot.index });
    });
  }

  #restore(snapshot: SnapshotMeta): void {
    this.#applier.restore(snapshot, (isRestored) => {
      if (!isRestored)
        return this.#driver.halt(`snapshot at index ${snapshot.index} not found in the log store`);
      this.#recordApplied(snapshot.index);
      this.#options.observer?.onSnapshotRestored?.(snapshot.index);
    });
  }

  #readSnapshot(effect: Extract<Effect<SessionCommand<Command>>, { kind: 'readSnapshot' }>): void {
    const { peer, snapshotIndex, offset, maxBytes } = effect;
    this.#options.store.readSnapshot(snapshotIndex, offset, maxBytes, (part) => {
      if (part === null) this.#driver.step({ kind: 'snapshotLost', peer, snapshotIndex });
      else
        this.#driver.step({
          kind: 'snapshotRead',
          peer,
          chunk: { snapshotIndex, offset, ...part },
        });
    });
  }

  #apply(effect: Extract<Effect<SessionCommand<Command>>, { kind: 'apply' }>): void {
    const { entries, requestIds } = effect;
    const firstIndex = entries[0]?.index ?? 0;
    let bytes = 0;
    for (const entry of entries) bytes += entry.bytes;
    this.applyingBytes += bytes;
    this.#links.recordCommitted(entries);
    this.#applier.apply(
      entries,
      (entry, result, tookMs) => {
        if (this.#dispatcher.isOwn(entry.command))
          this.#localApplySpeed.record(entry.bytes, tookMs);
        const request = this.#coreRequests.take(requestIds[entry.index - firstIndex] ?? null);
        if (request === null) this.#dispatcher.handleApplied(entry, result);
        else request.onOutcome({ kind: 'done', result, index: entry.index });
      },
      () => {
        this.applyingBytes -= bytes;
        for (const requestId of requestIds) this.#controls.settle(requestId, { kind: 'done' });
        const last = entries.at(-1);
        if (last !== undefined) this.#recordApplied(last.index);
      },
    );
  }

  #recordApplied(index: LogIndex): void {
    this.#driver.step({ kind: 'applied', index });
    this.#updateApplyLag();
  }

  /** Records the commit index in a message from a leader, to measure how far the state machine lags behind it. */
  recordLeaderCommit(commitIndex: LogIndex): void {
    this.#applyLag.recordCommitIndex(commitIndex);
    this.#updateApplyLag();
  }

  #updateApplyLag(): void {
    const { view } = this.#driver;
    const isBehind = this.#applyLag.update(view.appliedIndex);
    if (isBehind !== view.isBehind) this.#driver.step({ kind: 'applyLag', isBehind });
  }

  /** Answers a query once the machine has applied the earlier effects, which may go beyond the read index. */
  #answerQuery(requestId: RequestId): void {
    const request = this.#coreRequests.take(requestId);
    if (request === null || !('query' in request)) return;
    this.#applier.query(request.query, (result, tookMs) => {
      // Include queries in the throughput estimate only if load shedding is enabled, because they then count towards
      // its limit on in-flight requests.
      if (this.#options.shedsLoad) this.#localApplySpeed.record(0, tookMs);
      request.onOutcome({ kind: 'done', result, index: this.#driver.view.appliedIndex });
    });
  }

  #handleRejection(requestId: RequestId, refusal: Refusal): void {
    const request = this.#coreRequests.take(requestId);
    if (request === null) return this.#controls.settle(requestId, { kind: 'refused', refusal });
    request.onOutcome(outcomeOf(refusal));
  }

  stop(): void {
    this.#applier.stop();
  }
}
