/** Simulates a user-supplied state machine. Each node runs a replica, and clients send requests to their node. */

import { deserialize, serialize } from 'node:v8';
import { ClusterReplica } from '../../../cluster/replica/cluster-replica.ts';
import type { SnapshotFormat } from '../../../machine/encoded-snapshots.ts';
import type { StateMachine } from '../../../machine/machine.ts';
import { withoutIdentitySuffix } from '../../../machine/object-identity.ts';
import type { SessionCommand } from '../../../machine/session-command.ts';
import { resultOverheadBytes, SessionMachine } from '../../../machine/sessions.ts';
import { concatBytes } from '../../../machine/snapshot-parts.ts';
import { asNodeId, membershipOf } from '../../../raft/index.ts';
import type { Operation, Outcome, ReplicaMessage } from '../../../replica/index.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';
import type { AnyBody, NetworkMessage } from '../../model/network/maelstrom-network.ts';
import { Rng } from '../../model/rng.ts';
import type {
  NumberedCommand,
  NumberedOperation,
  OperationCompletion,
} from '../../model/workload/numbered-operation.ts';
import type { Protocol } from '../../model/workload/workload.ts';
import { effectiveCommands } from './effective-commands.ts';
import {
  copyOf,
  copyOfQuery,
  IsolatedMachine,
  type UserMachineOptions,
} from './isolated-machine.ts';
import { ObservedMachine } from './observed-machine.ts';
import { OperationRecord } from './operation-record.ts';
import { type Plan, settingsOf } from './plan.ts';
import { checkSnapshotParts } from './snapshot-parts-check.ts';
import type { Clients, NodeContext, NodeProcess, System } from './system.ts';
import { invariantRule } from './violation.ts';

/** One of a client's earlier operations. */
export interface EarlierOperation<Command, Query, Result> {
  readonly operation: Operation<Command, Query>;
  /** Null if the client got no reply. */
  readonly outcome: Outcome<Result> | null;
}

export interface MachineSystemOptions<Command, Query, Result, Snapshot>
  extends UserMachineOptions<Command, Query, Result, Snapshot> {
  /**
   * Returns a client's next operation. `random` returns numbers from 0 to 1; any other source of randomness makes runs
   * irreproducible.
   */
  readonly nextOperation: (
    rng: () => number,
    client: number,
    earlier: readonly EarlierOperation<Command, Query, Result>[],
  ) => Operation<Command, Query>;
  /** The size of a command in bytes. Default: 100. */
  readonly sizeOf?: (command: Command) => number;
}

/** The size that is assumed for each command result in the session cache. */
const resultBytes = 100;

type Peer<C, R> = ReplicaMessage<NumberedCommand<C>, R>;

/** A command as the log stores it. */
type LoggedCommand<C> = SessionCommand<NumberedCommand<C>>;

export type MachineBody<C, Q, R> = AnyBody &
  (
    | { readonly type: 'peer'; readonly message: Peer<C, R> }
    | { readonly type: 'operation'; readonly operation: Operation<NumberedCommand<C>, Q> }
    | { readonly type: 'outcome'; readonly outcome: Outcome<R> }
  );

export function machineSystem<C, Q, R, S>(
  options: MachineSystemOptions<C, Q, R, S>,
): System<LoggedCommand<C>, NumberedOperation<C, Q>, OperationCompletion<R>, MachineBody<C, Q, R>> {
  return {
    start: (context) => new ReplicaProcess(options, context),
    commandFormat: { encode: serialize, decode: deserialize },
    createClients: (plan) => createClients(options, plan),
    idOf: (command) => (command as NumberedCommand<C>).operation,
    copy: (body) => structuredClone(body),
    // Forwarded requests are not duplicated: one copy could be rejected while the other takes effect. See `Transport`.
    mayDuplicate: (body) => body.type === 'peer' && body.message.kind !== 'forwardRequest',
  };
}

class ReplicaProcess<C, Q, R, S> implements NodeProcess<MachineBody<C, Q, R>> {
  readonly #context: NodeContext<LoggedCommand<C>, MachineBody<C, Q, R>>;
  readonly #machine: StateMachine<NumberedCommand<C>, Q, R, Uint8Array>;
  #replica: ClusterReplica<NumberedCommand<C>, Q, R> | null = null;
  /** Messages that arrived before the replica was ready. */
  readonly #earlyMessages: NetworkMessage<MachineBody<C, Q, R>>[] = [];

  constructor(
    options: MachineSystemOptions<C, Q, R, S>,
    context: NodeContext<LoggedCommand<C>, MachineBody<C, Q, R>>,
  ) {
    this.#context = context;
    const { name, nodes, plan, clock, store, observer, onViolation } = context;
    const { sizeOf = () => 100 } = options;
    this.#machine = withoutNumbers(
      new IsolatedMachine(options, (detail) => onViolation(invariantRule, detail)),
    );
    void ClusterReplica.start<NumberedCommand<C>, Q, R>({
      id: asNodeId(name),
      membership: membershipOf(nodes.map(asNodeId)),
      seed: context.seed + nodes.indexOf(name),
      settings: settingsOf(plan, nodes.indexOf(name)),
      readConsistency: plan.settings.leaseReads ? 'linearizableByLease' : 'linearizable',
      tickMs: plan.tickMs,
      machine: new SessionMachine(new ObservedMachine(this.#machine, context.onApplied), {
        sizeOf: () => resultBytes,
        results: defaultResultFormat<R>(),
        limits: plan,
      }),
      sizeOf: ({ command }) => sizeOf(command),
      store,
      clock,
      observer,
      transport: {
        send: (message) =>
          context.send({ src: name, dest: message.to, body: { type: 'peer', message } }),
      },
    }).then(
      (replica) => {
        this.#replica = replica;
        for (const message of this.#earlyMessages.splice(0)) this.receive(message);
      },
      (error: Error) => onViolation('a node starts', error.stack ?? error.message),
    );
  }

  get replica(): ClusterReplica<NumberedCommand<C>, Q, R> | null {
    return this.#replica;
  }

  machineState(): string {
    return Buffer.from(withoutIdentitySuffix(this.#machine.snapshot())).toString('latin1');
  }

  receive(message: NetworkMessage<MachineBody<C, Q, R>>): void {
    const { src, dest, body } = message;
    if (this.#replica === null) return void this.#earlyMessages.push(message);
    if (body.type === 'peer') return this.#replica.receive(body.message);
    if (body.type !== 'operation' || body.msg_id === undefined) return;
    const { msg_id: inReplyTo } = body;
    void this.#replica.submit(body.operation, this.#context.plan.requestTimeoutMs).then((outcome) =>
      this.#context.send({
        src: dest,
        dest: src,
        body: { type: 'outcome', in_reply_to: inReplyTo, outcome },
      }),
    );
  }
}

function withoutNumbers<C, Q, R>(
  machine: StateMachine<C, Q, R, Uint8Array>,
): StateMachine<NumberedCommand<C>, Q, R, Uint8Array> {
  return {
    apply: ({ command }) => machine.apply(command),
    query: (query) => machine.query(query),
    snapshot: () => machine.snapshot(),
    restore: (snapshot) => machine.restore(snapshot),
  };
}

function createClients<C, Q, R, S>(
  options: MachineSystemOptions<C, Q, R, S>,
  plan: Plan,
): Clients<NumberedOperation<C, Q>, OperationCompletion<R>, MachineBody<C, Q, R>> {
  const { seed, nodes, clientsPerNode } = plan;
  const rng = new Rng(seed + 3);
  const resultWeight = resultBytes + resultOverheadBytes;
  const limits = { ...plan, resultWeight };
  const createMachine = (): IsolatedMachine<C, Q, R, S> => new IsolatedMachine(options);
  const record = new OperationRecord<C, Q, R>(createMachine);
  const earlier = new Map<number, EarlierOperation<C, Q, R>[]>();
  let count = 0;
  const next = (client: number): NumberedOperation<C, Q> => {
    const drawn = options.nextOperation(
      () => rng.fraction(),
      client,
      earlier.getOrInsert(client, []),
    );
    // The workload may reuse its objects.
    const operation: Operation<C, Q> =
      drawn.kind === 'query'
        ? { ...drawn, query: copyOfQuery(drawn.query) }
        : { ...drawn, command: copyOf(drawn.command) };
    return { number: count++, operation };
  };
  return {
    concurrency: nodes * clientsPerNode * 2,
    workload: {
      next,
      completed(client, { operation }, { outcome }) {
        const own = operation.kind === 'query' ? operation : copyOf(operation);
        earlier.get(client)?.push({ operation: own, outcome: copyOf(outcome) });
      },
      replaceProcess() {},
    },
    protocol: protocol(),
    history: record,
    probe: () => next(0),
    check(committed) {
      const effective = effectiveCommands<NumberedCommand<C>>(committed, limits);
      const history = record.check(effective, committed.length);
      if (history.verdict !== 'valid') return history;
      return checkSnapshotParts(
        createMachine,
        effective.map(({ command }) => command.command),
      );
    },
  };
}

function protocol<C, Q, R>(): Protocol<
  NumberedOperation<C, Q>,
  OperationCompletion<R>,
  MachineBody<C, Q, R>
> {
  const completionOf = (outcome: Outcome<R> | null, isQuery: boolean): OperationCompletion<R> => {
    if (outcome?.kind === 'done') return { type: 'ok', outcome };
    const isDefinite = isQuery || outcome?.kind === 'refused';
    return { type: isDefinite ? 'fail' : 'info', outcome };
  };
  return {
    toRequest: ({ number, operation }) => ({
      type: 'operation',
      operation:
        operation.kind === 'query'
          ? operation
          : { kind: 'command', command: { operation: number, command: operation.command } },
    }),
    toCompletion: ({ operation }, reply) =>
      completionOf(reply.type === 'outcome' ? reply.outcome : null, operation.kind === 'query'),
    unanswered: ({ operation }) => completionOf(null, operation.kind === 'query'),
  };
}

/** Tags in the first byte of an encoded value. */
const jsonTag = 0;
const v8Tag = 1;

/** Encodes a result as JSON if that is lossless, and otherwise with V8's serializer. */
function defaultResultFormat<Result>(): SnapshotFormat<Result> {
  return {
    encode(result) {
      const text = JSON.stringify(result);
      return text !== undefined && isSameValue(JSON.parse(text), result)
        ? concatBytes([Uint8Array.of(jsonTag), new TextEncoder().encode(text)])
        : concatBytes([Uint8Array.of(v8Tag), serialize(result)]);
    },
    decode(data) {
      const content = data.slice(1);
      if (data[0] === v8Tag) return deserialize(content);
      return JSON.parse(new TextDecoder().decode(content));
    },
  };
}
