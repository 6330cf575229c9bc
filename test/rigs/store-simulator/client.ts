/**
 * A simulated client, which sends requests and checks each response against the model as soon as it arrives.
 *
 * A write must have the outcome that the model gives at its position in the log. A read must match the model at some
 * point in its *window*. The window opens at the latest committed write if the read is linearizable, and otherwise at
 * the member's own state. It closes when the response arrives. The response header must have the revision of that
 * point.
 */

import { requestOverheadBytes } from '../../../src/cluster/replica/overload/in-flight-limit.ts';
import { type ApiErrorName, apiError } from '../../../src/store/api/errors.ts';
import { codes } from '../../../src/store/rpc/grpc/status.ts';
import type { CallError, Connection, Credentials } from './connection.ts';
import type { Exemption } from './exemptions.ts';
import { hasReached, type MemberProcess } from './machine.ts';
import { operationsIn, type State, sizeOf } from './model.ts';
import { type HistoryEntry, type ModelHistory, type Outcome, outcomeOf } from './model-history.ts';
import { responseLimitMs, transferMs } from './network.ts';
import { type Operation, type Read, type RpcResponse, tagField, type Write } from './operations.ts';
import type { Plan } from './plan.ts';
import type { FailedCall, RejectionRules } from './rejections.ts';
import type { RejectableWrite, SpaceRules } from './space-rules.ts';
import { show, type World } from './world.ts';

/** The response or error of an RPC. */
export type Reply<Response> =
  | { readonly answer: Response; readonly error?: undefined }
  | { readonly answer?: undefined; readonly error: CallError };

/** The data needed to check a completed RPC. */
export interface CompletedCall<Response> {
  readonly reply: Reply<Response>;
  /** The model states from the start to the end of the RPC. A linearizable response must match one of them. */
  readonly since: readonly State[];
  /** The writes that were applied during the call. */
  readonly logged: readonly HistoryEntry[];
  /** Every model state that this member could have been in during the RPC. The member may lag behind the cluster. */
  readonly local: readonly State[];
  /**
   * Whether the member may have given up waiting for its database size to be measured, because the RPC outlasted that
   * timeout or the member was faulty.
   */
  readonly hasWaited: boolean;
  /** `earlier` are the calls that were open when this one began. */
  readonly call: Omit<FailedCall, 'error'> & { readonly earlier: readonly OpenCall[] };
}

/** Returns the model states during the RPC whose revision matches the response header. Empty if the RPC failed. */
export const statesRead = ({ reply, since }: CompletedCall<RpcResponse>): State[] =>
  since.filter(({ revision }) => revision === reply.answer?.header?.revision);

export interface RunContext {
  readonly world: World;
  readonly modelHistory: ModelHistory;
  readonly plan: Plan;
  readonly space: SpaceRules;
  readonly rejections: RejectionRules;
  /** The RPCs that have no response yet. */
  readonly openCalls: Set<OpenCall>;
}

interface OpenCall {
  readonly text: string;
  readonly process: MemberProcess;
  readonly operation: RejectableWrite & Pick<Operation, 'method'>;
  /** When the response arrived. Infinite until then. */
  endMs: number;
}

/** The client's timeout, which is longer than a member's request timeout. */
const timeoutOf = ({ network, largeValueBytes }: Plan): number =>
  10_000 + 3 * responseLimitMs(network) + 2 * transferMs(network, largeValueBytes);

/** The RPCs for which etcd's response header contains no revision. */
const lacksRevision = /^Cluster\/|^Maintenance\/(Defragment|MoveLeader)$/;

export const isError = ({ message }: CallError, name: ApiErrorName): boolean =>
  message === apiError(name).message;

const needsSpace = ({ takesSpace, changes, revokes }: RejectableWrite): boolean =>
  Boolean(takesSpace || changes) || revokes !== undefined;

const isRead = ({ method, changes }: OpenCall['operation']): boolean =>
  method.startsWith('KV/Range') ||
  (method === 'KV/Txn' &&
    !(changes && operationsIn(changes).some((it) => it.requestPut || it.requestDeleteRange)));

/** What the writes among these calls cost in the log. Each gets 100 bytes more for its tag, user and framing. */
export function writeBytesOf(calls: ReadonlySet<OpenCall>): number {
  let bytes = 0;
  for (const { operation } of calls)
    if (!isRead(operation)) bytes += operation.request.length + requestOverheadBytes + 100;
  return bytes;
}

const deletesRange = ({ changes }: RejectableWrite): boolean =>
  changes !== undefined && operationsIn(changes).some((it) => it.requestDeleteRange?.rangeEnd);

/** Whether an error is NOSPACE. Only the prefix is compared, because advice may be appended to the message. */
export const isNoSpace = ({ message }: CallError): boolean =>
  message.startsWith(apiError('noSpace').message);

export class Client {
  readonly context: RunContext;
  readonly connection: Connection;
  readonly credentials: Credentials | null;
  /** The client's name in the trace of a run. */
  readonly name: string;

  constructor(
    context: RunContext,
    connection: Connection,
    credentials: Credentials | null,
    step: string,
  ) {
    this.context = context;
    this.connection = connection;
    this.credentials = credentials;
    this.name = `${step} at ${connection.process.name}${credentials ? ` as ${credentials.user}` : ''}`;
  }

  /** The index of the earliest history entry that matches the member's current state. */
  get localHistoryIndex(): number {
    const { revision, compactRevision } = this.connection.frontend.machine.keyspace;
    return this.context.modelHistory.entries.findIndex(
      ({ state }) => state.revision >= revision && state.compactRevision >= compactRevision,
    );
  }

  statesFrom(historyIndex: number): State[] {
    return this.context.modelHistory.entries
      .slice(Math.max(0, historyIndex))
      .map(({ state }) => state);
  }

  /**
   * Makes an RPC, and merges its response messages into one. Calls `check` when the RPC ends, except after an error
   * whose cause may lie outside the model.
   */
  call<Response extends RpcResponse>(
    operation: Operation<Response>,
    check: (completed: CompletedCall<Response>) => void = () => {},
    request: Uint8Array = operation.request,
  ): Promise<Reply<Response>> {
    const { world, modelHistory, openCalls } = this.context;
    const [first, firstLocal, startMs] = [
      modelHistory.lastIndex,
      this.localHistoryIndex,
      world.clock.now(),
    ];
    const open = {
      text: `${this.name}: ${operation.text}`,
      process: this.connection.process,
      operation,
      endMs: Number.POSITIVE_INFINITY,
    };
    const messages: Buffer[] = [];
    const { method, timeoutMs = timeoutOf(this.context.plan) } = operation;
    const call = {
      connection: this.connection,
      method,
      isRead: isRead(operation),
      text: open.text,
      requestBytes: request.length,
      startMs,
      timeoutMs,
      earlier: [...openCalls],
    };
    world.log(open.text);
    openCalls.add(open);
    return new Promise((resolve) => {
      const onEnd = (error: CallError | null): void => {
        openCalls.delete(open);
        open.endMs = world.clock.now();
        const reply = error
          ? { error }
          : {
              answer: operation.response.decode(
                Buffer.concat(operation.join?.(messages) ?? messages),
              ),
            };
        const summary = error?.message ?? `ok, revision ${reply.answer?.header?.revision ?? 0}`;
        world.log(`  ${this.name}: ${summary}`);
        resolve(reply);
        if (error !== null) {
          const knownCause = operation.explainUnavailable?.(this.statesFrom(first));
          if (this.#hasUnknownOutcome({ ...call, error }, knownCause)) return;
        }
        const hasWaited =
          world.clock.now() - startMs > this.connection.process.thresholds.sizeWaitMs - 1 ||
          this.connection.process.isFaulty();
        const [since, local] = [this.statesFrom(first), this.statesFrom(firstLocal)];
        try {
          if (reply.answer) this.checkHeader(operation, reply.answer, local);
          const logged = modelHistory.entries.slice(first + 1);
          check({ reply, since, local, logged, hasWaited, call });
        } catch (thrown) {
          world.recordException(thrown);
        }
      };
      const { credentials } = this;
      const onMessage = (message: Buffer): void => void messages.push(message);
      const path = method.includes('.') ? `/${method}` : `/etcdserverpb.${method}`;
      this.connection.call(path, { credentials, timeoutMs, onMessage, onEnd }).send(request, true);
    });
  }

  /**
   * Checks that the response header's revision lies between those of the first and last given state. It need not equal
   * any state's revision, because one lease expiry command can create several revisions.
   */
  checkHeader(
    { method, text }: Pick<Operation, 'method' | 'text'>,
    { header }: RpcResponse,
    states: readonly State[],
  ): void {
    const revision = header?.revision ?? 0;
    const [min = 0, max = 0] = [states[0]?.revision, states.at(-1)?.revision];
    if (revision === 0 ? lacksRevision.test(method) : revision >= min && revision <= max) return;
    const detail =
      `${this.name} received revision ${revision}, ` +
      `but the store was at ${min} to ${max}. Request: ${text}`;
    this.context.world.fail('each response header has the correct revision', detail);
  }

  #hasUnknownOutcome(call: FailedCall, knownCause?: Exemption | null): boolean {
    const { world, rejections } = this.context;
    const { code, message } = call.error;
    if (code === codes.unavailable) rejections.checkUnavailable(call, knownCause);
    else if (code !== codes.internal) return false;
    else if (this.connection.process.isFaulty()) world.recordExemption('faultyMember');
    else world.fail('no call has an internal error', `${call.text}: ${message}`);
    return true;
  }

  read<Response extends RpcResponse>(read: Read<Response>): Promise<Reply<Response>> {
    const { model } = this.context.modelHistory;
    return this.call(read, (completed) => {
      const { reply, since, local } = completed;
      if (this.isRejectedLocally(read, completed)) return;
      const window = read.isSerializable ? local : since;
      const revision = reply.answer?.header?.revision;
      const states = window.filter((state) => reply.error || state.revision === revision);
      const outcomeIn = (state: State): Outcome =>
        outcomeOf(() => read.expectedResponse(model, state));
      if (!this.mayBePermitted(read, local))
        this.#reportMismatch(read, reply, 'its user lacks permission');
      else if (states[0] === undefined) {
        this.#reportMismatch(
          read,
          reply,
          `the store was at revision ${window[0]?.revision} or later`,
        );
      } else if (!states.some((state) => matchesOutcome(read, reply, outcomeIn(state))))
        this.#reportMismatch(read, reply, describeDifference(read, reply, outcomeIn(states[0])));
    });
  }

  write<Response extends RpcResponse>(write: Write<Response>): Promise<Reply<Response>> {
    const { world, modelHistory, plan } = this.context;
    const { process, frontend } = this.connection;
    const tag = modelHistory.registerWrite(write, this.credentials?.user ?? null);
    // A member does not enforce the quota while it is still measuring its database size.
    const { measurements } = process.counts;
    const wasMeasured = frontend.machine.keyspace.sizes.isMeasured;
    const isExempt = (): boolean =>
      (!wasMeasured || process.counts.measurements > measurements) &&
      world.recordExemption('unmeasured');
    const check = (completed: CompletedCall<Response>): void => {
      const { reply, local } = completed;
      const name = write.name ?? `write ${tag}`;
      const logged = completed.logged.filter((entry) => entry.name === name);
      const isCorrect = ({ state, outcome }: HistoryEntry): boolean =>
        outcome !== undefined &&
        matchesOutcome(write, reply, outcome) &&
        (reply.error !== undefined || reply.answer.header?.revision === state.revision);
      if (logged.some(isCorrect)) {
        const wasWithinQuota = local.some((state) => sizeOf(state) <= plan.quotaBytes);
        if (write.takesSpace && reply.answer && !wasWithinQuota && !isExempt())
          this.#reportMismatch(write, reply, 'the database already exceeded its quota');
        if (reply.answer && write.faults?.length)
          this.#reportMismatch(write, reply, `the write should have failed with ${write.faults}`);
      } else if ((logged.length === 0 || write.name) && this.isRejectedLocally(write, completed)) {
        modelHistory.recordRejected(tag);
      } else if (logged[0]?.outcome === undefined)
        this.#reportMismatch(write, reply, 'the write is not in the Raft log');
      else {
        const { state, outcome } = logged[0];
        this.#reportMismatch(
          write,
          reply,
          `at revision ${state.revision}, ${describeDifference(write, reply, outcome)}`,
        );
      }
    };
    return this.call(write, check, Buffer.concat([write.request, tagField.encode({ tag })]));
  }

  /** Whether the call failed with an error that a member may return locally, without going through the log. */
  isRejectedLocally(
    operation: RejectableWrite & Pick<Write, 'isPermitted' | 'faults'>,
    { reply: { error }, local, call }: Pick<CompletedCall<unknown>, 'reply' | 'local' | 'call'>,
  ): boolean {
    const { world, plan, rejections } = this.context;
    if (error === undefined) return false;
    if (isNoSpace(error)) return this.#isRejectedForSpace(operation, local);
    // Allow 30 bytes for the simulator's request tag and etcd's overhead, which count towards the size limit.
    if (isError(error, 'requestTooLarge'))
      return operation.request.length + 30 > plan.maxRequestBytes;
    if (error.code === codes.resourceExhausted) {
      const { process, frontend } = this.connection;
      world.reach('a request is rejected as overload');
      if (
        hasReached(process, 'a write times out waiting for space', world.clock.now()) &&
        needsSpace(operation)
      )
        this.#checkSpaceTimeout(operation, local);
      else if (
        operation.takesSpace &&
        frontend.machine.leases.bytes > process.thresholds.leasesBytes
      )
        world.recordExemption('leaseLimit');
      else if (this.#hasWaitedForScan(call)) world.recordExemption('longRead');
      else rejections.checkOverloaded({ ...call, error });
      return true;
    }
    if (this.#isRejectedForUser(operation, error, local)) {
      world.reach('a request is rejected by access control');
      return true;
    }
    return operation.faults?.some((fault) => isError(error, fault)) ?? false;
  }

  /**
   * Whether a call has queued behind a scan that is still running: a read behind a read, or the size estimate of a write
   * behind that of a range deletion. With steps of one key and the slow event loop of a busy member, scanning a thousand
   * keys can outlast a timeout.
   */
  #hasWaitedForScan(call: CompletedCall<unknown>['call']): boolean {
    const { startMs, timeoutMs } = call;
    const nowMs = this.context.world.clock.now();
    const isScan = call.isRead ? isRead : deletesRange;
    // The end of a scan can itself cause the rejection, if too little time is left for the next.
    const isAhead = (open: OpenCall): boolean =>
      open.process === this.connection.process && open.endMs >= nowMs && isScan(open.operation);
    return (
      call.method.startsWith('KV/') &&
      nowMs - startMs >= timeoutMs / 2 &&
      hasReached(this.connection.process, 'a read waits for a long slot', startMs) &&
      call.earlier.some(isAhead)
    );
  }

  #isRejectedForSpace(write: RejectableWrite, states: readonly State[]): boolean {
    const { world, space } = this.context;
    if (this.#isOverQuota(write, states)) {
      world.reach('a write is rejected for exceeding the quota');
      return true;
    }
    if (!needsSpace(write)) return false;
    world.reach('a client gets NOSPACE for a full disk');
    space.checkRejection(this.connection.process.name, write, states);
    return true;
  }

  #checkSpaceTimeout(write: RejectableWrite, states: readonly State[]): void {
    if (this.#isOverQuota(write, states)) return;
    const { world, modelHistory, space, openCalls } = this.context;
    const { process, frontend } = this.connection;
    // Until a member has collected its garbage, it counts data that is already compacted.
    const history = modelHistory.entries.map(({ state }) => state);
    if (!frontend.machine.size.isSizeExact && this.#isOverQuota(write, history))
      return void world.recordExemption('unmeasured');
    const open = [...openCalls]
      .filter((call) => call.process === process)
      .map((it) => it.operation);
    space.checkLongWait(process.name, write, states, open.filter(needsSpace));
  }

  #isOverQuota({ takesSpace }: RejectableWrite, states: readonly State[]): boolean {
    return Boolean(takesSpace) && states.some((it) => sizeOf(it) > this.context.plan.quotaBytes);
  }

  #isRejectedForUser(
    operation: Pick<Operation, 'isPermitted'>,
    error: CallError,
    states: readonly State[],
  ): boolean {
    const { credentials } = this;
    const checked = states.filter(({ users }) => users.isEnabled);
    if (checked.length === 0) return false;
    if (credentials === null) return isError(error, 'userEmpty');
    if (isError(error, 'invalidToken'))
      return credentials.token !== undefined && this.context.world.recordExemption('invalidToken');
    const { model } = this.context.modelHistory;
    const isDenied = (state: State): boolean =>
      !operation.isPermitted(model, state, credentials.user);
    return isError(error, 'permissionDenied') && checked.some(isDenied);
  }

  mayBePermitted(operation: Pick<Operation, 'isPermitted'>, states: readonly State[]): boolean {
    const { model } = this.context.modelHistory;
    const user = this.credentials?.user;
    return states.some(
      (state) =>
        !state.users.isEnabled || (user !== undefined && operation.isPermitted(model, state, user)),
    );
  }

  #reportMismatch<Response extends RpcResponse>(
    operation: Operation<Response>,
    reply: Reply<Response>,
    why: string,
  ): void {
    const summary = reply.error
      ? `"${reply.error.message}"`
      : `revision ${reply.answer.header?.revision}`;
    const detail = `${this.name} received ${summary}, but ${why}. Request: ${operation.text}`;
    this.context.world.fail('each response matches the model', detail);
  }
}

const bodyOf = <Response extends RpcResponse>(
  { response }: Operation<Response>,
  answer: RpcResponse,
): Uint8Array => response.encode({ ...answer, header: undefined } as Partial<Response>);

function matchesOutcome<Response extends RpcResponse>(
  operation: Operation<Response>,
  reply: Reply<Response>,
  outcome: Outcome,
): boolean {
  if ('refusal' in outcome)
    return reply.error !== undefined && isError(reply.error, outcome.refusal);
  if (reply.error) return false;
  return Buffer.compare(bodyOf(operation, reply.answer), bodyOf(operation, outcome.answer)) === 0;
}

/** Formats the actual and the expected response, starting shortly before their first difference. */
function describeDifference<Response extends RpcResponse>(
  operation: Operation<Response>,
  reply: Reply<Response>,
  outcome: Outcome,
): string {
  if ('refusal' in outcome) return `the model expects "${apiError(outcome.refusal).message}"`;
  const shown = (answer: RpcResponse): string =>
    show(operation.response.decode(bodyOf(operation, answer)));
  const [actual, expected] = [shown(reply.answer ?? {}), shown(outcome.answer)];
  let at = 0;
  while (at < actual.length && actual[at] === expected[at]) at++;
  const part = (text: string): string =>
    (at > 80 ? '…' : '') + text.slice(Math.max(0, at - 80), at + 160);
  return `the response is ${part(actual)} but the model expects ${part(expected)}`;
}
