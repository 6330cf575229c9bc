/** The events that a replica reports for metrics, logs and traces. */

import type {
  DropReason,
  Effect,
  Input,
  MessageKind,
  NodeId,
  RaftOptions,
  RaftView,
  RoleChange,
} from '../raft/index.ts';
import type { Operation, Outcome } from './operation.ts';
import type { PeerMessage } from './transport.ts';

/** The initial state of a core, as passed to `Observer.onLoaded`. */
export interface Beginning {
  /** The options that the core was created from. */
  readonly options: RaftOptions<unknown>;
  /** The number of ticks that the core receives immediately after creation. They are not reported to `onStep`. */
  readonly headStartTicks: number;
}

/** Hooks that a replica calls after each event. They must not throw or call the replica. */
export interface Observer {
  /** @internal The core was created from the store's contents. `core` is a live view of its state. */
  onLoaded?(core: RaftView, beginning: Beginning): void;
  /** @internal The core has processed an input. `core` is its state afterwards. */
  onStep?(input: Input<unknown>, core: RaftView): void;
  /** @internal The core has returned effects, which are executed next. */
  onDrain?(effects: readonly Effect<unknown>[], core: RaftView): void;
  /** @internal Called when `drain` returned no effects. The core's state may still have changed. */
  onIdle?(): void;
  /** The node's role, term or leader has changed. */
  onRoleChange?(change: RoleChange): void;
  /** @internal A message was handed to the transport. */
  onSent?(message: PeerMessage<unknown, unknown>): void;
  /** @internal A message has arrived. It is processed next. */
  onReceived?(message: PeerMessage<unknown, unknown>): void;
  /** The core has dropped a message. */
  onDropped?(kind: MessageKind, from: NodeId, reason: DropReason): void;
  /** Called when an operation submitted to this node completes, with its outcome and latency. */
  onAnswered?(
    kind: Operation<unknown, unknown>['kind'],
    outcome: Outcome<unknown>,
    durationMs: number,
  ): void;
  /** Called when the tick timer fires, with how late it was. The timer does not fire for ticks that have no effect. */
  onTimer?(lateMs: number): void;
  /** A snapshot of this size was found in the store at startup. `onLoaded` follows. */
  onSnapshotLoaded?(bytes: number): void;
  /** A snapshot has replaced the machine's state with the one at `index`, at startup or later. */
  onSnapshotRestored?(index: number): void;
  /** The machine has applied this many entries in one batch, and their clients were answered. */
  onApplied?(entries: number, durationMs: number): void;
  /** A snapshot is durable. `durationMs` counts from when the machine began to take it. */
  onSnapshotTaken?(bytes: number, durationMs: number): void;
  /** @internal A snapshot was not saved. The log is not compacted until the next one is due. */
  onSnapshotFailed?(error: Error): void;
  /** Another node has answered an operation that was forwarded to it. */
  onForwarded?(outcome: Outcome<unknown>): void;
  /**
   * The replica has stopped, because the store has failed or an invariant was violated.
   * `during` is the input that the core was processing, or null. `cause` is the error, if there is one.
   */
  onHalted?(reason: string, during: Input<unknown> | null, cause?: unknown): void;
}
