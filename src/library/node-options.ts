/** The options of a node, their defaults, and the name of its cluster. */

import { hash } from 'node:crypto';
import type { RejoinRole } from '../cluster/identity/former-roles.ts';
import type { Standing } from '../cluster/identity/standing.ts';
import type { Network } from '../cluster/transport/network.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { LogStore, StoreRepair } from '../persistence/index.ts';
import type { RoleChange, Settings } from '../raft/index.ts';
import type { Clock, Outcome } from '../replica/index.ts';
import type { Divergence } from './divergence/divergence.ts';
import type { Formats } from './formats.ts';
import type { NodeMetrics } from './instruments.ts';
import type { LoggedCommand } from './machine/logged-command.ts';
import type { CorruptionEvent } from './repair/corruption-event.ts';

/** Where a node stores its durable data: term, vote, log and snapshots. */
export type Storage =
  /**
   * In memory only, so the data is lost when the process ends. The node **must not be restarted under the same name**.
   * Give the new node another name, and add it by a membership change.
   */
  | 'memory'
  /** In a directory that only this node uses. The directory is created if necessary. */
  | { readonly directory: string; readonly segmentBytes?: number }
  /** In a custom `LogStore` implementation. `raftwright/storage` has a conformance suite for such stores. */
  | { readonly store: LogStore<LoggedCommand> };

/** The options of `startNode`. */
export interface NodeOptions<Command, Query, Result, Snapshot> {
  /** This node's name. It must stay the same as long as the node keeps its directory. */
  readonly id: string;
  /**
   * The names of the cluster's initial members: the same list on every node and at every start. Later
   * membership changes are in the log, so do not change this list.
   */
  readonly nodes: readonly string[];
  /**
   * Whether the cluster already exists, so that this node never bootstraps one. Required for a node that is not in `nodes`.
   * An initial member may set it after its first start, if it has a directory and `TcpNetwork`. Default: false.
   */
  readonly isJoining?: boolean;
  /**
   * Lets a node whose directory was wiped or rolled back replace its previous incarnation, and rejoin in the role
   * that it had, whichever role this option names. A majority must agree, and the previous incarnation must have stopped
   * responding. Requires a directory and `TcpNetwork`.
   *
   * By default, such a node is excluded until it is removed and added again.
   *
   * It also lets a node with corrupt files heal itself, at startup or later: see docs/library/corruption.md.
   */
  readonly rejoinAs?: RejoinRole;
  /**
   * The path of a file that `RaftNode.backup` has written. The initial members of a *new* cluster begin
   * with its state. Give each of them the same file. Ignored when the node already has data,
   * or the cluster already exists. Default: the machine's initial state.
   *
   * After the loss of a quorum, it may be the directory of a stopped node instead, which is only
   * read. The new cluster then needs a new name in `cluster`: see docs/library/recovery.md.
   */
  readonly backup?: string;
  /** Returns a new machine in its initial state at each call. */
  readonly machine: () => StateMachine<Command, Query, Result, Snapshot>;
  /**
   * The version of the machine: a positive integer. Increase it whenever commands have a
   * different effect, or snapshots a different format. `apply` then gets, as its second argument,
   * the version that a command was written for. A node stops when a command needs a newer machine
   * than its own. Default: no version, and no such checks.
   */
  readonly machineVersion?: number;
  readonly storage: Storage;
  /** Carries messages to the other nodes. Not needed for a cluster of one node. */
  readonly network?: Network;
  /**
   * The name of the cluster. Clusters with different names or different `nodes` ignore each other.
   * Default: only `nodes` identifies the cluster.
   */
  readonly cluster?: string;
  /** Converts values to bytes. Default: JSON, which rejects values that do not survive a round trip. */
  readonly formats?: Partial<Formats<Command, Result, Snapshot>>;
  /** The default operation timeout, in milliseconds. Default: 5000, or more on a slow network. */
  readonly timeoutMs?: number;
  /** The maximum number of pending operations. Further ones are rejected. Default: 10,000. */
  readonly maxOpenRequests?: number;
  /** The maximum size of an encoded command, in bytes. Larger ones are rejected. Default: 1 MiB. */
  readonly maxCommandBytes?: number;
  /**
   * Whether the leader serves queries under a lease, without a quorum round trip. It must be the same on all
   * nodes: nodes with different values ignore each other. Queries are linearizable as long as the
   * speed of all nodes' clocks differs by less than an eighth. Default: false.
   */
  readonly leaseReads?: boolean;
  /**
   * Whether messages are relayed through other nodes when the direct link is broken. It must be the same on
   * all nodes: nodes with different values ignore each other. Default: true.
   */
  readonly relaying?: boolean;
  /**
   * Whether the nodes compare their command results and states, and stop if theirs are wrong. False accepts whatever
   * the machine computes. See docs/library/checks.md. Default: true.
   */
  readonly compareStates?: boolean;
  /** Settings of the core, such as `snapshotEntries`. */
  readonly settings?: Partial<Settings>;
  /** Registers the node's metrics. */
  readonly metrics?: NodeMetrics;
  /** Receives events of this node, for your own logs and metrics. */
  readonly observer?: NodeObserver<NoInfer<Command>, NoInfer<Result>>;
  /**
   * The clock, and the seed of the random timeouts, for tests. Default: the real clock, and a new seed at each start.
   */
  readonly clock?: Clock;
  readonly seed?: number;
}

/** The options that do not depend on the types of the machine. */
export type CommonOptions = Omit<NodeOptions<never, never, never, never>, 'machine' | 'formats'>;

/**
 * Receives the events of a node. Each function is called after the event. It must not throw and
 * must not call the node.
 */
export interface NodeObserver<Command = unknown, Result = unknown> {
  /** The node's role, term or known leader has changed. */
  onRoleChange?(change: RoleChange): void;
  /** An operation that was submitted to this node has completed after `durationMs`. */
  onAnswered?(kind: 'command' | 'query', outcome: Outcome<unknown>, durationMs: number): void;
  /**
   * This node's machine has applied a command, which is in the log at `index`. Called once for each
   * command that takes effect, in the order of the log, on every node. After a restart, the
   * commands since the last snapshot are applied and reported again. Commands that a node receives
   * as part of a snapshot are not reported: see `onSnapshotRestored`.
   *
   * @param result undefined if the result's format cannot encode it
   */
  onCommand?(command: Command, result: Result, index: number): void;
  /**
   * A snapshot has replaced the machine's state with the one at `index`, at startup or because the node was behind.
   * Rebuild whatever you derive from `onCommand`.
   */
  onSnapshotRestored?(index: number): void;
  /** The machine has applied this many log entries in one batch. */
  onApplied?(entries: number, durationMs: number): void;
  /** A snapshot is durable. `durationMs` counts from when the machine began to take it. */
  onSnapshotTaken?(bytes: number, durationMs: number): void;
  /** The timer has fired `lateMs` late, because the process was busy. */
  onTimer?(lateMs: number): void;
  /** A malformed message from a peer was dropped. */
  onMalformedMessage?(from: string, fault: string): void;
  /** A torn write was truncated from the log after a crash. That write was never acknowledged. */
  onRepair?(repair: StoreRepair): void;
  /** Nodes that have applied the same commands have different snapshots or results. */
  onDiverged?(divergence: Divergence): void;
  /**
   * Reports the node's admission status, at startup and after each change. `lost` requires operator action unless
   * `rejoinAs` is set. Called only for a node with a directory and `TcpNetwork`.
   */
  onStanding?(standing: Standing): void;
  /** Called when a file is corrupt, and at each step of healing. Log each event: an operator should check the disk. */
  onDamage?(event: CorruptionEvent): void;
  /** The node has stopped because of a failure; see `RaftNode.stopped`. */
  onHalted?(reason: string): void;
}

export const defaultTimeoutMs = 5000;

export const defaultMaxCommandBytes: number = 1024 * 1024;

/**
 * The maximum length, in characters, of the list of node names in the cluster name. A longer list is replaced by its
 * hash, because the cluster name appears in error messages.
 */
const maxShownNames = 1000;

/**
 * The cluster name that is stored on disk and sent to peers. It always includes the initial members, because nodes with
 * different initial members could form separate majorities (split brain).
 */
export function clusterOf({
  cluster,
  nodes,
}: {
  readonly cluster?: string;
  readonly nodes: readonly string[];
}): string {
  const names = [...nodes].sort().join(' ');
  if (cluster === undefined) return names;
  return `${cluster}, first nodes ${names.length <= maxShownNames ? names : digestOf(names)}`;
}

function digestOf(text: string): string {
  return hash('sha256', text, 'hex').slice(0, 16);
}

export const hasLeaseReads = ({ leaseReads, settings }: CommonOptions): boolean =>
  leaseReads ?? settings?.leaseReads ?? false;

/** The cluster name that is sent to peers. It includes the options that must be the same on all nodes. */
export function clusterOnNetwork(options: CommonOptions): string {
  const { relaying = true } = options;
  return `${clusterOf(options)}${hasLeaseReads(options) ? ', lease reads' : ''}${relaying ? '' : ', no relaying'}`;
}
