/** A user's own workload: its machine may be any that works with `startNode`, and it can bring what a test needs. */

import { messageOf } from '../common/message-of.ts';
import { parseJson } from '../machine/json.ts';
import { jsonFormat } from '../machine/json-format.ts';
import { checkJsonValue } from '../machine/json-problem.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { MachineKit } from '../machine/machine-kit.ts';
import type { Body } from './message.ts';
import type { Reply } from './node-options.ts';
import type { AnyWorkload, RequestType, Workload } from './workload.ts';

/** One of a client's earlier requests. */
export interface Exchange {
  readonly request: Reply;
  /** The reply, which may be an error. Null if there was none. */
  readonly reply: Body | null;
}

/** A `Workload` whose kit may be incomplete. It is also the default export of a file for `--machine` and `--workload`. */
export interface CustomWorkload<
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
> extends Omit<Workload<Command, Query, Result, Snapshot, Machine>, 'machine'> {
  /**
   * Creates the machine. An object can also have other parts of a `MachineKit`. Unless it has all, commands, results and
   * snapshots must be JSON values, and the machine gets copies, as with `startNode`.
   */
  readonly machine:
    | (() => Machine)
    | (Partial<MachineKit<Command, Query, Result, Snapshot, Machine>> & { create(): Machine });
  /**
   * Returns the body of a client's next request in `raftwright test`.
   *
   * @param random returns numbers in [0, 1), from the test's seed
   * @param earlier this client's requests so far, oldest first
   */
  generate?(random: () => number, client: number, earlier: readonly Exchange[]): Reply;
  /** Creates the machine whose results the checker expects, such as a simpler one. Default: `machine`. */
  model?(): Pick<StateMachine<Command, Query, Result, unknown>, 'apply' | 'query'>;
}

export type AnyCustomWorkload = CustomWorkload<unknown, unknown, unknown, unknown>;

type AnyMachine = StateMachine<unknown, unknown, unknown, unknown>;
type AnyRequestType = RequestType<unknown, unknown, unknown>;

/** @throws TypeError that names what is missing */
export function checkWorkload(value: unknown): AnyCustomWorkload {
  const { name, machine, requests } = (value ?? {}) as Partial<AnyCustomWorkload>;
  if (typeof name !== 'string' || name === '')
    throw new TypeError('name must be a non-empty string');
  if (typeof machine !== 'function' && typeof machine?.create !== 'function')
    throw new TypeError('machine must be a function that creates the state machine');
  if (typeof requests !== 'object' || requests === null)
    throw new TypeError('requests must be an object with a property for each request type');
  for (const [type, request] of Object.entries(requests)) {
    for (const method of ['toOperation', 'toReply'] as const)
      if (typeof request?.[method] !== 'function')
        throw new TypeError(`requests.${type}.${method} must be a function`);
  }
  return value as AnyCustomWorkload;
}

/** A result as it is cached and sent. `value` is missing if the machine has returned undefined. */
interface JsonResult {
  readonly value?: unknown;
  readonly error?: string;
}

/** The machine of the workload that `withJsonDefaults` returns. */
interface JsonMachine extends StateMachine<unknown, unknown, JsonResult, unknown> {
  readonly inner: AnyMachine;
}

/** Completes a workload's kit with the defaults for JSON. Returns a workload with a complete kit as it is. */
export function withJsonDefaults(workload: AnyCustomWorkload): AnyWorkload {
  const { name, machine, requests, gauges = [] } = workload;
  const kit = typeof machine === 'function' ? { create: machine } : machine;
  const given: Partial<AnyWorkload['machine']> = kit;
  if (given.parseCommand && given.parseResult && given.sizeOfResult && given.snapshots)
    return workload as AnyWorkload;
  const complete: Workload<unknown, unknown, JsonResult, unknown, JsonMachine> = {
    name,
    machine: {
      create: () => jsonMachine(kit.create()),
      parseCommand: (value) => (given.parseCommand ? given.parseCommand(value) : value),
      parseResult(result) {
        const { value } = result as JsonResult;
        const isParsed = given.parseResult !== undefined && value !== undefined;
        return isParsed ? { value: given.parseResult?.(value) } : (result as JsonResult);
      },
      sizeOfResult: (result) => JSON.stringify(result).length,
      snapshots: given.snapshots ?? jsonFormat((value): unknown => value),
    },
    requests: Object.fromEntries(
      Object.entries(requests).map(([type, request]) => [type, jsonRequest(request)]),
    ),
    gauges: gauges.map((gauge) => ({ ...gauge, valueOf: ({ inner }) => gauge.valueOf(inner) })),
  };
  return complete;
}

/** @throws TypeError if JSON would change the value */
function copyOf(value: unknown): unknown {
  checkJsonValue(value);
  return parseJson(JSON.stringify(value));
}

function resultOf(compute: () => unknown): JsonResult {
  try {
    const value = compute();
    return value === undefined ? {} : { value: copyOf(value) };
  } catch (error) {
    return { error: messageOf(error) };
  }
}

/** Shares no object with the log or a reply. A query that throws fails alone, because it has changed nothing. */
function jsonMachine(inner: AnyMachine): JsonMachine {
  const { snapshotParts, restoreParts, files, prepare, prepareQuery } = inner;
  return {
    inner,
    apply(command) {
      const result = inner.apply(copyOf(command));
      return resultOf(() => result);
    },
    query: (query) => resultOf(() => inner.query(query)),
    snapshot: () => inner.snapshot(),
    restore: (snapshot) => inner.restore(snapshot),
    ...(snapshotParts && { snapshotParts: snapshotParts.bind(inner) }),
    ...(restoreParts && { restoreParts: restoreParts.bind(inner) }),
    ...(prepare && { prepare: prepare.bind(inner) }),
    ...(prepareQuery && { prepareQuery: prepareQuery.bind(inner) }),
    ...(files && { files }),
  };
}

function jsonRequest(request: AnyRequestType): RequestType<unknown, unknown, JsonResult> {
  return {
    ...request,
    toOperation(body) {
      const asked = request.toOperation(body);
      return asked.kind === 'command' ? { kind: 'command', command: copyOf(asked.command) } : asked;
    },
    toReply({ value, error }, body) {
      if (error !== undefined) throw new Error(`the machine has no result: ${error}`);
      return request.toReply(value, body);
    },
  };
}
