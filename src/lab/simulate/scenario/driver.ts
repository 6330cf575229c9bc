/**
 * Executes the effects of a Raft core for scenarios, the model checker and the core's tests. Unlike a replica, this
 * driver has no clock: the caller decides when each disk operation completes.
 */

import { StoredContents } from '../../../persistence/stored-contents.ts';
import type { Effect, Message, PersistEffect, Raft, SnapshotMeta } from '../../../raft/index.ts';

export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly data: Uint8Array;
}

/** The contents of a disk, and its pending operations, oldest first. */
export class DrivenDisk<Command> extends StoredContents<Command> {
  readonly pending: PersistEffect<Command>[] = [];
  readonly saving: StoredSnapshot[] = [];
  readonly reading: Extract<Effect<Command>, { kind: 'readSnapshot' }>[] = [];

  /** Discards all pending disk operations, as a restart does. */
  override restart(): void {
    super.restart();
    this.pending.length = 0;
    this.saving.length = 0;
    this.reading.length = 0;
  }
}

export type DiskWork = 'persist' | 'takeSnapshot' | 'readSnapshot';

/** The core's `step` and `drain`, and its disk, network and state machine. */
export interface DriverOptions<Command> extends Pick<Raft<Command>, 'step' | 'drain'> {
  readonly disk: DrivenDisk<Command>;
  /** Whether this kind of disk operation completes immediately. If not, it waits for `sync`, `save` or `read`. */
  isInstant(work: DiskWork): boolean;
  send(message: Message<Command>): void;
  /** Called with every effect except `send`, before the driver executes it. Apply and restore state here. */
  onEffect(effect: Effect<Command>): void;
  /** Returns a snapshot of the state machine. */
  snapshot(): Uint8Array;
}

export class Driver<Command> {
  readonly #options: DriverOptions<Command>;

  constructor(options: DriverOptions<Command>) {
    this.#options = options;
  }

  /** Executes the pending effects. Returns false if there are none. */
  drainOnce(): boolean {
    const effects = this.#options.drain();
    for (const effect of effects) this.#execute(effect);
    return effects.length > 0;
  }

  #execute(effect: Effect<Command>): void {
    const { disk, step, isInstant, send, onEffect, snapshot } = this.#options;
    if (effect.kind === 'send') return send(effect.message);
    onEffect(effect);
    switch (effect.kind) {
      case 'persist': {
        const isDurable = isInstant(effect.kind);
        disk.pending.push(effect);
        if (isDurable) this.sync();
        return;
      }
      case 'apply': {
        const last = effect.entries.at(-1);
        if (last !== undefined) step({ kind: 'applied', index: last.index });
        return;
      }
      case 'restore':
        return step({ kind: 'applied', index: effect.snapshot.index });
      case 'takeSnapshot':
        disk.saving.push({ meta: effect.snapshot, data: snapshot() });
        if (isInstant(effect.kind)) this.save();
        return;
      case 'readSnapshot':
        disk.reading.push(effect);
        if (isInstant(effect.kind)) this.read();
        return;
      case 'compact':
        return disk.compact(effect.index);
      default:
        return;
    }
  }

  /** Makes the oldest write durable, and sends the messages that have waited for it. */
  sync(): void {
    const { disk, step, send } = this.#options;
    const write = disk.pending.shift();
    if (write === undefined) return;
    disk.write(write);
    for (const message of write.messages) send(message);
    step({ kind: 'persisted', token: write.token });
  }

  /** Makes the oldest pending snapshot durable. With `isFailing`, reports that saving it failed instead. */
  save(isFailing = false): void {
    const { disk, step } = this.#options;
    const taken = disk.saving.shift();
    if (taken === undefined) return;
    if (!isFailing) disk.saveSnapshot(taken.meta, taken.data);
    step({ kind: isFailing ? 'snapshotFailed' : 'snapshotTaken', index: taken.meta.index });
  }

  /** Completes the pending snapshot read at `position`. With `isLost`, reports that the snapshot no longer exists. */
  read(position = 0, isLost = false): void {
    const { disk, step } = this.#options;
    const [request] = disk.reading.splice(position, 1);
    if (request === undefined) return;
    const { peer, snapshotIndex, offset, maxBytes } = request;
    const part = isLost ? null : disk.readSnapshot(snapshotIndex, offset, maxBytes);
    if (part === null) step({ kind: 'snapshotLost', peer, snapshotIndex });
    else step({ kind: 'snapshotRead', peer, chunk: { snapshotIndex, offset, ...part } });
  }
}
