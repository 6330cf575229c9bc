/**
 * The declarative definition of a Maelstrom workload: a state machine and, for each request type, functions that
 * convert the request to an operation and its result to a reply. Pass the definition to `serveWorkload`.
 */

import type { StateMachine } from '../machine/machine.ts';
import type { MachineKit } from '../machine/machine-kit.ts';
import type { Definition } from '../observe/metrics/definition.ts';
import type { Operation } from '../replica/index.ts';
import type { Body } from './message.ts';
import type { Reply } from './node-options.ts';

/** The operation for a request, or the reply if no operation is needed. */
export type Asked<Command, Query> =
  | Operation<Command, Query>
  /** A query on the local state machine, without consensus. Use it if the result does not depend on the state. */
  | { readonly kind: 'ownQuery'; readonly query: Query }
  | { readonly kind: 'nothing'; readonly reply: Reply };

/** Defines how one request type maps to a state machine operation, and how the result maps to a reply. */
export interface RequestType<Command, Query, Result> {
  /** @throws RpcError of code 12 that names what is wrong with the body */
  toOperation(body: Body): Asked<Command, Query>;
  /** Converts the result to a reply, which may be an error. `body` is the request. */
  toReply(result: Result, body: Body): Reply;
  /** The error codes that `toReply` may return, for metrics. */
  readonly codes?: readonly number[];
}

/** A gauge metric whose value is read from the node's local state machine. */
export interface MachineGauge<Machine> {
  readonly definition: Definition;
  /** Returns the gauge's current value. Called on each scrape. */
  valueOf(machine: Machine): number;
}

/** A workload: its state machine, and the types of requests that its clients send. */
export interface Workload<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot> = StateMachine<
    Command,
    Query,
    Result,
    Snapshot
  >,
> {
  /** The workload's name in Maelstrom, such as `lin-kv`. */
  readonly name: string;
  readonly machine: MachineKit<Command, Query, Result, Snapshot, Machine>;
  readonly requests: { readonly [type: string]: RequestType<Command, Query, Result> };
  /** Metrics of this node's copy of the state machine. */
  readonly gauges?: readonly MachineGauge<Machine>[];
}

/**
 * Any workload, for code that does not need to know its commands. Such code only passes commands
 * from one function of the workload to another.
 */
export type AnyWorkload = Workload<unknown, unknown, unknown, unknown>;
