/**
 * Handles the requests of clients: parse, submit, reply. Any node accepts any request.
 *
 * The commands of one turn become one log entry, and its queries one read. Forwarding, deduplication, replication and
 * persistence then cost the same for a batch as for a single request. No request waits for later ones. Batches grow with
 * the load all the same, because a busy node finds more requests each time that it reads its input.
 */

import type { Batch } from '../machine/batches.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { Clock } from '../replica/clock.ts';
import type { Operation, Outcome } from '../replica/operation.ts';
import type { Replica } from '../replica/replica.ts';
import { defaultMaxOpenRequests } from '../replica/replica-options.ts';
import { checkedSizeOf } from './command-size.ts';
import { errorCodes, RpcError } from './errors.ts';
import { type IncomingRequest, later, type MaelstromNode } from './node.ts';
import type { Reply } from './node-options.ts';
import type { Stages, WorkloadObserver } from './observer.ts';
import { failureReply } from './outcome-reply.ts';
import type { Deadlines, RequestLimits } from './quirks/deadlines.ts';
import type { AnyWorkload, RequestType } from './workload.ts';
import { createWorkloadHinter } from './wrong-workload.ts';

/** The commands, queries or results of a workload that travel together. */
export type Items = Batch<unknown>;

/** A started replica, and its copy of the workload's state machine. */
export interface Started {
  readonly replica: Replica<Items, Items, Items>;
  readonly machine: StateMachine<unknown, unknown, unknown, unknown>;
  readonly observer: WorkloadObserver;
}

export interface RequestOptions {
  readonly deadlines: Deadlines;
  /** Whether to answer queries from this node's machine, without consensus. */
  readonly staleReads: boolean;
  readonly clock: Clock;
  readonly started: () => Started;
}

/** A request that has not been answered yet. */
interface OpenRequest {
  readonly incoming: IncomingRequest;
  readonly type: RequestType<unknown, unknown, unknown>;
  readonly limits: RequestLimits;
}

/** The commands or the queries of this turn, with their requests. */
class NextBatch {
  readonly items: unknown[] = [];
  readonly requests: OpenRequest[] = [];
  bytes = 0;
  deadlineMs = Number.POSITIVE_INFINITY;
  latestMs = Number.POSITIVE_INFINITY;
  /** When the batch was last sent to a leader, and whether that was another node. */
  attempt: { readonly atMs: number; readonly isForwarded: boolean } | null = null;
}

/** A larger command forms a batch of its own. */
const maxBatchBytes = 64 * 1024;

export class ClientRequests {
  readonly #node: MaelstromNode;
  readonly #options: RequestOptions;
  readonly #withHint: ReturnType<typeof createWorkloadHinter>;
  #commands: NextBatch | null = null;
  #queries: NextBatch | null = null;
  #openCount = 0;

  /** Listens for each of the workload's request types. */
  constructor(node: MaelstromNode, workload: AnyWorkload, options: RequestOptions) {
    this.#node = node;
    this.#options = options;
    this.#withHint = createWorkloadHinter(workload.name, (line) => node.log(line));
    node.onUnknownType(this.#withHint);
    for (const [name, type] of Object.entries(workload.requests))
      node.listen(name, (incoming) => this.#receive(incoming, type));
  }

  #receive(incoming: IncomingRequest, type: OpenRequest['type']): Reply | undefined | typeof later {
    const { deadlines, staleReads, clock, started } = this.#options;
    const limits = deadlines.limitsOf(incoming, clock.now());
    if (limits === null) return undefined;
    const request = { incoming, type, limits };
    started().observer.onRequest?.(incoming.body.type);
    let reply: Reply;
    try {
      // workloads/lin-kv.ts has `toOperation` and `toReply` for read, write and cas.
      const asked = type.toOperation(incoming.body);
      // Some requests, such as `topology` and `echo`, are answered locally without consensus.
      if (asked.kind === 'nothing') reply = asked.reply;
      else if (asked.kind === 'ownQuery' || (asked.kind === 'query' && staleReads))
        reply = type.toReply(started().machine.query(asked.query), incoming.body);
      else if (this.#openCount < defaultMaxOpenRequests) return this.#add(request, asked);
      else reply = failureReply({ kind: 'refused', reason: 'overloaded' });
    } catch (error) {
      reply = this.#errorReply(error, request);
    }
    return this.#finish(request, reply, clock.now());
  }

  /** Adds an operation to the batch that is submitted at the end of the turn. */
  #add(request: OpenRequest, operation: Operation<unknown, unknown>): typeof later {
    const isCommand = operation.kind === 'command';
    const bytes = isCommand ? checkedSizeOf(operation.command) : 0;
    if (isCommand && (this.#commands?.bytes ?? 0) + bytes > maxBatchBytes) this.#submitCommands();
    if (isCommand) this.#commands ??= new NextBatch();
    else this.#queries ??= new NextBatch();
    const batch = (isCommand ? this.#commands : this.#queries) as NextBatch;
    batch.items.push(isCommand ? operation.command : operation.query);
    batch.requests.push(request);
    batch.bytes += bytes;
    batch.deadlineMs = Math.min(batch.deadlineMs, request.limits.deadlineMs);
    batch.latestMs = Math.min(batch.latestMs, request.limits.latestMs);
    this.#openCount++;
    this.#options.started().replica.turn.open();
    return later;
  }

  /** Submits the requests of this turn to the replica. */
  submitWaiting(): void {
    this.#submitCommands();
    const batch = this.#queries;
    this.#queries = null;
    if (batch !== null) this.#submit({ kind: 'query', query: { $batch: batch.items } }, batch);
  }

  #submitCommands(): void {
    const batch = this.#commands;
    this.#commands = null;
    if (batch !== null) this.#submit({ kind: 'command', command: commandOf(batch) }, batch);
  }

  #submit(operation: Operation<Items, Items>, batch: NextBatch): void {
    const { clock, started } = this.#options;
    const { replica, observer } = started();
    const { requests, bytes, deadlineMs, latestMs } = batch;
    const settle = (outcome: Outcome<Items>): void => this.#answer(operation, batch, outcome);
    const onAttempt = (isForwarded: boolean): void => {
      if (observer.onStages) batch.attempt = { atMs: clock.now(), isForwarded };
    };
    observer.onBatch?.(operation.kind, requests.length);
    replica.submit({ operation, bytes, deadlineMs, latestMs, settle, onAttempt });
  }

  /** Answers the requests of a batch. They succeed or fail together, each with its own result. */
  #answer({ kind }: Operation<Items, Items>, batch: NextBatch, outcome: Outcome<Items>): void {
    const { clock, started } = this.#options;
    const { observer } = started();
    const { requests } = batch;
    const nowMs = clock.now();
    this.#openCount -= requests.length;
    for (let at = 0; at < requests.length; at++) {
      const request = requests[at] as OpenRequest;
      const reply = this.#replyFor(request, outcome, at);
      this.#node.respond(request.incoming, this.#finish(request, reply, nowMs));
      observer.onStages?.(request.incoming.body.type, stagesOf(request, batch, outcome, nowMs));
    }
    observer.onAnswered?.(kind, outcome, nowMs - (requests[0]?.limits.startMs ?? nowMs));
  }

  #replyFor(request: OpenRequest, outcome: Outcome<Items>, at: number): Reply {
    if (outcome.kind !== 'done') return failureReply(outcome);
    const { $batch: results } = outcome.result;
    // Only a faulty leader returns too few results.
    if (at >= results.length) return failureReply({ kind: 'unknown', reason: 'forgotten' });
    try {
      return request.type.toReply(results[at], request.incoming.body);
    } catch (error) {
      return this.#errorReply(error, request);
    }
  }

  #errorReply(error: unknown, { incoming }: OpenRequest): Reply {
    return this.#node.errorReplyFor(
      error instanceof RpcError ? this.#withHint(error, incoming.body) : error,
    );
  }

  /** Reports a reply to the observer. Returns it, unless it is too late to be sent. */
  #finish({ incoming, limits }: OpenRequest, reply: Reply, nowMs: number): Reply | undefined {
    const code = reply.type === 'error' ? Number(reply['code'] ?? errorCodes.crash) : null;
    this.#options.started().observer.onReply?.(incoming.body.type, code, nowMs - limits.startMs);
    return nowMs > limits.cutoffMs ? undefined : reply;
  }
}

/** `raftwright test` numbers the requests of a user's workload, to learn their order: see watching/applied-order.ts. */
function commandOf({ items, requests }: NextBatch): Items {
  if (requests[0]?.incoming.body['op_id'] === undefined) return { $batch: items };
  const $ids = requests.map(({ incoming }) => incoming.body['op_id']);
  return $ids.every(Number.isSafeInteger)
    ? { $batch: items, $ids: $ids as number[] }
    : { $batch: items };
}

/** Splits a request's duration. If it has failed, the time since its last attempt counts for the stage that it had reached. */
function stagesOf(
  { limits }: OpenRequest,
  { attempt }: NextBatch,
  outcome: Outcome<Items>,
  nowMs: number,
): Stages {
  const { atMs = nowMs, isForwarded = false } = attempt ?? {};
  const [replicationUs = 0, applyUs = 0] = (outcome.kind === 'done' && outcome.stageUs) || [];
  const apply = Math.min(applyUs / 1000, nowMs - atMs);
  const rest = nowMs - atMs - apply;
  const replication = isForwarded ? Math.min(replicationUs / 1000, rest) : rest;
  return { leaderWait: atMs - limits.startMs, forwarding: rest - replication, replication, apply };
}
