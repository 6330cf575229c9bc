/** The interface through which services access this member's replica and state. */

import { hash } from 'node:crypto';
import { bindingOf, type ClusterRecord, type Standing } from '../../../cluster/identity/index.ts';
import type { ClusterReplica } from '../../../cluster/replica/cluster-replica.ts';
import { type EventLoop, realLoop } from '../../../replica/event-loop.ts';
import { type Clock, type Outcome, realClock } from '../../../replica/index.ts';
import { apiError } from '../../api/errors.ts';
import { responseHeader } from '../../api/kv.ts';
import type { Identity } from '../../mvcc/access.ts';
import { Authorizer } from '../../mvcc/authorizer.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { callBytes, type MemoryAccount, unlimitedAccount } from '../../rpc/memory-shares.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { WriteBatches, type WriteTimeouts } from '../batching/write-batches.ts';
import { type CommandKind, commandKinds, commandOf, requiredLevels } from '../machine/commands.ts';
import type { MachineReader } from '../machine/readers.ts';
import { encodeHeader } from '../machine/responses.ts';
import { decodeResult } from '../machine/results.ts';
import type { StoreQuery } from '../machine/store-machine.ts';
import { encodeUserCommand } from '../machine/user-command.ts';
import { attempt, grpcErrorOf } from '../net/unary.ts';
import { isFromGoClient, type Outage, retriedByGo } from './outage.ts';

/**
 * The minimum timeout of a request, in milliseconds, unless its client's deadline is sooner: see `Member.timeoutMs`. A
 * batch has the latest deadline of its writes.
 */
export const requestTimeoutMs = 7000;

/** The extended request timeout while large messages are crossing a slow peer link, in milliseconds. */
export const slowRequestMs = 60_000;

/** The part of the request timeout that etcd allows for queueing and disk I/O, in milliseconds. */
const queueAndDiskMs = 5000;

const timedOut = { kind: 'refused', reason: 'timedOut' } as const;

/** Hashes names to an etcd-style 64-bit member or cluster ID. Never 0. */
export function idOf(...names: readonly string[]): bigint {
  return hash('sha256', names.join('\0'), 'buffer').readBigUInt64BE() | 1n;
}

export interface MemberOptions {
  /** The member's Raft node ID. */
  readonly node: string;
  readonly cluster: string;
  readonly replica: ClusterReplica<Uint8Array, StoreQuery, Uint8Array>;
  readonly machine: MachineReader;
  /** The addresses of the initial members, until they publish their own. */
  readonly firstPeerURLs?: ReadonlyMap<string, readonly string[]>;
  /** Default: real time. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
  readonly loop?: EventLoop;
  readonly corruptionOf?: Member['corruptionOf'];
  readonly onCommand?: OnCommand | undefined;
  /** Overrides the feature level that each command kind requires. Only for tests. */
  readonly requiredLevels?: ReadonlyMap<CommandKind, number>;
}

/** The context of a request: its timeout, its client, and a callback for failures. */
export interface RequestContext {
  readonly timeoutMs: number;
  /** How much of `timeoutMs` has passed. Default: none. */
  readonly elapsedMs?: number;
  /** Whether the request has finished or was cancelled. A command that has not been sent yet is then dropped. */
  readonly isOver?: boolean;
  /** The client's user, if it is known. */
  readonly identity?: Identity | undefined;
  /**
   * The client's memory account, which is charged while the request is open. Internal requests have no account, so
   * memory limits never reject them.
   */
  readonly account?: MemoryAccount;
  /** The client call on whose behalf the operation runs. Omitted if this context is itself that call. */
  readonly client?: object | undefined;
  /**
   * The client connection, for queueing a command that has no `account`. A command with neither field is exempt from
   * load shedding.
   */
  readonly sender?: object | undefined;
  metadata?(name: string): string | undefined;
  fail(error: { readonly code: number; readonly message: string }): void;
}

/** The outcome of a command. `body` is its response without the header. */
export type CommandOutcome =
  | { readonly outcome: 'done'; readonly revision: number; readonly body: Uint8Array }
  | { readonly outcome: 'refused' | 'unknown'; readonly error: string };

/**
 * Called before a command is sent. Returns a callback for the command's outcome. The hook may retain `request`.
 */
export type OnCommand = (
  kind: CommandKind,
  request: Uint8Array,
  call: RequestContext,
) => ((end: CommandOutcome) => void) | null;

export class Member {
  readonly #name: string;
  #cluster: ClusterRecord | null = null;
  readonly node: string;
  readonly replica: ClusterReplica<Uint8Array, StoreQuery, Uint8Array>;
  readonly machine: MachineReader;
  readonly loop: EventLoop;
  readonly thresholds: Thresholds;
  readonly firstPeerURLs: ReadonlyMap<string, readonly string[]>;
  /** The current term. */
  raftTerm: number;
  /** Whether this member has applied every write that was acknowledged before it started. */
  hasCaughtUp = false;
  /**
   * Whether this member participates in its cluster. False before it has joined and after it has lost data, when its
   * local state is not valid.
   */
  isParticipating = true;
  /** Why this member is out of service, or null. Set from the conditions in health/conditions.ts. */
  outage: Outage | null = null;
  /** Returns the corruption that a member has reported, or null. */
  readonly corruptionOf: (node: string) => string | null;
  /**
   * While true, this member does not finish a pending restore, and waits for another to do so: see after-restore.ts.
   */
  defersRestore = false;
  /** Whether this member is still to enable authentication: see auth/root-password.ts. */
  isAuthPending = false;
  readonly #onCommand: OnCommand | undefined;
  /** The highest index of a command that this member has acknowledged. */
  #acknowledgedIndex = 0;
  /** The highest revision that this member has acknowledged. */
  #acknowledgedRevision = 0;
  readonly #requiredLevels: ReadonlyMap<CommandKind, number>;
  /** Reads waiting for the local state to include all writes that this member has acknowledged. */
  readonly #ownWriteReads = new Set<() => void>();
  /** The encoded ids of the cluster and this member, which begin each header. */
  #ids: Uint8Array = new Uint8Array(0);
  readonly #writes: WriteBatches;

  constructor(options: MemberOptions) {
    const { node, cluster, replica, machine, clock = realClock, loop = realLoop } = options;
    this.#requiredLevels = options.requiredLevels ?? requiredLevels;
    this.corruptionOf = options.corruptionOf ?? (() => null);
    this.#onCommand = options.onCommand;
    this.#name = cluster;
    this.node = node;
    this.replica = replica;
    this.#encodeIds();
    this.raftTerm = replica.status().currentTerm;
    this.machine = machine;
    this.loop = loop;
    this.thresholds = machine.thresholds;
    this.firstPeerURLs = options.firstPeerURLs ?? new Map();
    this.#writes = new WriteBatches({
      submit: (command, ...limits) => replica.submit({ kind: 'command', command }, ...limits),
      slowUntilMs: () => replica.slowUntilMs,
      machineLoad: () => replica.machineLoad,
      clock: {
        now: () => clock.now(),
        after: (ms, action) => clock.after(ms, action),
        defer: loop.afterRequests,
      },
      thresholds: this.thresholds,
    });
  }

  /** The request timeout, in milliseconds. As in etcd, it allows for two elections. */
  get timeoutMs(): number {
    return Math.max(requestTimeoutMs, queueAndDiskMs + 2 * this.replica.responseTimeoutMs());
  }

  #waitOf({ timeoutMs, elapsedMs = 0 }: RequestContext): WriteTimeouts {
    const clientMs = timeoutMs - elapsedMs;
    return {
      timeoutMs: Math.min(clientMs, this.timeoutMs),
      limitMs: Math.min(clientMs, slowRequestMs),
    };
  }

  /** Records the leader and the term. Must be called at each change. */
  setLeader(leader: string | null, term: number): void {
    this.raftTerm = term;
    this.#encodeIds();
    if (leader === null) for (const read of this.#ownWriteReads) read();
  }

  /** Records the identity of the cluster and its members. Must be called at each change. */
  setIdentity(cluster: ClusterRecord | null, { kind }: Standing): void {
    this.#cluster = cluster;
    this.isParticipating = kind === 'admitted' || kind === 'unidentified';
    this.#encodeIds();
  }

  /**
   * Clients treat a different cluster ID as a different store, so a member that does not know the ID sends none. A log
   * without a cluster record may have lost that record. Only a leader proves that the cluster runs without one.
   */
  #encodeIds(): void {
    const isKnown = this.#cluster !== null || this.replica.status().leader !== null;
    const clusterId = isKnown ? idOf(this.#origin) : 0n;
    this.#ids = responseHeader.encode({ clusterId, memberId: this.id });
  }

  /**
   * The string from which IDs are derived. A cluster created before clusters had their own IDs uses the cluster name,
   * so that the derived IDs stay the same.
   */
  get #origin(): string {
    return this.#cluster === null || this.#cluster.isUpgraded ? this.#name : this.#cluster.id;
  }

  get id(): bigint {
    return this.idOfMember(this.node);
  }

  /** A member's etcd ID. It changes when the member rejoins with a new data directory. */
  idOfMember(node: string): bigint {
    const generation = bindingOf(this.#cluster, node)?.generation ?? 0;
    return idOf(this.#origin, node, ...(generation === 0 ? [] : [String(generation)]));
  }

  /** Whether the local state includes every write that this member has acknowledged. */
  get hasAppliedAcknowledged(): boolean {
    return this.replica.status().appliedIndex >= this.#acknowledgedIndex;
  }

  /** The highest revision that this member's clients may have seen. It may not be applied locally yet. */
  get revision(): number {
    return Math.max(this.machine.keys.revision, this.#acknowledgedRevision);
  }

  /**
   * Encodes the response header, which precedes the other fields.
   *
   * @param revision the revision that the call wrote or read. The local state may be older or newer
   */
  header(revision: number): Uint8Array {
    return encodeHeader(this.#ids, revision, this.raftTerm);
  }

  /**
   * Proposes a command, and calls `done` with its response (without the header), its revision and the log index of its
   * batch. Fails the call if the cluster's feature level does not support the command: see cluster/levels.ts.
   */
  command(
    kind: CommandKind,
    request: Uint8Array,
    call: RequestContext,
    done: (body: Uint8Array, revision: number, index: number) => void,
  ): void {
    const requiredLevel = this.#requiredLevels.get(kind) ?? 0;
    if (requiredLevel > this.machine.roster.level) return call.fail(apiError('notCapable'));
    const { account = unlimitedAccount } = call;
    const bytes = callBytes + request.length;
    if (!account.requests.take(bytes)) return call.fail(account.refuse());
    const sent = commandOf(kind, request);
    const { isEnabled } = this.machine.access;
    const command =
      isEnabled && call.identity !== undefined
        ? commandOf(
            commandKinds.asUser,
            encodeUserCommand({ identity: call.identity, command: sent }),
          )
        : sent;
    const onEnd = this.#onCommand?.(kind, command.subarray(command.length - request.length), call);
    this.#writes.add(command, this.#waitOf(call), call, (queued) => {
      // A client that would have waited longer than the member's own timeout gets etcd's error for that timeout.
      const isShed = queued.kind === 'refused' && queued.reason === 'overloaded';
      const outcome = isShed && call.timeoutMs > this.timeoutMs ? timedOut : queued;
      account.requests.release(bytes);
      if (outcome.kind === 'done')
        this.#acknowledgedIndex = Math.max(this.#acknowledgedIndex, outcome.index);
      // Client sessions keep a result, even in snapshots, until the next command acknowledges it. Propose an empty
      // command to release a large result now.
      if (outcome.kind === 'done' && outcome.result.length > 4 * this.thresholds.leastFileBytes)
        this.#addEmptyEntry();
      attempt(call, () => {
        onEnd?.(commandOutcomeOf(outcome));
        if (outcome.kind !== 'done' && call.isOver) return;
        const lacksLeader = outcome.kind === 'refused' && outcome.reason === 'noLeader';
        if (lacksLeader && isFromGoClient(call)) return call.fail(retriedByGo);
        if (outcome.kind !== 'done') return call.fail(errorOf(outcome, call.account));
        const { refusal, revision, body } = decodeResult(outcome.result);
        this.#acknowledgedRevision = Math.max(this.#acknowledgedRevision, revision);
        if (refusal !== null) throw apiError(refusal);
        done(body, revision, outcome.index);
      });
    });
  }

  /** Applies a client's command, and replies with its response. */
  proposeAndReply(kind: CommandKind, request: Uint8Array, call: UnaryCall): void {
    this.command(kind, request, call, (body, revision) => call.reply(this.header(revision), body));
  }

  /** Takes a new snapshot, even if no client writes. See `ClusterReplica.snapshotSoon`. */
  renewSnapshot(isUrgent = false): void {
    this.replica.snapshotSoon(isUrgent);
    // A snapshot can only be taken after a new log entry, and an idle cluster would not append one.
    this.#addEmptyEntry();
  }

  /**
   * Proposes a no-op command. Like any command, it lets the client session discard the results already received.
   */
  #addEmptyEntry(): void {
    const command = Uint8Array.of(commandKinds.batch);
    void this.replica.submit({ kind: 'command', command }, this.timeoutMs);
  }

  /**
   * The database size reported to etcd tools. The tools compare this size with the quota, and defragment if much of it
   * is unused. The member therefore reports the size that counts against the quota, and reports all of it as in use.
   * Never 0, because tools divide by it.
   */
  get databaseBytes(): number {
    return Math.max(1, this.machine.size.databaseBytes);
  }

  /**
   * Whether authentication is enabled.
   *
   * @throws GrpcError while it is about to be enabled, so that no call is served without a user
   */
  requiresUser(): boolean {
    const { isEnabled } = this.machine.access;
    if (isEnabled || !this.isAuthPending) return isEnabled;
    throw new GrpcError(codes.unavailable, 'authentication is being enabled');
  }

  /**
   * A client's permissions, or null if authentication is disabled. Writes are checked separately, when they are
   * applied.
   *
   * @throws GrpcError when the user is not known
   */
  rightsOf(call: Pick<RequestContext, 'identity' | 'metadata'>): Authorizer | null {
    const { access, leases } = this.machine;
    if (!this.requiresUser()) return null;
    if (call.identity !== undefined) return new Authorizer(access, leases, call.identity);
    const hasToken = call.metadata?.('token') ?? call.metadata?.('authorization');
    throw apiError(hasToken === undefined ? 'userEmpty' : 'invalidToken');
  }

  /** Whether this member has the alarm CORRUPT: one of its files is corrupt, or its keys differ from the majority's. */
  isCorrupt(): boolean {
    return this.machine.roster.corrupt.has(this.node) || this.corruptionOf(this.node) !== null;
  }

  /** Whether this member is a learner in the Raft configuration. */
  get isLearner(): boolean {
    const { learners } = this.replica.status().membership;
    return (learners as readonly string[]).includes(this.node);
  }

  /**
   * Read-your-writes: calls `read` once the local state includes every write that this member has acknowledged. Without
   * a leader, it calls `read` immediately.
   *
   * @param fail is called instead if there is a leader, and the local state does not catch up in time. Default: `read`
   */
  queryOwnWrites(read: () => void, timeoutMs: number, fail: RequestContext['fail'] = read): void {
    if (this.replica.leader === null || this.hasAppliedAcknowledged) return read();
    const once = (): void => {
      if (this.#ownWriteReads.delete(once)) read();
    };
    this.#ownWriteReads.add(once);
    const giveUp: RequestContext['fail'] = (error) => {
      if (this.#ownWriteReads.delete(once)) fail(error);
    };
    this.query(once, { timeoutMs, fail: giveUp });
  }

  /**
   * A linearizable read: calls `read` once the local state includes all previously acknowledged writes. Errors go to
   * `call.fail`.
   */
  query(read: StoreQuery, call: RequestContext): void {
    const { timeoutMs, limitMs } = this.#waitOf(call);
    let isOver = false;
    const query: StoreQuery = (machine) => {
      this.hasCaughtUp = true;
      // A busy replica may run the query after its deadline.
      if (isOver) return;
      isOver = true;
      try {
        read(machine);
      } catch (error) {
        call.fail(grpcErrorOf(error));
      }
    };
    void this.replica.submit({ kind: 'query', query }, timeoutMs, 0, limitMs).then((outcome) => {
      if (outcome.kind === 'done' || isOver) return;
      isOver = true;
      call.fail(errorOf(outcome));
    });
  }
}

/** @throws TypeError when the result is malformed */
function commandOutcomeOf(outcome: Outcome<Uint8Array>): CommandOutcome {
  if (outcome.kind !== 'done') return { outcome: outcome.kind, error: errorOf(outcome).message };
  const { refusal, revision, body } = decodeResult(outcome.result);
  if (refusal === null) return { outcome: 'done', revision, body };
  return { outcome: 'refused', error: apiError(refusal).message };
}

/** The error for a request that did not complete. With the code UNAVAILABLE, a write may still have been applied. */
function errorOf(
  outcome: Exclude<Outcome<unknown>, { kind: 'done' }>,
  account?: MemoryAccount,
): GrpcError {
  switch (outcome.reason) {
    case 'overloaded':
      return account?.refuse() ?? apiError('tooManyRequests');
    case 'stopped':
      return apiError('stopped');
    case 'noLeader':
      return apiError('noLeader');
    default:
      // Report a timeout as UNAVAILABLE. DEADLINE_EXCEEDED would make etcd's Go client resend the write.
      return apiError('timedOut');
  }
}
