/** The interface of a running node. */

import { messageOf } from '../common/message-of.ts';
import {
  checkOptionalOptions,
  checkOptionTypes,
  closestName,
  describeValue,
} from '../common/options.ts';
import type { Shutdown } from '../common/shutdown.ts';
import { asLogIndex, type RaftStatus } from '../raft/index.ts';
import type { Operation, Outcome } from '../replica/index.ts';
import type { ControlRequest } from './admin/control-request.ts';
import type { Controls } from './admin/controls.ts';
import {
  errorOf,
  explainRejection,
  failed,
  type OperationError,
  rejectionMessages,
  unknownOutcomeMessages,
  withNodePrefix,
} from './errors.ts';
import type { NodeFormats } from './formats.ts';
import { encodingErrorOf, payloadBytes, type Text, withVersionAtLeast } from './machine/text.ts';
import type { QueryRequest } from './machine/text-machine.ts';
import type { CurrentReplica } from './node/current-replica.ts';
import type { Operations } from './node/operations.ts';
import { type TimeLimits, timeLimits } from './node/time-limits.ts';
import { checkNames, checkTimeout } from './option-checks.ts';
import type { CorruptionEvent } from './repair/corruption-event.ts';

/** The options of one operation. */
export interface OperationOptions {
  /** The timeout in milliseconds. Default: the node's `timeoutMs` option. */
  readonly timeoutMs?: number;
  /**
   * Ends the wait with the reason `aborted`. A command cannot be recalled, so its outcome is unknown, unless the signal
   * was aborted before the call.
   */
  readonly signal?: AbortSignal | undefined;
}

/** The options of `RaftNode.backup`. */
export interface BackupOptions extends Pick<OperationOptions, 'timeoutMs'> {
  /**
   * Whether to write this node's own state, which may lack commands, and only to a new file. That needs no leader, and
   * works on a stopped node. Default: true if the node has stopped because its state is wrong or `apply` has thrown.
   */
  readonly stale?: boolean;
}

const noOptions: OperationOptions = {};
const operationOptionKinds = { timeoutMs: 'number', signal: 'object' } as const;
const backupOptionKinds = { timeoutMs: 'number', stale: 'boolean' } as const;

/** The argument list of `query`. The query may be omitted if its type includes undefined. */
export type Asking<Query> = undefined extends Query
  ? [query?: Query, options?: OperationOptions]
  : [query: Query, options?: OperationOptions];

/** The state of a node. */
export interface NodeStatus extends RaftStatus {
  /** The node's latest file corruption event; null while its files are intact. */
  readonly damage: CorruptionEvent | null;
}

/** The subset of `NodeSupervisor` that `RaftNode` uses. */
interface NodeLifecycle<Query> {
  readonly replica: Pick<CurrentReplica<never>, 'status' | 'explain' | 'responseTimeoutMs'> & {
    readonly replica: { prepareToLeave(): Promise<unknown> } | null;
  };
  readonly operations: Pick<Operations<Query>, 'submit' | 'pending' | 'isClosed'>;
  readonly ending: Shutdown;
  readonly recovery: { readonly hasState: boolean };
  readonly exclusion: string | null;
  readonly wrongState: string | null;
  readonly commandVersion: number;
  readonly appliedIndex: number;
  readonly hasMachineFailed: boolean;
  whenReady(): Promise<boolean>;
  stop(): void;
}

/** The internal components to which a `RaftNode` delegates. */
export interface NodeParts<Command, Query, Result> {
  readonly lifecycle: NodeLifecycle<Query>;
  /** Queries this node's copy of the machine. */
  readonly answer: (query: Query) => Text;
  readonly formats: Pick<NodeFormats<Command, Result, unknown>, 'command' | 'result'>;
  readonly backups: {
    write(path: string, limits: TimeLimits): Promise<Outcome<unknown>>;
    writeStale(path: string): Promise<void>;
  };
  readonly controls: Pick<Controls, 'ask'>;
  readonly warnings: () => readonly string[];
  /** See `Connection.rejections`. */
  readonly rejections: () => readonly string[];
  readonly corruption: () => CorruptionEvent | null;
  /** The node's option `timeoutMs`. */
  readonly timeoutMs: number | undefined;
  readonly maxCommandBytes: number;
}

/** A running node, created by `startNode`. It keeps the process alive until it has stopped. */
export class RaftNode<Command, Query, Result> {
  readonly #parts: NodeParts<Command, Query, Result>;
  #ready: Promise<void> | null = null;
  /** This node's name. */
  readonly id: string;
  /**
   * Resolves when the node has stopped and everything is closed. The value is null after a normal
   * stop, and otherwise the reason, such as a disk failure or a machine that threw an error.
   */
  readonly stopped: Promise<string | null>;

  /** @internal `startNode` creates it. */
  constructor(id: string, parts: NodeParts<Command, Query, Result>) {
    this.id = id;
    this.#parts = parts;
    this.stopped = parts.lifecycle.ending.ended;
  }

  /**
   * Resolves when this node knows a leader, has applied everything that was committed before it started, and has
   * regained its vote after any data loss. In a rolling restart, the next node may then be stopped. `/readyz` makes the
   * same checks.
   *
   * @throws OperationError when the node stops first
   */
  get ready(): Promise<void> {
    this.#ready ??= this.#parts.lifecycle.whenReady().then((isReady) => {
      if (!isReady) throw this.#error('stopped', false, rejectionMessages.stopped);
    });
    // Avoid an unhandled rejection if the application never awaits the promise.
    this.#ready.catch(() => {});
    return this.#ready;
  }

  /**
   * Applies a command exactly once on every node, and resolves with its result. You can call this on
   * any node. It waits for a leader if necessary.
   *
   * @throws OperationError which says whether the command may have happened
   * @throws TypeError if the command cannot be encoded, in which case it had no effect; or if its result cannot be
   * encoded, in which case the message says that the command took effect
   */
  async command(command: Command, options?: OperationOptions): Promise<Result> {
    const outcome = await this.#submitCommand(command, options);
    return this.#decodeResult(this.#resultOf(outcome), 'command');
  }

  /**
   * Queries the machine. The result is linearizable: it includes everything that was completed on
   * any node before the call. You can call this on any node.
   *
   * @throws OperationError
   * @throws whatever the machine throws
   */
  async query(...[query, options]: Asking<Query>): Promise<Result> {
    const request: QueryRequest<Query> = { query: query as Query, failure: null };
    const outcome = await this.#submitQuery(request, options);
    if (request.failure !== null) throw request.failure.error;
    return this.#decodeResult(this.#resultOf(outcome), 'query');
  }

  /**
   * Queries this node's local copy of the machine. The result may be stale if the node is partitioned from the others.
   * After a normal stop, the copy no longer changes.
   *
   * @throws OperationError if the local state is unreliable: the node has stopped after a failure, has diverged from
   * the others, or is still recovering from file corruption
   * @throws whatever the machine throws
   */
  queryStale(...[query]: Asking<Query>): Result {
    const { answer, formats, lifecycle } = this.#parts;
    if (
      lifecycle.ending.reason !== null ||
      lifecycle.wrongState !== null ||
      !lifecycle.recovery.hasState
    ) {
      if (lifecycle.ending.hasBegun) throw this.#error('stopped', false, rejectionMessages.stopped);
      throw this.#error(
        'noLeader',
        false,
        lifecycle.exclusion ?? 'this node is repairing its data',
      );
    }
    return formats.result.decode(answer(query as Query));
  }

  /**
   * Like `command` and `query`, but returns the outcome instead of throwing an OperationError. The
   * outcome includes the log index of the result.
   *
   * @throws TypeError when the operation is not valid
   * @throws whatever the machine throws for a query
   */
  async submit(
    operation: Operation<Command, Query>,
    options?: OperationOptions,
  ): Promise<Outcome<Result>> {
    checkOperation(operation);
    let outcome: Outcome<Text>;
    if (operation.kind === 'command')
      outcome = await this.#submitCommand(operation.command, options);
    else {
      const request: QueryRequest<Query> = { query: operation.query, failure: null };
      outcome = await this.#submitQuery(request, options);
      if (request.failure !== null) throw request.failure.error;
    }
    if (outcome.kind !== 'done') return outcome;
    return { ...outcome, result: this.#decodeResult(outcome.result, operation.kind) };
  }

  #submitCommand(command: Command, options?: OperationOptions): Promise<Outcome<Text>> {
    const limits = this.#limitsOf(options);
    const operation = { kind: 'command', command: this.#encodeCommand(command) } as const;
    return this.#parts.lifecycle.operations.submit(operation, limits, options?.signal);
  }

  #submitQuery(query: QueryRequest<Query>, options?: OperationOptions): Promise<Outcome<Text>> {
    const limits = this.#limitsOf(options);
    return this.#parts.lifecycle.operations.submit(
      { kind: 'query', query },
      limits,
      options?.signal,
    );
  }

  #limitsOf(
    options: OperationOptions | undefined,
    kinds: typeof operationOptionKinds | typeof backupOptionKinds = operationOptionKinds,
  ): TimeLimits {
    if (options !== undefined) {
      if (typeof options !== 'object')
        throw new TypeError('options must be an object: { timeoutMs }');
      checkOptionalOptions<object>('an operation', options, kinds);
      if (options.signal && !('aborted' in options.signal))
        throw new TypeError('signal must be an AbortSignal, such as controller.signal');
    }
    const { timeoutMs = this.#parts.timeoutMs } = options ?? noOptions;
    if (timeoutMs !== undefined) checkTimeout(timeoutMs);
    return timeLimits(timeoutMs, this.#parts.lifecycle.replica);
  }

  /** @throws TypeError if the result is not decodable. For a command, the message says that it has taken effect */
  #decodeResult(text: Text, kind: Operation<Command, Query>['kind']): Result {
    const encodingError = encodingErrorOf(text);
    if (encodingError !== null)
      throw new TypeError(`the command has taken effect, but ${encodingError}`);
    try {
      return this.#parts.formats.result.decode(text);
    } catch (error) {
      if (kind === 'query') throw error;
      throw new TypeError(`the command has taken effect, but ${messageOf(error)}`, {
        cause: error,
      });
    }
  }

  /** @throws TypeError when the command is too long, or its format cannot decode it again */
  #encodeCommand(command: Command): Text {
    const { formats, maxCommandBytes } = this.#parts;
    const text = formats.command.encode(command);
    const bytes = payloadBytes(text);
    if (bytes > maxCommandBytes) {
      throw new TypeError(
        `a command of ${bytes} bytes is too large; maxCommandBytes is ${maxCommandBytes}`,
      );
    }
    formats.command.decode(text);
    return withVersionAtLeast(this.commandVersion, text);
  }

  /**
   * The lowest state machine version that can be assigned to a new command. Once the node is ready, this is the lowest
   * version that any member runs, as far as this node knows. During a rolling upgrade, do not send commands that this
   * version does not support.
   */
  get commandVersion(): number {
    return this.#parts.lifecycle.commandVersion;
  }

  /** The leader, or null if there has been no recent contact with one or this node has stopped. */
  get leader(): string | null {
    return this.#parts.lifecycle.replica.status().leader;
  }

  /**
   * The node's role, term, membership and log positions, for diagnostics and metrics. A stopped node is
   * shown as a follower without a leader, with the reason in `haltReason`.
   */
  status(): NodeStatus {
    const { lifecycle, corruption } = this.#parts;
    const status = lifecycle.replica.status();
    // A node may stop within a batch of entries, which its core has not counted as applied.
    const lastApplied = lifecycle.ending.hasBegun ? lifecycle.appliedIndex : 0;
    const appliedIndex = asLogIndex(Math.max(status.appliedIndex, lastApplied));
    return { ...status, appliedIndex, damage: corruption() };
  }

  /** Explains in plain text what this node is waiting for, and lists its current warnings. */
  explain(): string {
    const { lifecycle, corruption, warnings, rejections } = this.#parts;
    const current = lifecycle.ending.hasBegun ? [] : [...warnings(), ...rejections()];
    const problems = [corruption()?.message, ...current];
    return (
      lifecycle.exclusion ?? [...problems, lifecycle.replica.explain()].filter(Boolean).join('\n')
    );
  }

  /**
   * Replaces the members of the cluster. Voters vote, learners only receive the log. You can call
   * this on any node, which asks the leader. It takes as long as new voters need to catch up. When
   * it resolves, the old voters are no longer needed.
   *
   * @throws OperationError, with the reason `invalid` when the leader's network has no address for
   * a new member, or a majority of the new voters does not respond
   */
  async changeMembership(
    voters: readonly string[],
    learners: readonly string[] = [],
  ): Promise<void> {
    checkNames('voters', voters);
    checkNames('learners', learners);
    await this.#control({ kind: 'changeMembership', voters, learners });
  }

  /**
   * Transfers leadership to the given voter, or by default to the most up-to-date one. You can call this on any node,
   * which forwards the request to the leader.
   *
   * @throws OperationError
   */
  async transferLeadership(target: string | null = null): Promise<void> {
    if (target !== null) checkNames('target', [target]);
    await this.#control({ kind: 'transferLeadership', target });
  }

  async #control(request: ControlRequest): Promise<void> {
    if (this.#parts.lifecycle.operations.isClosed)
      throw this.#error('stopped', false, rejectionMessages.stopped);
    const failure = await this.#parts.controls.ask(request);
    if (failure !== null) throw errorOf(failure);
  }

  /**
   * Writes the machine's state to a file, from which a new cluster can start: see `backup` of
   * NodeOptions. The state includes everything that was completed on any node before the call. You
   * can call this on any node. Commands continue meanwhile.
   *
   * The file replaces one of the same name when it is complete and durable.
   *
   * @param options `timeoutMs` applies to capturing the state, not to writing the file
   * @throws OperationError when no leader confirms the state in time, or this node stops
   * @throws Error when the file cannot be written
   */
  async backup(path: string, options: BackupOptions = {}): Promise<void> {
    if (typeof path !== 'string' || path === '') {
      throw new TypeError(`backup path must be a non-empty string, got ${describeValue(path)}`);
    }
    const limits = this.#limitsOf(options, backupOptionKinds);
    const { lifecycle, backups } = this.#parts;
    lifecycle.operations.pending.begin();
    try {
      if (options.stale ?? lifecycle.hasMachineFailed) await backups.writeStale(path);
      else this.#resultOf(await backups.write(path, limits));
    } finally {
      lifecycle.operations.pending.end();
    }
  }

  /**
   * Stops the node gracefully. New operations are refused as `stopped`, and pending commands, queries and backups finish
   * or time out. A leader then transfers leadership, so that clients need not wait for an election. `stop` ends the wait.
   */
  async leave(): Promise<void> {
    const { replica: current, operations } = this.#parts.lifecycle;
    operations.isClosed = true;
    await operations.pending.whenZero();
    await current.replica?.prepareToLeave();
    await this.stop();
  }

  /** Stops the node and closes everything. Pending operations end as refused or unknown. */
  async stop(): Promise<void> {
    this.#parts.lifecycle.stop();
    await this.stopped;
  }

  /** For `await using`: calls `leave`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.leave();
  }

  #resultOf<Value>(outcome: Outcome<Value>): Value {
    switch (outcome.kind) {
      case 'done':
        return outcome.result;
      case 'refused': {
        const why =
          this.#parts.lifecycle.exclusion ??
          explainRejection(outcome.reason, this.status(), this.#parts.rejections());
        throw this.#error(outcome.reason, false, why);
      }
      case 'unknown':
        throw this.#error(outcome.reason, true, unknownOutcomeMessages[outcome.reason]);
    }
  }

  #error(reason: OperationError['reason'], mayHaveHappened: boolean, what: string): OperationError {
    const failure = failed(reason, mayHaveHappened, what);
    return errorOf(withNodePrefix(this.id, this.#parts.lifecycle.ending.reason, failure));
  }
}

/** @throws TypeError when the operation is neither a command nor a query */
function checkOperation(operation: Operation<unknown, unknown>): void {
  const { command, query }: { command?: unknown; query?: unknown } = operation ?? {};
  if (operation?.kind === 'query' && query === undefined && command !== undefined) {
    throw new TypeError(
      "an operation of kind 'query' must have the field query instead of command",
    );
  }
  if (operation?.kind === 'command') {
    checkOptionTypes('a command', operation, { kind: 'any', command: 'any' });
  } else if (operation?.kind === 'query') {
    checkOptionTypes('a query', operation, { kind: 'any', query: 'any' });
  } else {
    const kind: unknown = (operation as { readonly kind?: unknown } | undefined)?.kind;
    const suggestion = typeof kind === 'string' ? closestName(kind, ['command', 'query']) : null;
    throw new TypeError(
      `operation kind must be 'command' or 'query', got ${describeValue(kind)}` +
        (suggestion === null ? '' : `: did you mean ${suggestion}?`),
    );
  }
}
